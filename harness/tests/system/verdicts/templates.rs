//! Tests the verdicts on test templates.

use super::assertion;
use crate::workspace::{Workspace, assert_has};

/// Returns a workspace whose suite `good` also has these scripts.
fn template(scripts: &[(&str, &str)]) -> Workspace {
    let workspace = Workspace::new();
    for (name, script) in scripts {
        workspace.script(&format!("good.template/{name}"), script);
    }
    workspace
}

fn edit_suite(workspace: &Workspace, from: &str, to: &str) {
    let suite = workspace.read("good.yaml");
    assert_has(&suite, from);
    workspace.write("good.yaml", &suite.replace(from, to));
}

#[test]
fn a_false_always_is_a_violation_although_a_later_process_truncates_the_file() {
    let wait = r#"while [ -e "$ANTITHESIS_SDK_LOCAL_OUTPUT" ]; do sleep 0.01; done"#;
    let script =
        [&assertion("always", "durable", false), wait, &assertion("sometimes", "retried", true)];
    let workspace = template(&[("finally_a", &script.join("\n"))]);
    assert_has(&workspace.schism("run good.yaml", 1).out, r#"assertion "durable" failed"#);
    let summary: results::Summary =
        serde_json::from_str(&workspace.read("runs/good/latest/summary.json")).unwrap();
    assert_eq!(summary.marks["retried"].hits, 1);
}

#[test]
fn a_check_that_cannot_be_started_is_an_error() {
    let workspace = template(&[("finally_a", "")]);
    workspace.write("good.template/finally_a", "#!/bin/sh\r\nexit 1\r\n");
    assert_has(&workspace.schism("run good.yaml", 255).err, "Unix line ending");
    workspace.write("good.template/eventually_b", "#!/bin/sh\nexit 1\n");
    assert_has(&workspace.schism("run good.yaml", 255).err, "chmod +x");
}

#[test]
fn a_check_that_never_ends_leaves_the_run_unknown() {
    let workspace = template(&[("eventually_a", "sleep 600")]);
    edit_suite(&workspace, "good.template", "good.template, seconds: 1");
    assert_has(&workspace.schism("run good.yaml", 2).out, "eventually_a");
}

#[test]
fn an_exit_code_counts_while_a_child_keeps_the_output_open() {
    let workspace = template(&[("finally_a", "sleep 600 & echo lost; exit 1")]);
    assert_has(&workspace.schism("run good.yaml", 1).out, "exit status: 1: lost");
}

#[test]
fn children_end_with_their_program() {
    let leave_child = "exec 9>lock; flock 9; sleep 600 &";
    template(&[("eventually_a", leave_child), ("finally_a", "flock -w 30 lock true")])
        .schism("run good.yaml", 0);
}

#[test]
fn one_setup_runs_and_every_report_names_the_other() {
    let workspace = template(&[("first_a", "mkdir schema"), ("first_b", "mkdir schema")]);
    let terminal = workspace.schism("run good.yaml", 0).out;
    assert!(workspace.path("schema").exists());
    let report = |name| workspace.read(&format!("runs/good/latest/{name}"));
    for text in [terminal, report("report.md"), report("report.html"), report("summary.json")] {
        assert_has(&text, "did not choose: first");
    }
}

#[test]
fn commands_that_were_never_drawn_run_before_the_final_checks() {
    let workspace = template(&[("finally_a", "set -- ran-*; test $# = 12")]);
    for number in 0..12 {
        workspace
            .script(&format!("good.template/serial_driver_{number}"), &format!(": >ran-{number}"));
    }
    workspace.schism("run good.yaml", 0);
}

#[test]
fn serial_drivers_of_different_clients_do_not_overlap() {
    let workspace = template(&[("serial_driver_a", "mkdir busy && sleep 0.2 && rmdir busy")]);
    edit_suite(&workspace, "clients: 1\n    rate: 20", "clients: 4");
    workspace.schism("run good.yaml", 0);
}

#[test]
fn an_assertion_of_a_process_that_the_setup_has_left_running_counts() {
    let monitor =
        format!("mkfifo go back; (cat go; {}; echo >back) &", assertion("always", "quiet", false));
    let workspace = template(&[
        ("first_a", &monitor),
        ("finally_a", "echo >go; cat back"),
        ("finally-typo", "false"),
    ]);
    let report = workspace.schism("run good.yaml", 1).out;
    assert_has(&report, r#"assertion "quiet" failed"#);
    assert_has(&report, "finally-typo");
}

#[test]
#[ignore = "slow tier"]
fn a_failed_final_check_is_inconclusive_after_a_driver_was_stopped() {
    let driver = "if mkdir half-done; then sleep 600; fi";
    let workspace = template(&[("parallel_driver_test", driver), ("finally_test", "false")]);
    edit_suite(&workspace, "good.template", "good.template, seconds: 2");
    edit_suite(&workspace, "warm-up: 200ms", "warm-up: 5s");
    assert_has(&workspace.schism("run good.yaml", 2).out, "halfway");
}

#[test]
#[ignore = "slow tier"]
fn a_quiet_period_heals_faults_and_does_not_prevent_all_of_them() {
    let connect = "bash -c ': </dev/tcp/${SCHISM_NODE/://}'";
    for (request, code) in [(r#""$ANTITHESIS_STOP_FAULTS" 3"#, 0), ("true", 1)] {
        let workspace = template(&[("parallel_driver_test", &format!("{request} && {connect}"))]);
        edit_suite(&workspace, "faults: 0s", "faults: 4s");
        let faults = "faults: [kill: { at: 0s, lasting: 4s }]\nphases:";
        edit_suite(&workspace, "phases:", faults);
        assert_has(&workspace.schism("run good.yaml", code).out, "1 with evidence");
    }
}

#[test]
#[ignore = "slow tier"]
fn drivers_that_hang_after_the_faults_are_retried_and_no_monitor_excuses_them() {
    for (later_runs, timeout, code) in [("true", "1m", 0), ("false", "1s", 2)] {
        let driver =
            format!("mkdir 1 || {{ ! mkdir 2 && ! mkdir 3 && {later_runs}; }} || sleep 600");
        let workspace = template(&[("parallel_driver_test", &driver), ("anytime_a", "true")]);
        std::fs::remove_file(workspace.path("good.template/finally_test")).unwrap();
        edit_suite(&workspace, "good.template", "good.template, seconds: 2");
        edit_suite(&workspace, "faults: 0s, recovery: 0s", "faults: 100ms, recovery: 3s");
        let keys = format!(
            "faults: [kill: {{ at: 0s, lasting: 100ms }}]\ntimeouts: {{ recovery: {timeout} }}\nphases:"
        );
        edit_suite(&workspace, "phases:", &keys);
        workspace.schism("run good.yaml --seed 1", code);
    }
}
