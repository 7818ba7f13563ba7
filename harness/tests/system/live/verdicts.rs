//! The exit code, the recorded result and the saved suite of a session.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::{Running, SMALL, program, schism, up, workspace};
use crate::leftovers::processes_of;
use crate::workspace::{Workspace, assert_has, expect};

const WORKLOAD: &str = "workloads:
  - { workload: { register: { keys: 1, ops-per-key: 100000 } }, clients: 3, placement: per-node, rate: 100, timeout: 10s }
phases: { warm-up: 100ms, faults: 1s, recovery: 100ms, quiesce: 60s }
";

/// Each side keeps reading while the other one writes.
const STALE_READ: &str = "
    ctl partition n1
    for round in 1 2 3 4 5; do
        ctl await operations 2 'names=[write]' nodes=n2
        ctl await operations 2 'names=[read]' nodes=n1
    done
    ctl heal";

fn with_workload(cluster: &str) -> Workspace {
    let workspace = workspace();
    workspace.write("small.yaml", &format!("{cluster}{WORKLOAD}"));
    workspace
}

#[test]
#[ignore = "slow tier"]
fn without_a_workload_a_session_is_passed_and_only_crashes_are_checked() {
    let workspace = workspace();
    let output = up(&workspace, "", "prints n1,n2,n3,n4,n5 echo $SCHISM_NODE_NAMES", 0);
    assert_has(&output, "Passed.");
    assert_eq!(workspace.record("runs/dynamo/latest")["verdict"], "passed");
    let findings = workspace.read("runs/dynamo/latest/findings.json");
    assert!(
        findings.matches("\"checker\"").count() == 1 && findings.contains("crashes"),
        "{findings}"
    );
    for file in ["report.html", "report.md", "junit.xml"] {
        let text = workspace.read(&format!("runs/dynamo/latest/{file}"));
        assert!(!["Valid", "<error", "<failure"].iter().any(|it| text.contains(it)), "{text}");
    }
    workspace.schism("report runs/dynamo/latest", 0);
    let mut shell = schism(&workspace, "up small.yaml");
    assert_has(&expect(shell.env("SHELL", "true"), 0).out, "Passed. The shell exited");
    assert_eq!(workspace.totals("runs/small/latest"), "1 passed");
}

#[test]
#[ignore = "slow tier"]
fn a_failed_command_heads_its_page_and_is_repeated() {
    let workspace = workspace();
    up(&workspace, "small.yaml --results failed", "echo '<b>' >>calls; exit 42", 42);
    let page = workspace.read("failed/up/report.html");
    assert_has(&page, "<h1>Failed");
    assert_has(&page, "failed with exit code 42");
    assert!(!page.contains("'<b>'") && !page.contains(";<b>"), "{page}");
    assert_has(&workspace.read("failed/up/junit.xml"), r#"failures="1" errors="0""#);
    workspace.schism("merge failed --results merged", 1);
    assert_eq!(workspace.totals("merged"), "1 invalid");
    let record = workspace.record("merged");
    let repeat = record["failures"][0]["repeat"].as_str().unwrap();
    assert_has(repeat, " --seed ");
    expect(program(&workspace, "sh").args(["-c", repeat]), 42);
    assert_eq!(workspace.read("calls"), "<b>\n<b>\n");
}

#[test]
#[ignore = "slow tier"]
fn logs_and_reports_call_a_fault_by_its_label() {
    let workspace = workspace();
    up(&workspace, "small.yaml", "ctl pause n1,n2; ctl kill n3 as=mine", 0);
    let logs = workspace.schism("logs runs/small/latest", 0).out;
    assert_has(&logs, "fault pause-1 begins: pause");
    assert_has(&logs, "fault mine ends: kill n3");
    assert!(!logs.contains("ctl label"), "{logs}");
    assert_has(&workspace.read("runs/small/latest/report.html"), "<td>mine</td>");
    assert_has(&workspace.read("runs/small/latest/report.md"), "| mine |");
}

#[test]
#[ignore = "slow tier"]
fn the_saved_steps_depend_neither_on_past_log_lines_nor_on_lucky_bindings() {
    let workspace = workspace();
    let script = "
        ctl await log .
        ctl partition first n1 || ctl partition first n2
        ctl partition second others";
    up(&workspace, "small.yaml", script, 0);
    let suite = workspace.read("runs/small/latest/suite.yaml");
    assert!(!suite.contains("await:") && !suite.contains("first"), "{suite}");
    assert_has(&suite, "others");
    workspace.schism("report runs/small/latest", 0);
}

#[test]
fn a_suite_accepts_the_known_failure_that_its_session_suggests() {
    let entry =
        "known-failures: [{ anomaly: stale read, keyspace: workload-register, reason: R=1 }]";
    let workspace = with_workload(&format!("{SMALL}{entry}\n"));
    let plan = workspace.schism("run small.yaml --plan-only", 0).out;
    assert!(plan.contains("stale read") && !plan.contains("workload-register"), "{plan}");
}

#[test]
#[ignore = "slow tier"]
fn a_crash_without_a_workload_is_announced_and_recorded() {
    let workspace = workspace();
    let mark = format!("live-{}", std::process::id());
    let mut command = schism(&workspace, "up small.yaml");
    command.env("SCHISM_RUN", &mark).stderr(std::fs::File::create(workspace.path("log")).unwrap());
    let mut cluster = Running::start(&mut command, "true");
    let node = processes_of(&mark).into_iter().find(|it| it.command.contains("nodes/n2/")).unwrap();
    kill(Pid::from_raw(node.pid.cast_signed()), Signal::SIGKILL).unwrap();
    expect(&mut schism(&workspace, "ctl await exit n2"), 0);
    assert_has(&expect(&mut schism(&workspace, "ctl status"), 0).out, "crashed");
    assert_has(&expect(&mut schism(&workspace, "ctl heal"), 1).err, "n2 has crashed");
    assert_eq!(cluster.0.wait().unwrap().code(), Some(1));
    assert_has(&workspace.read("log"), "warning: n2 has crashed");
    assert_eq!(workspace.totals("runs/small/latest"), "1 invalid, 1 passed");
    assert_has(&workspace.read("runs/small/latest/report.html"), "<h1>Invalid");
    workspace.schism("merge runs/small/latest --results merged", 1);
}

#[test]
#[ignore = "slow tier"]
fn a_correct_store_is_valid_despite_the_users_writes_unless_the_command_fails() {
    let workspace = with_workload(&SMALL.replace("r: 1, w: 1", "r: 2, w: 2"));
    let script = "
        ctl kill n3
        for key in 0 1 0 1 0 1 0 1; do
            prints OK resp $SCHISM_N1 SET register:$key 987654321
            ctl await operations 2
        done";
    assert_has(&up(&workspace, "small.yaml", script, 0), "Valid.");
    assert_eq!(workspace.totals("runs/small/latest"), "1 passed, 1 valid");
    up(&workspace, "small.yaml --results failed", "exit 3", 3);
    assert_eq!(workspace.totals("failed"), "1 invalid, 1 unknown");
    assert_has(&workspace.read("failed/junit.xml"), "failed with exit code 3");
}

#[test]
#[ignore = "slow tier"]
fn a_stale_read_by_hand_is_invalid_and_its_saved_suite_finds_it_again() {
    let workspace = with_workload(SMALL);
    assert_has(&up(&workspace, "small.yaml", STALE_READ, 1), "stale read");
    let repeated = workspace.schism("run runs/small/latest/suite.yaml", 1).both();
    assert_has(&repeated, "stale read");
}

#[test]
#[ignore = "slow tier"]
fn a_known_failure_passes_unless_the_command_fails() {
    let workspace = workspace();
    workspace.suite("bad", "200ms", "! mkdir failed-once");
    let output = up(&workspace, "bad.yaml", "eventually test -d failed-once", 1);
    workspace.list_suggested_failures("bad.yaml", &output);
    for code in [0, 5] {
        std::fs::remove_dir(workspace.path("failed-once")).unwrap();
        up(&workspace, "bad.yaml", &format!("eventually test -d failed-once; exit {code}"), code);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_replay_makes_the_random_choices_of_the_session() {
    let workspace = workspace();
    let script = "
        for round in 1 2 3 4; do
            ctl partition 'shapes=[random]'
            exits 254 'without disk' ctl power-loss
        done";
    let partitions = || {
        let history = workspace.history("small");
        let faults = history.faults().into_iter().filter(|it| it.kind == "partition");
        faults.map(|it| it.description).collect::<Vec<_>>()
    };
    up(&workspace, "small.yaml --without disk", script, 0);
    let original = partitions();
    assert_eq!(original.len(), 4);
    workspace.schism("replay runs/small/latest", 2);
    assert_eq!(partitions(), original);
}
