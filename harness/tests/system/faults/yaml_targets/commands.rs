//! Tests the fault `command`, and `fail-on-log`.

use serde_json::{Value, json};

use super::{assert_has, assert_refused, history, run, suite};

fn with_command(script: &str, keys: &str) -> Value {
    suite(1, script, &format!("command: {{ {keys}, at: 0s, lasting: 100ms }}"))
}

#[test]
#[ignore = "slow tier"]
fn a_slow_command_is_awaited_and_its_undo_is_retried() {
    let keys = "run: [sh, -c, 'sleep 1.2; echo on {{node}} > log'], evidence: [cat, log], \
        undo: [sh, -c, 'echo off >> log; ! mkdir once']";
    let run = run(&with_command("", keys), 0);
    assert_eq!(run.read("log"), "on n1\noff\noff\n");
    assert_has(&history(&run), "succeeded: on n1");
}

#[test]
#[ignore = "slow tier"]
fn a_command_that_fails_or_has_no_evidence_proves_nothing() {
    for keys in ["run: [cat, absent]", "run: [echo], evidence: [cat, absent]"] {
        assert_has(&history(&run(&with_command("", keys), 2)), "failed: cat");
    }
}

#[test]
#[ignore = "slow tier"]
fn an_exit_during_a_command_is_a_crash_unless_it_is_allowed() {
    let failpoint = "rm -f armed; (until [ -e armed ]; do sleep 0.05; done; kill $$) &";
    let keys =
        "run: [sh, -c, 'touch armed; while [ -e armed ]; do sleep 0.05; done'], may-exit: true";
    assert_has(&history(&run(&with_command(failpoint, keys), 0)), "SIGTERM");
    let mut suite = with_command(failpoint, "run: [touch, armed]");
    suite["phases"]["quiesce"] = json!("1s");
    run(&suite, 1);
}

#[test]
#[ignore = "slow tier"]
fn a_matching_log_line_is_a_violation() {
    let mut suite = suite(1, r"printf 'no panic: \377\nBUG 7\n'; echo reopened > /dev/stderr", "");
    suite["cluster"]["target"]["fail-on-log"] = json!(["^panic:"]);
    run(&suite, 0);
    suite["cluster"]["target"]["fail-on-log"] = json!(["^panic:", r"BUG \d"]);
    assert_has(&run(&suite, 1).schism("check runs/test/latest", 1).out, "line 2 of node.log");
}

#[test]
fn a_mistake_in_the_environment_names_its_variable() {
    let mut suite = suite(1, "", "");
    suite["cluster"]["target"]["environment"] = json!({ "A": "1", "B": "{{members[0].data}}" });
    assert_refused(&suite, "environment.B: undefined value");
}

#[test]
fn mistakes_in_commands_and_patterns_are_refused() {
    assert_refused(&with_command("", "run: []"), "command.run: names no program");
    assert_refused(
        &with_command("", "run: [x], undo: ['{{pi}}']"),
        "command.undo: there is no value `pi`",
    );
    for (pattern, message) in [("(", "not a regular expression"), ("panic|", "even an empty line")]
    {
        let mut suite = suite(1, "", "");
        suite["cluster"]["target"]["fail-on-log"] = json!([pattern]);
        assert_refused(&suite, message);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_failed_command_does_not_excuse_a_later_exit() {
    let bug = "rm -f ran; (until [ -e ran ]; do sleep 0.05; done; sleep 3; kill $$) &";
    // The fault lasts until the node is restarted.
    let keys = "run: [sh, -c, 'touch ran; false'], may-exit: true, \
        undo: [sh, -c, 'while [ -e ran ]; do sleep 0.05; done']";
    let mut suite = with_command(bug, keys);
    suite["timeouts"] = json!({ "command": "20s" });
    assert_has(&history(&run(&suite, 2)), "which may be a crash");
}

#[test]
#[ignore = "slow tier"]
fn a_server_need_not_recover_from_a_command_that_was_not_undone() {
    let mut suite = with_command("", "run: [touch, down], undo: [sleep, '60']");
    suite["cluster"]["target"]["ready"] = json!({ "command": ["test", "!", "-e", "down"] });
    suite["phases"]["quiesce"] = json!("200ms");
    suite["must-recover"] = json!(true);
    run(&suite, 2);
}

#[test]
#[ignore = "slow tier"]
fn a_command_that_times_out_leaves_no_children() {
    let keys = "run: [sh, -c, '(until [ -e log ]; do sleep 0.05; done; echo on >> log); true'], \
        undo: [sh, -c, 'echo off >> log']";
    let mut suite = with_command("", keys);
    suite["timeouts"] = json!({ "command": "2s" });
    assert_eq!(run(&suite, 2).read("log"), "off\n");
}

#[test]
#[ignore = "slow tier"]
fn a_command_that_fails_on_some_nodes_is_reported() {
    let fault =
        "command: { run: [test, '{{node}}', '=', n1], at-once: all, at: 0s, lasting: 100ms }";
    assert_has(&history(&run(&suite(2, "", fault), 0)), "it failed on some");
}

#[test]
#[ignore = "slow tier"]
fn a_kill_excuses_a_failed_command_only_if_that_has_started() {
    for (command, code) in
        [("./absent", 2), ("sh, -c, ./absent", 2), ("sh, -c, 'sleep 1; false'", 0)]
    {
        let mut suite = with_command("", &format!("run: [{command}]"));
        suite["phases"]["faults"] = json!("5s");
        suite["faults"]
            .as_array_mut()
            .unwrap()
            .push(json!({ "kill": { "at": "0s", "lasting": "5s" } }));
        assert_eq!(history(&run(&suite, code)).contains("how far a `command` got"), code == 0);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_server_without_an_sdk_reports_assertions_in_the_output_directory() {
    let report = r#"echo '{"antithesis_assert": {"hit": true, "assert_type": "always", "condition": false,' \
        '"message": "sorted"} }' >> "${ANTITHESIS_OUTPUT_DIR:-.}/sdk.jsonl""#;
    assert_has(&history(&run(&suite(1, report, ""), 1)), "sorted");
}
