//! Tests whole runs on real clusters: correct clusters are valid, broken promises are found, and
//! the run directory is enough to judge a run again.

use std::path::{Path, PathBuf};

use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

/// Five nodes with every kind of fault, within a few seconds.
const BRISK: &str = "
suite: brisk
cluster:
  nodes: 5
  sync: 50ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
    set: { policy: siblings, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
    rate: 150
  - workload: { set: { keyspace: set } }
    clients: 2
    rate: 50
phases: { warm-up: 500ms, faults: 5s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { shapes: [halves, one-way], every: 400ms, lasting: 700ms }
  - kill: { every: 700ms, lasting: 500ms }
  - pause: { every: 700ms, lasting: 500ms }
";

fn latest(workspace: &Workspace, suite: &str) -> PathBuf {
    let link = workspace.path("runs").join(suite).join("latest");
    link.canonicalize().unwrap_or_else(|error| panic!("{}: {error}", link.display()))
}

#[test]
fn a_healthy_cluster_under_every_fault_is_valid_and_leaves_a_whole_run_behind() {
    let workspace = Workspace::empty();
    let text = workspace.run_suite(BRISK, "--seed 11", 0);
    let run = latest(&workspace, "brisk");
    for name in [
        "plan.yaml",
        "history.jsonl",
        "findings.json",
        "summary.json",
        "report.html",
        "timeline.html",
        "report.md",
        "junit.xml",
        "latency.hlog",
        "nodes/n1/node.log",
        "nodes/n5/exit",
    ] {
        let length = std::fs::metadata(run.join(name)).map(|file| file.len());
        assert!(length.is_ok_and(|length| length > 0), "{name} is missing or empty");
    }
    let history = std::fs::read_to_string(run.join("history.jsonl")).expect("a history");
    let bites = history.lines().filter(|line| line.contains("\"took effect\":true")).count();
    assert!(bites >= 5, "only {bites} faults left evidence");
    assert_has(&text, "--seed 11");
}

#[test]
fn a_run_is_judged_again_from_its_directory_alone_byte_for_byte() {
    let workspace = Workspace::empty();
    workspace.run_suite(BRISK, "--seed 12", 0);
    let run = latest(&workspace, "brisk");
    let findings = std::fs::read(run.join("findings.json")).expect("findings");
    std::fs::remove_file(run.join("findings.json")).expect("removed");
    std::fs::remove_file(run.join("report.html")).expect("removed");
    expect(workspace.command("report").arg(&run), 0);
    assert_eq!(std::fs::read(run.join("findings.json")).expect("findings"), findings);
    assert!(run.join("report.html").exists());
    expect(workspace.command("check").arg(&run), 0);
}

#[test]
#[ignore = "slow tier"]
fn a_replay_follows_the_same_plan() {
    let workspace = Workspace::empty();
    workspace.run_suite(BRISK, "--seed 13", 0);
    let first = latest(&workspace, "brisk");
    expect(workspace.command("replay").arg(&first), 0);
    let second = latest(&workspace, "brisk");
    assert_ne!(first, second);
    let plan = |run: &Path| std::fs::read_to_string(run.join("plan.yaml")).expect("a plan");
    assert_eq!(plan(&first), plan(&second));
}

#[test]
fn one_replica_that_answers_alone_is_found_out() {
    let workspace = Workspace::empty();
    let text = workspace.schism("demo --seed 3", 1).both();
    assert!(text.contains("stale read") && text.contains("Invalid."), "{text}");
}

#[test]
#[ignore = "slow tier"]
fn a_plan_that_is_valid_in_namespaces_is_valid_on_relays() {
    require::namespaces();
    let workspace = Workspace::empty();
    let text = workspace.run_suite(BRISK, "--seed 14 --network-mode namespaces", 0);
    assert_has(&text, "seed 14 · namespaces (");
    let first = latest(&workspace, "brisk");
    let text = expect(workspace.command("replay --network-mode relays").arg(&first), 0).both();
    assert!(text.contains("seed 14 · relays (loopback)"), "{text}");
    assert!(text.contains(" with evidence") && !text.contains("left no evidence"), "{text}");
    assert!(
        text.contains("--network-mode relays\n"),
        "the command that repeats the run must name the tier: {text}"
    );
}

/// The same as `one_replica_that_answers_alone_is_found_out`, with the same seed, on relays.
#[test]
fn one_replica_that_answers_alone_is_found_out_on_relays_too() {
    let workspace = Workspace::empty();
    let text = workspace.schism("demo --seed 3 --network-mode relays", 1).both();
    assert!(text.contains("stale read") && text.contains("Invalid."), "{text}");
}

/// Delayed and lossy links.
const WEAK: &str = "
suite: weak
cluster:
  nodes: 3
  sync: 50ms
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
    rate: 150
phases: { warm-up: 500ms, faults: 4s, recovery: 500ms, quiesce: 60s }
faults:
  - impair: { like: slow, at: 100ms, lasting: 1s }
  - impair: { like: flaky, at: 2s, lasting: 1s }
";

#[test]
fn relays_show_bad_links_and_refuse_what_they_cannot_show_before_a_node_starts() {
    let workspace = Workspace::empty();
    let run =
        |suite: &str, code| workspace.run_suite(suite, "--seed 1 --network-mode relays", code);
    let text = run(WEAK, 0);
    assert_has(&text, "2 faults, 2 with evidence");
    let text = run(&WEAK.replace("like: flaky", "how: { duplicate: 0.1 }"), 255);
    assert!(text.contains("fault 2") && text.contains("cannot duplicate packets"), "{text}");
    assert!(!latest(&workspace, "weak").join("nodes/n1/node.log").exists());
}

#[test]
#[ignore = "slow tier"]
fn runs_on_relays_do_not_meet_beside_each_other() {
    let run = || {
        Workspace::empty().run_suite(
            &BRISK.replace("5s", "2s"),
            "--seed 15 --network-mode relays",
            0,
        )
    };
    std::thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(run))));
}

/// A register with sloppy quorums, judged by the promises of strict ones.
const SLOPPY: &str = "
suite: sloppy
cluster:
  nodes: 5
  sync: 50ms
  keyspaces:
    register: { policy: register, n: 5, r: 2, w: 2, quorum: sloppy }
workloads:
  - workload: { register: { keyspace: register, checkers: [majority-availability] } }
    clients: 10
    placement: per-node
    rate: 200
phases: { warm-up: 500ms, faults: 6s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { groups: [[n1, n2], [n3, n4, n5]], every: 500ms, lasting: 3s }
";

#[test]
fn a_minority_that_answers_is_found_out() {
    let workspace = Workspace::empty();
    workspace.write("sloppy.yaml", SLOPPY);
    let text = workspace.schism("run sloppy.yaml --seed 5", 1).both();
    assert!(text.contains("answer without a majority"), "{text}");
}

/// A single replica may acknowledge a write, and loses its disk while it is cut off.
const ONE_DISK: &str = "
suite: one-disk
cluster:
  nodes: 3
  sync: always
  keyspaces:
    set: { policy: siblings, n: 3, r: 1, w: 1 }
workloads:
  - workload: { set: { keyspace: set, checkers: [lost-writes] } }
    clients: 6
    placement: per-node
    rate: 300
phases: { warm-up: 500ms, faults: 7s, recovery: 500ms, quiesce: 60s }
faults:
  - partition: { groups: [[n1], [n2, n3]], every: 200ms, lasting: 2s }
  - wipe: { nodes: [n1], every: 1s, lasting: 200ms }
";

#[test]
fn what_one_disk_alone_acknowledged_is_lost_with_it_and_the_wipe_leaves_its_evidence() {
    let workspace = Workspace::empty();
    workspace.write("one-disk.yaml", ONE_DISK);
    let text = workspace.schism("run one-disk.yaml --seed 5", 1).both();
    assert!(text.contains("lost acknowledged"), "{text}");
    let run = latest(&workspace, "one-disk");
    let history = std::fs::read_to_string(run.join("history.jsonl")).expect("a history");
    let wipes: Vec<&str> = history
        .lines()
        .filter(|line| line.contains("\"kind\":\"wipe\"") && line.contains("\"took effect\":true"))
        .collect();
    assert!(!wipes.is_empty(), "no wipe left evidence:\n{text}");
    for wipe in wipes {
        for seen in [
            "was killed by signal 9",
            "\"files removed\":",
            "\"entries on disk at the restart\":0",
            "\"ms until it answered\":",
            "\"ms until it had caught up\":",
        ] {
            assert!(wipe.contains(seen), "{seen} is not in {wipe}");
        }
    }
}
