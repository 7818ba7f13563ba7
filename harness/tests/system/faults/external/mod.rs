//! Tests how disk and clock faults reach servers other than the bundled store.

use std::fs;

use jiff::SignedDuration;
use plan::skew::Skew;
use sandbox::clock::{ClockController, preload};
use serde_json::json;

use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

/// Starts the example server, which has no files and does not read the wall clock.
const SERVE: &str = "exec python3 server.py {{ip}}:{{port}} --fixed";

/// Runs one node, which `script` starts, under `fault`. The run must end with
/// `code`. Returns its history and the node's log.
fn run(script: &str, fault: &str, code: i32) -> [String; 2] {
    run_nodes(1, script, fault, code)
}

/// [`run`] with several independent nodes. The log is that of n1.
fn run_nodes(nodes: usize, script: &str, fault: &str, code: i32) -> [String; 2] {
    require::target(&["python3"]);
    let workspace = Workspace::new();
    for file in ["server.py", "client.py"] {
        fs::copy(project("ci/examples/own-server").join(file), workspace.path(file)).unwrap();
    }
    workspace.write("file_calls.py", include_str!("file_calls.py"));
    let start = json!(["sh", "-ec", script]);
    let suite = format!(
        "suite: external
cluster:
  nodes: {nodes}
  target: {{ start: {start}, client: {{ command: [python3, client.py] }} }}
workloads:
  - {{ workload: {{ test-template: {{ directory: good.template }} }}, clients: 1, rate: 5 }}
phases: {{ warm-up: 500ms, faults: 3s, recovery: 0s, quiesce: 30s }}
faults:
  - {fault}
"
    );
    workspace.write("suite.yaml", &suite);
    workspace.schism("run suite.yaml --seed 1", code);
    ["history.jsonl", "nodes/n1/node.log"]
        .map(|file| workspace.read(&format!("runs/external/latest/{file}")))
}

/// Returns a script that starts the example server, with a thread that repeats `statement`.
fn serve_and_repeat(statement: &str) -> String {
    let program = format!(
        "import os, runpy, threading, time
def repeat():
    while True: {statement}
threading.Thread(target=repeat, daemon=True).start()
runpy.run_path('server.py', run_name='__main__')"
    );
    SERVE.replace("server.py", &format!("-c \"{program}\""))
}

#[test]
#[ignore = "slow tier"]
fn random_file_calls_have_the_same_results_as_on_the_host() {
    require::fuse();
    let calls = "python3 file_calls.py {{data|quote}} {{home|quote}}/host 20";
    let [_, log] = run(&format!("{calls}; {SERVE}"), "power-loss: { at: 0s, lasting: 100ms }", 0);
    assert_has(&log, "equal after the calls");
    assert_has(&log, "equal after the power loss");
}

#[test]
#[ignore = "slow tier"]
fn a_power_loss_interrupts_an_fsync_and_the_server_does_not_see_it_fail() {
    require::fuse();
    let append = "os.write(3, bytes(100_000)); os.fsync(3); time.sleep(0.01)";
    let script = format!("exec 3>> {{{{data|quote}}}}/log; {}", serve_and_repeat(append));
    let fault = "disk: { error: { slow-syncs: 1500ms }, power-loss: true, at: 0s, lasting: 2s }";
    let [history, log] = run(&script, fault, 0);
    assert_has(&history, "lost 100000 unsynced bytes");
    assert!(!log.contains("Input/output error"), "{log}");
}

#[test]
#[ignore = "slow tier"]
fn a_disk_fault_that_reaches_no_operation_says_so() {
    require::fuse();
    let [history, _] =
        run(SERVE, "disk: { error: full, power-loss: true, at: 0s, lasting: 1s }", 2);
    assert_has(&history, "affected no operation");
    assert_has(&history, "had written nothing");
}

#[test]
#[ignore = "slow tier"]
fn a_clock_fault_counts_only_if_the_server_itself_reads_the_clock() {
    let fault = "clock: { skews: [{ offset: { by: 1h } }], at: 0s, lasting: 2s }";
    let [history, _] = run(&format!("while sleep 0.1; do date; done & {SERVE}"), fault, 2);
    assert_has(&history, "a clock fault did not reach the server");
    run(&serve_and_repeat("time.time(); time.sleep(0.01)"), fault, 0);
}

const ROLLBACK: &str = "rollback: { nodes: [n1], at: 0s, lasting: 2s }";
/// Appends to `log` in the data directory, and then to `debug.log` beside it.
const APPEND: &str =
    "while echo >> {{data|quote}}/log; do echo >> {{home|quote}}/debug.log; sleep 0.05; done";

#[test]
#[ignore = "slow tier"]
fn a_rollback_restarts_a_server_on_older_files() {
    let compare = "[ -s {{data|quote}}/log ] && \
                   [ $(wc -l < {{data|quote}}/log) -lt $(wc -l < {{home|quote}}/debug.log) ]";
    let script = format!("if {compare}; then echo lines are missing; fi; {APPEND} & {SERVE}");
    let [history, log] = run_nodes(2, &script, ROLLBACK, 0);
    assert_has(&log, "lines are missing\n");
    assert_has(&history, "it kept running");
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_refuses_its_old_files_gets_an_empty_directory() {
    let script = format!("[ ! -e {{{{data|quote}}}}/log ]; {APPEND} & {SERVE}");
    let [history, _] = run_nodes(2, &script, ROLLBACK, 0);
    assert_has(&history, "restarted with an empty directory");
}

#[test]
#[ignore = "slow tier"]
fn a_rollback_of_unchanged_files_proves_nothing() {
    let script = format!("echo same > {{{{data|quote}}}}/log; {SERVE}");
    let [history, _] = run_nodes(2, &script, ROLLBACK, 2);
    assert_has(&history, "\"files rolled back\":0");
}

#[test]
fn timed_waits_end_when_the_skewed_clock_reaches_their_deadline() {
    let workspace = Workspace::new();
    workspace.write("waits.c", include_str!("waits.c"));
    let mut compiler = workspace.program(require::program("cc"));
    expect(compiler.args(["-o", "waits", "waits.c", "-pthread", "-lrt"]), 0);
    let clock = ClockController::create(&workspace.path("clock")).unwrap();
    for hours in [-1, 0, 1] {
        clock.set(&Skew::Offset { by: SignedDuration::from_hours(hours) }).unwrap();
        let mut waits = workspace.program(workspace.path("waits"));
        preload(&mut waits, clock.path()).unwrap();
        expect(&mut waits, 0);
    }
}
