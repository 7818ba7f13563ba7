//! Tests `schism sweep` on real clusters, and the comparison of two sweeps.

use checker::Verdict;
use results::sweep::{Side, Sweep};

use super::{Scratch, browser};

/// One cluster with a weak and a strong keyspace, and a name that could pass for a formula or for markup.
const TABLE: &str = r#"
rows:
  "=1+1 <img src=x>|":
    cluster:
      nodes: 3
      sync: 1s
      timeout: 700ms
      keyspaces:
        weak: { policy: lww, n: 3, r: 1, w: 1 }
        strong: { policy: register, n: 3, r: 2, w: 2 }
    workloads:
      - { workload: { register: { keyspace: weak } }, clients: 30, rate: 150, arrivals: closed-loop, placement: per-node }
      - { workload: { register: { keyspace: strong } }, clients: 30, rate: 150, arrivals: closed-loop, placement: per-node }
"#;

/// A closed loop with long timeouts, whose baseline does not fail on a busy machine.
const SUITE: &str = r#"
suite: varied # {{commented}}
variables: { policy: register, rate: 100 }
cluster: { nodes: 1, timeout: 20s, keyspaces: { register: { policy: "{{policy}}", n: 1, r: 1, w: 1 } } }
workloads:
  - { workload: { register: { keys: 1 } }, clients: 1, rate: "{{rate}}", arrivals: closed-loop, timeout: 30s }
phases: { warm-up: 500ms, faults: 500ms, recovery: 0s, quiesce: 30s }
"#;

/// Sweeps `table.yaml` under a partition. A busy machine may fail its baseline, but nothing else.
fn partition(scratch: &Scratch, runs: &str) {
    let line = format!("sweep table.yaml --fault partition --lasting 3s --seeds 1 --runs {runs}");
    let output = scratch.command(&line).output().unwrap();
    let baseline_fails = String::from_utf8_lossy(&output.stdout).contains("? fails");
    assert_eq!(output.status.code(), Some(if baseline_fails { 2 } else { 0 }), "{output:?}");
}

fn result(scratch: &Scratch) -> Sweep {
    serde_json::from_str(&scratch.read("runs/sweep/latest/sweep.json")).unwrap()
}

#[test]
#[ignore = "slow tier"]
fn a_cut_shows_the_choice_between_consistency_and_availability() {
    let scratch = Scratch::new();
    scratch.write("table.yaml", TABLE);
    partition(&scratch, "runs/sweep");
    let sweep = result(&scratch);
    let [strong, weak] = &sweep.cells[..] else { panic!("a cell for each keyspace: {sweep:?}") };
    for (cell, is_weak) in [(strong, false), (weak, true)] {
        let answers = cell.clients.iter().map(|it| (it.side, it.writes.latency_us.count > 0));
        let expected = [(Side::NoFault, true), (Side::Majority, true), (Side::Minority, is_weak)];
        assert_eq!(answers.collect::<Vec<_>>(), expected);
        let promise = cell.properties.iter().find(|it| it.name == "stale-reads").unwrap();
        assert_eq!(
            (promise.verdict == Verdict::Invalid, promise.is_guaranteed()),
            (is_weak, !is_weak)
        );
        let staleness = cell.staleness.as_ref().unwrap();
        assert_eq!(
            [staleness.behind_versions[0], staleness.closed_form[0]].map(|it| it > 0.0),
            [is_weak; 2]
        );
    }

    scratch.write("table.yaml", &TABLE.replace("r: 2, w: 2", "r: 1, w: 1"));
    partition(&scratch, "weaker");
    let said = scratch.schism("compare runs/sweep/latest weaker/latest", 1);
    let is_lost = |line: &str| {
        line.contains("strong, partition: stale-reads") && line.ends_with("violated more often")
    };
    assert!(said.lines().any(is_lost) && !said.contains("weak, partition: stale-reads"), "{said}");
    assert!(
        scratch
            .schism("compare weaker/latest runs/sweep/latest", 0)
            .lines()
            .any(|line| line.starts_with("Better"))
    );

    let home = scratch.path("runs/sweep/latest");
    browser::look_at(&home.join("report.html"), 2);
    // The faults, and throughput and latency of each keyspace.
    browser::look_at(&home.join(&weak.worst_run).join("report.html"), 4);
}

#[test]
fn a_printed_table_can_be_run_and_an_interrupted_sweep_leaves_its_page() {
    let scratch = Scratch::new();
    scratch.write("table.yaml", &scratch.schism("sweep --nodes 3 --rate 100 --print", 0));
    scratch.interrupt("sweep table.yaml --fault none,kill --lasting 100ms", "1/54");
    let sweep = result(&scratch);
    assert_eq!((sweep.runs + sweep.missing_runs, sweep.cells.len()), (54, sweep.runs));
    assert!(scratch.read("runs/sweep/latest/report.html").contains("The sweep is incomplete"));
}

#[test]
#[ignore = "slow tier"]
fn a_suite_with_variables_is_run_varied_and_replayed() {
    let scratch = Scratch::new();
    scratch.write("suite.yaml", SUITE);
    scratch.schism("run suite.yaml", 0);
    let output = scratch.schism("sweep suite.yaml --vary policy=lww,consensus --seeds 1", 0);
    assert!(output.contains("Policy: lww, consensus."), "{output}");
    let cell = result(&scratch).cells.remove(0);
    assert_eq!(cell.configuration, "policy=lww");
    let run = format!("runs/sweep/latest/{}", cell.worst_run);
    assert!(scratch.read(&format!("{run}/plan.yaml")).contains("policy: lww"));
    std::fs::remove_file(scratch.path("suite.yaml")).unwrap();
    scratch.schism(&format!("replay {run}"), 0);
}

#[test]
fn a_mistake_is_reported_before_the_first_run() {
    let scratch = Scratch::new();
    scratch.write("table.yaml", &TABLE.replace("w: 2", "w: 4"));
    scratch.write("twice.yaml", &(TABLE.to_owned() + &TABLE.replace("rows:", "")));
    scratch.write("suite.yaml", SUITE);
    for (line, reason) in [
        ("suite.yaml --vary commented=1,2", "does not use this variable"),
        ("suite.yaml --vary policy=lww,newest", "with policy=newest: "),
        ("suite.yaml --set policy=newest", "`register`, `siblings`, `lww`"),
        ("suite.yaml --set policy=lww --vary policy=lww,consensus", "both --set and --vary"),
        ("table.yaml --set r=1", "--set needs a suite"),
        ("table.yaml --vary r=1,2", "--vary needs a suite"),
        ("table.yaml", "table.yaml:10:"),
        ("twice.yaml", "duplicate entry"),
        ("table.yaml --r 1", "cannot be used with"),
        ("--target etcd --w 2", "cannot be used with"),
        ("--target nothing", "there is no target `nothing`"),
        ("--policy newest", "`register`, `siblings`, `lww`"),
    ] {
        let said = scratch.schism(&format!("sweep {line}"), 254);
        assert!(said.contains(reason) && !scratch.path("runs").exists(), "{said}");
    }
}
