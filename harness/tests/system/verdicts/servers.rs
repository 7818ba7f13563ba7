//! Tests the verdicts on servers and subprocess clients that are slow, forgetful or instrumented.

use super::{assertion, calibration};
use crate::workspace::{Workspace, assert_has};

const KILL: &str = "faults: [kill: { at: 0s, lasting: 100ms }]";

/// Returns a workspace with `suite.yaml` for the correct calibration server. `before_start` is a
/// script that precedes each of its starts, and `target` and `top_level` are further keys.
fn suite(before_start: &str, target: &str, top_level: &str) -> Workspace {
    let workspace = calibration::workspace();
    workspace.script("server", &format!("{before_start}\nexec python3 server.py $1 $1 \"$2\""));
    workspace.script("client", "exec python3 client.py");
    let suite = r#"suite: server
workloads: [{ workload: { register: {} }, clients: 2, rate: 100, timeout: 10s }]
phases: { warm-up: 2s, faults: 1s, recovery: 1s, quiesce: 10s }
cluster:
  nodes: 1
  target:
    start: [sh, server, "{{ip}}", "{{data}}"]
    client: { command: [sh, client] }
"#;
    workspace.write("suite.yaml", &format!("{suite}    {target}\n{top_level}\n"));
    workspace
}

#[test]
#[ignore = "slow tier"]
fn an_assertion_that_failed_before_a_restart_is_a_violation() {
    let [first, second] = [false, true].map(|holds| assertion("always", "terms grow", holds));
    let workspace = suite(&format!("if mkdir started; then {first}; else {second}; fi"), "", KILL);
    assert_has(
        &workspace.schism("run suite.yaml", 1).out,
        r#"On n1, assertion "terms grow" failed"#,
    );
    assert_has(&workspace.schism("run suite.yaml --verbose", 0).out, "none failed");
}

#[test]
#[ignore = "slow tier"]
fn the_error_for_a_missing_key_counts_as_a_read() {
    let workspace = suite(r#"rm -f "$2/registers""#, "", KILL);
    workspace.write(
        "suite.yaml",
        &workspace.read("suite.yaml").replace("register: {}", "register: { keys: 50 }"),
    );
    workspace.schism("run suite.yaml", 1);
}

#[test]
#[ignore = "slow tier"]
fn a_missed_deadline_names_its_key() {
    for (before_start, target, timeouts, key) in [
        ("sleep 600", "", "startup: 1s", "1s (`timeouts.startup`)"),
        ("", "setup: [sleep, '600']", "setup: 1s", "1s (`timeouts.setup`)"),
        (
            "",
            "ready: { command: [sleep, '600'] }",
            "startup: 1s, command: 2s",
            "2s (`timeouts.command`)",
        ),
    ] {
        let workspace = suite(before_start, target, &format!("timeouts: {{ {timeouts} }}"));
        assert_has(&workspace.schism("run suite.yaml", 255).err, key);
    }
    let workspace = suite("", "", "timeouts: { final-reads: 1ms }");
    assert_has(&workspace.schism("run suite.yaml", 2).out, "`timeouts.final-reads`");
    assert_has(
        &suite("", "", "timeouts: { connect: 0s }").schism("run suite.yaml", 254).err,
        "above zero",
    );
}

#[test]
#[ignore = "slow tier"]
fn every_client_gets_the_timeout_of_its_workload() {
    let workspace = suite("", "", "must-recover: true");
    workspace.script("client", "tee -a requests | python3 client.py");
    assert_has(&workspace.schism("run suite.yaml --verbose", 0).out, "no replicas were compared");
    let requests = workspace.read("requests");
    assert_has(&requests, "timeout_ms");
    assert_eq!(
        requests.matches("timeout_ms").count(),
        requests.matches(r#"timeout_ms":10000"#).count()
    );
}

#[test]
#[ignore = "slow tier"]
fn setup_waits_for_a_client_and_is_repeated_if_only_the_port_was_checked() {
    let workspace = suite("", "setup: [sh, -c, 'test -e asked && ! mkdir attempted']", "");
    workspace.script("client", "touch asked; exec python3 client.py");
    workspace.schism("run suite.yaml", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_failed_assertion_counts_although_the_run_ends_early() {
    let workspace = suite(&assertion("always", "terms grow", false), "", "");
    workspace.script("client", "python3 client.py | sed -u '5a stray line'");
    assert_has(&workspace.schism("run suite.yaml", 1).out, "terms grow");
}
