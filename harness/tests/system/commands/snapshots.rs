//! Tests `--snapshot`, and snapshots through `harness::api`.

use harness::api::{Runner, Snapshot};

use crate::workspace::{SCHISM, Workspace, assert_has};

const STALE: &str = "{:process 4, :type :invoke, :f :write, :value 7}
{:process 4, :type :ok, :f :write, :value 7}
{:process 9, :type :invoke, :f :read}
{:process 9, :type :ok, :f :read, :value nil}
";
const CHECK: &str = "check h.edn -p linearizability --snapshot new/h.snap";

fn with_history() -> Workspace {
    let here = Workspace::empty();
    here.write("h.edn", STALE);
    here
}

#[test]
fn a_snapshot_passes_only_once_it_is_accepted_and_while_it_matches() {
    let here = with_history();
    assert_has(&here.schism(CHECK, 1).both(), "does not exist");
    here.schism(&format!("{CHECK} --update-snapshot"), 0);
    let from_windows = format!("\u{feff}{}", here.read("new/h.snap").replace('\n', "\r\n"));
    here.write("new/h.snap", &from_windows);
    here.schism(&format!("{CHECK} --results same"), 0);
    here.schism("merge same", 0);

    here.write("h.edn", &STALE.replace("nil", "7"));
    assert_has(&here.schism(&format!("{CHECK} --results fixed"), 1).both(), "\n-  stale read\n");
    assert_has(&here.read("fixed/junit.xml"), "+verdict: valid");
    here.write("h.edn", "no history");
    here.schism(&format!("{CHECK} --update-snapshot"), 254);
    assert_eq!(here.read("new/h.snap"), from_windows);
}

#[test]
fn an_update_overwrites_nothing_but_a_snapshot() {
    let here = with_history();
    assert_has(
        &here.schism("check h.edn --snapshot h.edn --update-snapshot", 254).both(),
        "not a snapshot",
    );
    assert_eq!(here.read("h.edn"), STALE);
    let both = here.schism("check h.edn --export out --snapshot ./out --update-snapshot", 254);
    assert_has(&both.err, "two options name");
}

#[test]
fn insta_takes_the_snapshot_of_a_history() {
    let here = with_history();
    let runner = Runner::new(SCHISM, here.path("runs"));
    let findings = runner.check(here.path("h.edn"), &["-p", "linearizability"]).unwrap();
    insta::assert_snapshot!(Snapshot::full(&findings), @r"
    schism snapshot 2
    verdict: invalid

    linearizability: invalid
      stale read
        1-2  p1  write v1 -> ok
        3-4  p2  read -> nil
    ");
}

#[test]
#[ignore = "slow tier"]
fn the_outline_of_a_live_run_recurs_until_its_bug_changes() {
    let here = Workspace::new();
    here.suite("live", "200ms", "echo sum $$ is $(cat bug); false");
    here.write("bug", "low");
    here.schism("run live.yaml --snapshot live.snap --update-snapshot", 0);
    here.schism("report runs/live/latest --snapshot live.snap --snapshot-form outline", 0);
    here.schism("replay runs/live/latest --snapshot live.snap", 0);
    here.write("bug", "high");
    here.schism("run live.yaml --snapshot live.snap --results out", 1);
    assert_has(&here.read("out/report.md"), "sum … is high");
    here.schism("run live.yaml --seeds 2 --snapshot live.snap", 254);
}

#[test]
fn a_file_that_only_quotes_a_snapshot_is_not_overwritten() {
    let here = with_history();
    for (text, code) in [
        ("# Notes\n\nschism snapshot 2\nverdict: valid\n", 254),
        ("schism snapshot 20\n", 254),
        ("<<<<<<< HEAD\nschism snapshot 2, outline\n=======\n", 0),
    ] {
        here.write("file", text);
        here.schism("check h.edn --snapshot file --update-snapshot", code);
        assert_eq!(here.read("file") == text, code == 254, "{text}");
    }
}

#[test]
fn a_matching_snapshot_lists_what_it_has_not_checked() {
    let here = Workspace::empty();
    for (history, headline, text) in [
        (STALE.to_owned(), "Valid", "further violations of linearizability"),
        (STALE.replace(":ok", ":info"), "Passed", "which is unknown in the snapshot"),
        (STALE.replace("nil", "7"), "Valid", "matches"),
    ] {
        here.write("h.edn", &history);
        here.schism(&format!("{CHECK} --update-snapshot"), 0);
        let printed = here.schism(&format!("{CHECK} --output json"), 0);
        assert_has(&printed.err, text);
        assert_has(&printed.out, &format!(r#""verdict": "{}""#, headline.to_lowercase()));
    }
}

#[test]
fn an_update_changes_only_the_snapshots_of_the_named_histories() {
    let here = Workspace::empty();
    here.write("all/etcd/1.edn", STALE);
    here.write("all/redis/1.edn", &STALE.replace("nil", "7"));
    here.write("all/redis/2.edn", &STALE.replace(":ok", ":info"));
    here.write("unrelated/3.edn", STALE);
    here.schism("check all --snapshot snapshots/ --update-snapshot --results out", 0);
    assert_eq!(here.record("out")["verdict"], "passed");
    for part in ["all/etcd", "all/redis/1.edn"] {
        here.schism(&format!("check {part} --snapshot snapshots/"), 0);
        here.schism(&format!("check {part} --snapshot snapshots/ --update-snapshot"), 0);
    }
    here.write("all/new/1.edn", STALE);
    here.schism("check all/new --snapshot snapshots/ --update-snapshot", 0);
    assert_eq!(here.list("snapshots"), ["etcd", "new", "redis"]);
    here.schism("check unrelated --snapshot snapshots/ --update-snapshot", 0);
    assert_eq!(here.list("snapshots/redis"), ["1.edn.snap", "2.edn.snap"]);
}

#[test]
fn a_directory_of_histories_is_compared_with_a_directory_of_snapshots() {
    const CHECK_ALL: &str = "check all --snapshot snapshots/";
    let here = Workspace::empty();
    for name in ["a.edn", "more/a.edn", "b.edn"] {
        here.write(&format!("all/{name}"), STALE);
    }
    here.write("all/README.md", "These are histories.");
    assert_has(&here.schism("check all --snapshot one.snap", 254).err, "a directory");
    assert_eq!(here.schism(CHECK_ALL, 1).err.matches("does not exist").count(), 3);
    here.schism(&format!("{CHECK_ALL} --update-snapshot"), 0);
    let printed = here.schism(CHECK_ALL, 0).both();
    assert_eq!(
        (printed.lines().count(), printed.matches(".snap matches.").count()),
        (3, 3),
        "{printed}"
    );

    // A later match must not clear an earlier difference.
    here.write("snapshots/a.edn.snap", "schism snapshot 2\nverdict: valid\n");
    here.schism(&format!("{CHECK_ALL} --results out"), 1);
    assert_eq!(here.totals("out"), "2 invalid, 2 known, 2 valid");

    std::fs::remove_file(here.path("all/a.edn")).unwrap();
    here.write("snapshots/of-insta.snap", "---\nsource: a.rs\n---\n");
    here.schism("check all/b.edn --snapshot snapshots --update-snapshot", 0);
    assert_has(&here.schism(CHECK_ALL, 1).err, "snapshots/a.edn.snap is left over");
    here.write("all/broken.edn", "{");
    here.schism(&format!("{CHECK_ALL} --update-snapshot"), 254);
    assert!(here.path("snapshots/a.edn.snap").exists());
    std::fs::remove_file(here.path("all/broken.edn")).unwrap();
    assert_has(&here.schism(&format!("{CHECK_ALL} --update-snapshot"), 0).err, "is left over");
    std::fs::remove_file(here.path("snapshots/a.edn.snap")).unwrap();
    here.schism(CHECK_ALL, 0);

    here.write("snapshots/suite/seed-1.snap", &here.read("snapshots/b.edn.snap"));
    for name in ["elsewhere/history.edn", "elsewhere/c.edn"] {
        here.write(name, &here.read("all/b.edn"));
    }
    std::os::unix::fs::symlink("../elsewhere", here.path("all/linked")).unwrap();
    std::os::unix::fs::symlink("../all", here.path("elsewhere/back")).unwrap();
    here.schism(&format!("{CHECK_ALL} --update-snapshot"), 0);
    assert_eq!(here.list("snapshots/linked"), ["c.edn.snap", "history.edn.snap"]);
    assert_eq!(here.list("snapshots/suite"), ["seed-1.snap"]);
}

#[test]
#[ignore = "slow tier"]
fn each_seed_of_a_batch_has_its_snapshot() {
    let here = Workspace::new();
    let run = |options: &str, code| {
        here.schism(&format!("run bad.yaml --snapshot all/ {options}"), code).both()
    };
    assert_has(&run("", 254), "needs --seeds");
    assert_has(&run("--seeds 2", 1), "all/bad/seed-2.snap does not exist");
    run("--seeds 2 --update-snapshot", 0);
    assert_has(&run("--seeds 2", 0), "2 runs: 2 known");
    assert_has(&run("--seeds 1 --results fewer", 1), "all/bad/seed-2.snap is left over");
    here.schism("merge fewer", 1);
    run("--seeds 1 --update-snapshot", 0);
    assert_eq!(here.list("all/bad"), ["seed-1.snap", "seed-2.snap"]);
    here.suite("bad", "200ms", "true");
    assert_has(&run("--seed 1", 1), "+verdict: valid");
}
