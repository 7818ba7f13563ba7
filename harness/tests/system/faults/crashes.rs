//! Tests that a node which ends by itself, or does not come back after a kill, is reported as a
//! violation of the store, whatever faults follow. The test itself causes these failures.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::leftovers::processes_of;
use crate::workspace::Workspace;

const DEADLINE: Duration = Duration::from_mins(1);

/// All faults affect n2, after a warm-up in which the test has made it fail.
const UNLUCKY: &str = "
suite: unlucky
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 2 } }
    clients: 3
    rate: 100
phases: { warm-up: 1500ms, faults: 2s, recovery: 0s, quiesce: 500ms }
faults:
  - kill: { nodes: [n2], every: 200ms, lasting: 100ms }
  - pause: { nodes: [n2], every: 200ms, lasting: 100ms }
";

/// Starts a run, and returns when it is in its warm-up.
fn start(workspace: &Workspace, run: &str, suite: &str) -> (Child, PathBuf) {
    workspace.write("unlucky.yaml", suite);
    let output = workspace.path("said");
    let child = workspace
        .command("run unlucky.yaml --seed 1")
        .env("SCHISM_RUN", run)
        .stdin(Stdio::null())
        .stdout(fs::File::create(workspace.path("verdict")).unwrap())
        .stderr(fs::File::create(&output).unwrap())
        .spawn()
        .unwrap();
    let output = || fs::read_to_string(&output).unwrap();
    await_that(|| output().contains("warm-up"), output);
    (child, workspace.path("runs/unlucky/latest"))
}

fn await_that(holds: impl Fn() -> bool, seen: impl Fn() -> String) {
    let deadline = Instant::now() + DEADLINE;
    while !holds() {
        assert!(
            Instant::now() < deadline,
            "the condition did not hold within {DEADLINE:?}; last seen: {}",
            seen()
        );
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Waits for the end of the run, which must report a violation that names n2. Returns its history.
fn assert_blames_n2(mut child: Child, directory: &Path, workspace: &Workspace) -> String {
    let code = child.wait().unwrap().code();
    let verdict = workspace.read("verdict");
    let output = workspace.read("said");
    assert_eq!(code, Some(1), "{output}\n{verdict}");
    assert!(verdict.contains("node crash") && verdict.contains("Node n2"), "{verdict}");
    fs::read_to_string(directory.join("history.jsonl")).unwrap()
}

#[test]
fn a_node_that_ends_by_itself_is_a_violation_whatever_is_done_to_it_later() {
    let workspace = Workspace::empty();
    let run = format!("fallen-{}", std::process::id());
    let (child, directory) = start(&workspace, &run, UNLUCKY);
    let processes = processes_of(&run);
    let n2 = processes.iter().find(|process| process.command.contains("n2/node.yaml"));
    let n2 = n2.unwrap_or_else(|| panic!("n2 is not among {processes:?}")).pid;
    kill(Pid::from_raw(i32::try_from(n2).unwrap()), Signal::SIGABRT).unwrap();
    let history = assert_blames_n2(child, &directory, &workspace);
    assert_eq!(history.matches("\"f\":\"crash\"").count(), 1, "a crash must be recorded once");
    let exit = fs::read_to_string(directory.join("nodes/n2/exit")).unwrap();
    assert!(exit.contains("SIGABRT"), "{exit}");
    assert!(
        !history.contains("\"took effect\":true"),
        "no fault may count the end of a node that was already gone as its effect"
    );
    assert!(
        history.contains("\"quiescent\":false"),
        "a cluster without n2 must not count as at rest"
    );
}

#[test]
fn a_node_that_does_not_come_back_from_a_kill_is_a_violation() {
    let workspace = Workspace::empty();
    let run = format!("gone-{}", std::process::id());
    let (child, directory) = start(&workspace, &run, UNLUCKY);
    fs::write(directory.join("nodes/n2/node.yaml"), "what a node cannot read").unwrap();
    let history = assert_blames_n2(child, &directory, &workspace);
    let back = history.lines().find(|line| line.contains("after its restart")).unwrap();
    assert!(back.contains("exited with code 254"), "{back}");
}

#[test]
fn a_node_that_lost_its_disk_and_does_not_come_back_is_a_violation_and_is_not_waited_for() {
    let workspace = Workspace::empty();
    let run = format!("wiped-{}", std::process::id());
    let (child, directory) = start(&workspace, &run, &UNLUCKY.replace("- kill:", "- wipe:"));
    fs::write(directory.join("nodes/n2/node.yaml"), "what a node cannot read").unwrap();
    let history = assert_blames_n2(child, &directory, &workspace);
    let wipe =
        |line: &&str| line.contains("\"kind\":\"wipe\"") && line.contains("\"took effect\":true");
    let end = history.lines().find(wipe).unwrap();
    assert!(end.contains("\"caught up\":\"never: it does not answer"), "{end}");
    assert!(history.contains("\"cancelled\":\"n2 has not caught up"), "no second disk may be lost");
}
