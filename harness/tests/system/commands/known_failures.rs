//! Tests known failures in runs and explorations. Batches are in `pipelines`, and crash tests in `faults`.

use harness::api::{Runner, Verdict};

use crate::workspace::{SCHISM, Workspace, assert_has};

fn weak_quorums(entry: &str) -> Workspace {
    let here = Workspace::empty();
    let suite = here.schism("suites stale-reads", 0).out;
    here.write(
        "suite.yaml",
        &format!("{suite}\nknown-failures:\n  - {{ reason: bug 7, {entry} }}\n"),
    );
    here
}

#[test]
fn a_misspelt_entry_is_refused_with_its_place() {
    for (entry, advice) in [
        ("anomaly: stale reed", "names are `stale read`"),
        ("anomaly: stale read, keyspace: regster", "there are: register"),
        ("anomaly: stale read, allow-unknown: evidense", "no checker of this suite"),
        ("anomaly: stale read, requird: true", "`required`"),
    ] {
        let error = weak_quorums(entry).schism("run suite.yaml --plan-only", 254).both();
        assert_has(&error, advice);
        assert_has(&error, "suite.yaml:");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_suggested_entry_passes_the_job_until_the_same_run_shows_another_bug() {
    let here = Workspace::new();
    here.suite(
        "live",
        "200ms",
        "if rm second 2>&-; then echo lost row; else echo sum $$ is low; fi; false",
    );
    here.list_suggested_failures("live.yaml", &here.schism("run live.yaml", 1).out);
    assert_has(&here.schism("run live.yaml", 0).out, "Nothing else failed.");
    assert_has(&here.read("runs/live/latest/junit.xml"), r#"failures="0" errors="0""#);
    assert_has(&here.read("runs/live/latest/report.html"), "bug &#60;7&#62;");
    here.schism("report runs/live/latest", 1);
    here.write("second", "");
    assert_has(&here.schism("run live.yaml --fail-fast", 1).out, "lost row$'");
}

#[test]
#[ignore = "slow tier"]
fn known_stale_reads_pass_a_run_and_an_exploration() {
    let here = weak_quorums(
        "anomaly: [stale read, new-old inversion, lost acknowledged write, not linearizable], required: true",
    );
    let run = Runner::new(SCHISM, here.path("runs")).run(here.path("suite.yaml"), 1).unwrap();
    run.assert_passes();
    assert_eq!(run.verdict, Verdict::Invalid);
    assert_has(&run.outline().to_string(), "failures: valid\nknown: stale read or ");
    let explore = "explore suite.yaml --fault partition --seed 1 --seeds 2 --fail-fast";
    assert_has(&here.schism(explore, 0).out, "Only known failures. 2 runs");
}
