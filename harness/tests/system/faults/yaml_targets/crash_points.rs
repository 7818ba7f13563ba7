//! Tests the fault `crash-point`, and the command that enumerates it.

use std::fs;

use serde_json::{Value, json};

use super::{assert_has, assert_refused, history, prepare, suite};
use crate::require;
use crate::workspace::{Printed, Workspace, project};

/// Returns a suite whose node runs `script` in its data directory at its second start only.
fn recovering(script: &str, keys: &str) -> Value {
    let script = format!(
        "echo >> starts; if [ $(wc -l < starts) = 2 ]; then (cd {{{{data|quote}}}}; {script}); fi"
    );
    suite(1, &script, &format!("crash-point: {{ recovery: true, {keys}, at: 0s, lasting: 1s }}"))
}

/// Calls `attempt` with ever longer windows in seconds, while a busy machine leaves the verdict unknown.
fn until_decided(code: i32, attempt: impl Fn(u32) -> (Workspace, String)) -> (Workspace, Printed) {
    require::target(&["python3"]);
    require::fuse();
    let runs = [1, 5, 25].into_iter().map(attempt);
    let mut runs = runs.map(|(here, line)| (here.command(&line).output().unwrap(), here));
    let (output, here) =
        runs.find(|(it, _)| code == 2 || it.status.code() != Some(2)).expect("no verdict");
    let [out, err] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap());
    assert_eq!(output.status.code(), Some(code), "{err}\n{out}");
    (here, Printed { out, err })
}

fn run(suite: &Value, code: i32) -> Workspace {
    let attempt = |seconds| {
        let (mut suite, window) = (suite.clone(), json!(format!("{seconds}s")));
        suite["phases"]["faults"] = window.clone();
        suite["faults"][0]["crash-point"]["lasting"] = window;
        (prepare(&suite), "run suite.yaml --seed 1".to_owned())
    };
    until_decided(code, attempt).0
}

#[test]
fn a_node_is_killed_before_the_nth_matching_operation_and_sees_no_error() {
    let script = "for i in 1 2 3 4; do echo $i >> other; echo $i >> 7.log || : > ../error; done";
    let run = run(&recovering(script, "operations: [write], files: '*.log', nth: 3"), 0);
    let read = |file| run.read(&format!("runs/test/latest/nodes/n1/{file}"));
    assert_eq!(["data/7.log", "data/other"].map(read), ["1\n2\n", "1\n2\n3\n"]);
    assert_eq!(read("file-operations"), "create *.log\ncreate other\nwrite *.log\nwrite other\n");
    assert!(!run.path("runs/test/latest/nodes/n1/error").exists());
    assert_has(&history(&run), r#""crashed before":"write 7.log""#);
}

#[test]
#[ignore = "slow tier"]
fn stores_to_a_memory_map_survive_a_kill() {
    let script = r#"echo old > map; python3 -c 'import mmap, os
pages = mmap.mmap(os.open("map", os.O_RDWR), 0); pages[:3] = b"new"; os.mkdir("point")'"#;
    let run = run(&recovering(script, "files: point, nth: 1, hold: 10ms"), 0);
    assert_eq!(run.read("runs/test/latest/nodes/n1/data/map"), "new\n");
}

#[test]
#[ignore = "slow tier"]
fn frequent_operations_count_little_where_rare_ones_are_preferred() {
    // The log's creation and its first write are rare too.
    let script = "for i in $(seq 20); do echo >> log; done; echo > new; mv new snapshot; for i in $(seq 50); do echo >> log; done";
    for (nth, operation) in [(5, "rename new to snapshot"), (6, "write log")] {
        let run = run(&recovering(script, &format!("prefer-rare: true, nth: {nth}")), 0);
        assert_has(&history(&run), &format!(r#""crashed before":"{operation}""#));
    }
}

#[test]
fn a_point_that_is_not_reached_proves_nothing() {
    let run = run(&recovering("echo > log", "operations: [rename]"), 2);
    assert_has(&history(&run), "the crash point was not reached");
}

#[test]
fn impossible_points_are_refused() {
    assert_refused(&recovering(":", "nth: 0"), "is counted from 1");
    assert_refused(&recovering(":", "hold: 4s"), "at most 3s");
    assert_refused(&recovering(":", "run: [compact]"), "cannot be combined");
    assert_has(&Workspace::new().schism("crash-points smoke", 254).err, "needs a target with");
}

/// Enumerates the crash points of a suite in `directory` of the project.
fn enumerate(directory: &str, arguments: &str, code: i32) -> (Workspace, Printed) {
    until_decided(code, |seconds| {
        let here = Workspace::new();
        for file in
            fs::read_dir(project(directory)).unwrap().flatten().filter(|it| it.path().is_file())
        {
            fs::copy(file.path(), here.path("").join(file.file_name())).unwrap();
        }
        (here, format!("crash-points --window {seconds}s --jobs 3 {arguments}"))
    })
}

#[test]
#[ignore = "slow tier"]
fn an_enumeration_names_the_point_that_loses_a_write() {
    let (here, printed) = enumerate("ci/calibration", "ack-before-fsync.yaml --live --seeds 5", 1);
    assert_has(&printed.out, "n1: power-loss");
    assert_has(&printed.out, "(lost-writes)");
    assert_has(&printed.out, "write log (offset");
    let (_, directory) = printed.out.trim().rsplit_once(" replay ").unwrap();
    assert_has(&here.read(&format!("{directory}/plan.yaml")), "crash-point:");
}

#[test]
#[ignore = "slow tier"]
fn an_enumeration_clears_sqlite() {
    let (_, printed) = enumerate("ci/examples/storage-engine", "sqlite.yaml --depth 1", 0);
    assert_has(&printed.out, "remove db-journal");
}

#[test]
#[ignore = "slow tier"]
fn an_enumeration_without_file_operations_is_unknown() {
    let line = "crash-points suite.yaml --window 100ms";
    let (_, printed) =
        until_decided(2, |_| (prepare(&suite(1, "echo 1 > {{data}}/db", "")), line.to_owned()));
    assert_has(&printed.err, "no matching file operation");
}

#[test]
#[ignore = "slow tier"]
fn an_enumeration_around_a_command_that_fails_is_unknown() {
    let line = "crash-points suite.yaml --window 300ms -- false";
    let (_, printed) = until_decided(2, |_| (prepare(&suite(1, ":", "")), line.to_owned()));
    assert_has(&printed.out, "the crash point was not reached");
}

#[test]
#[ignore = "slow tier"]
fn an_enumeration_of_a_recovery_that_outlasts_its_window_is_unknown() {
    let script =
        "echo >> {{data}}/starts; if [ $(wc -l < {{data}}/starts) = 2 ]; then sleep 60; fi";
    let line = "crash-points suite.yaml --recovery --by kill --window 3s";
    let (_, printed) = until_decided(2, |_| (prepare(&suite(1, script, "")), line.to_owned()));
    assert_has(&printed.out, "recovering");
}
