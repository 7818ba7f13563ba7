//! Tests dependencies, jobs, restart policies, `after-start` and exported tokens.

use serde_json::{Value, json};

use super::{SERVE, assert_has, assert_refused, history, prepare, run, shell, suite, yaml};
use crate::require;
use crate::workspace::{Workspace, expect};

/// Returns a suite whose node runs `script` and may exit with code 3. It is ready while the file `up` exists.
fn restarting(script: &str, faults: &str) -> Value {
    let mut suite = suite(1, "", faults);
    suite["cluster"]["target"] = json!({
        "start": shell(script),
        "ready": { "command": ["test", "-e", "up"] },
        "restart": "on-failure",
        "may-exit": [3],
        "client": { "command": ["python3", "client.py"] },
    });
    suite["workloads"][0]["workload"]["test-template"]["directory"] = json!("commands");
    suite["workloads"][0]["arrivals"] = json!("closed-loop");
    suite["phases"] = yaml("{ warm-up: 100ms, faults: 300ms, recovery: 100ms, quiesce: 30s }");
    suite
}

/// Runs `suite` with a driver that creates the file `request` and waits while `busy` exists, and with a final command.
#[track_caller]
fn run_with_commands(suite: &Value, eventually: &str, code: i32) -> Workspace {
    require::target(&["python3"]);
    let here = prepare(suite);
    let enter = format!("cd '{}'", here.path("").display());
    here.script(
        "commands/parallel_driver_request",
        &format!("{enter}; : >request; while test -e busy; do sleep 0.05; done"),
    );
    here.script("commands/eventually_check", &format!("{enter}; {eventually}"));
    here.schism("run suite.yaml --seed 1", code);
    here
}

fn await_file(name: &str) -> String {
    format!("until test -e {name}; do sleep 0.05; done")
}

#[test]
#[ignore = "slow tier"]
fn roles_wait_for_their_dependencies_and_jobs_find_nodes_by_name() {
    let mut suite = suite(2, "", "kill: { at-once: all, at: 0s, lasting: 100ms }");
    let connect = "python3 -c 'import socket; socket.create_connection((\"n2.db.test\", 7000))'";
    suite["cluster"]["target"]["roles"] = json!([
        { "name": "api", "nodes": ["n1"], "depends-on": { "migrate": "completed" }, "start": shell(&format!("cat schema; {SERVE}")) },
        { "name": "migrate", "job": true, "depends-on": { "db": "healthy" }, "start": shell(&format!("{connect}; echo {{{{roles.mail[0].node}}}} >>schema")) },
        { "name": "db", "nodes": ["n2"], "depends-on": {}, "host-names": ["{{node}}.db.test"] },
        { "name": "mail", "faults": false, "start": shell("echo start >>mail; exec sleep 600"), "ready": { "command": ["test", "-s", "mail"] } },
    ]);
    let here = run(&suite, 0);
    assert_eq!([here.read("schema"), here.read("mail")], ["mail\n", "start\n"]);

    suite["cluster"]["target"]["roles"][1]["start"] = shell("echo no such table; exit 1");
    assert_has(&prepare(&suite).schism("run suite.yaml", 255).err, "no such table");
}

#[test]
#[ignore = "slow tier"]
fn a_report_shows_neither_a_completed_job_as_down_nor_a_database_as_idle() {
    let mut suite = suite(2, "", "");
    suite["cluster"]["target"]["roles"] = yaml(
        "[{ name: migrate, job: true, start: [echo] }, { name: db, nodes: [n1], clients: false }, { name: api, nodes: [n2] }]",
    );
    suite["workloads"] =
        yaml("[{ workload: { register: {} }, clients: 1, rate: 20, timeout: 20s }]");
    let here = run(&suite, 0);
    let page = here.read("runs/test/latest/report.html");
    assert_has(&page, "every node with clients got traffic");
    assert_has(&page, "<b>roles</b>: db, api");
    assert!(!page.contains("<b>target</b>: sh"), "{page}");
    let trace = here.schism("logs runs/test/latest --node migrate --trace", 0).out;
    assert!(!trace.contains("\"down\""), "{trace}");
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_is_killed_between_two_restarts_comes_back() {
    let script =
        format!(": >up; test -e done && exec sleep 600; {}; exit 3", await_file("request"));
    let faults = "kill: { at: 1200ms, lasting: 300ms }";
    let mut suite = restarting(&script, faults);
    suite["phases"] = yaml("{ warm-up: 100ms, faults: 1500ms, recovery: 0s, quiesce: 30s }");
    suite["cluster"]["target"]["start"] = shell(&format!("test -e done && : >back; {script}"));
    run_with_commands(&suite, &format!(": >done; {}", await_file("back")), 0);
}

#[test]
#[ignore = "slow tier"]
fn a_policy_applies_during_final_commands_and_excuses_only_the_listed_codes() {
    for (may_exit, exit, verdict) in [("[3]", 3, 0), ("[3]", 4, 1), ("true", 139, 1)] {
        let script = format!(
            ": >up; if test -e stop; then : >back; exec sleep 600; fi; {}; exit {exit}",
            await_file("stop")
        );
        let eventually = format!(": >stop; {}", await_file("back"));
        let mut suite = restarting(&script, "");
        suite["cluster"]["target"]["may-exit"] = yaml(may_exit);
        let here = run_with_commands(&suite, &eventually, verdict);
        assert!(here.path("back").exists());
    }
}

#[test]
#[ignore = "slow tier"]
fn a_policy_hides_no_crash_loop_that_is_slow_or_needs_requests() {
    // The first exit precedes the test, and each uptime is longer than its phases.
    let slow = "test -e second && : >up; : >second; sleep 2; exit 3".to_owned();
    let loaded = format!(
        "mkdir first && {{ sleep 1; exit 3; }}; : >up; {}; rm request; exit 3",
        await_file("request")
    );
    for script in [slow, loaded] {
        let mut suite = restarting(&script, "");
        suite["phases"]["quiesce"] = json!("500ms");
        assert_has(&history(&run_with_commands(&suite, "true", 1)), "in a crash loop");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_token_from_setup_reaches_after_start_nodes_and_clients_but_no_artifact() {
    require::target(&["python3"]);
    let mut suite = suite(1, "echo \"node has $JOIN\"", "kill: { at: 0s, lasting: 100ms }");
    suite["workloads"] =
        yaml("[{ workload: { register: {} }, clients: 1, rate: 20, timeout: 20s }]");
    let target = &mut suite["cluster"]["target"];
    target["setup"] = shell("echo schism-export JOIN=$(cat token)");
    target["after-start"] = shell("printenv JOIN >>unsealed");
    target["client"]["command"] = shell("printenv JOIN >>client || :; exec python3 client.py");
    let here = prepare(&suite);
    here.write("token", "made-up-4f9c27e1\n");
    // The example server forgets its data in the kill, which a later write may hide.
    let (code, output) = here.try_schism("run suite.yaml --seed 1");
    assert!(matches!(code, Some(0 | 1)), "{output}");
    assert_eq!(here.read("unsealed"), here.read("token").repeat(2));
    assert_has(&here.read("client"), &here.read("token"));
    assert_has(&here.read("runs/test/latest/nodes/n1/node.log"), "node has ****");
    expect(here.program("grep").args(["-rf", "token", "runs"]), 1);
}

#[test]
#[ignore = "slow tier"]
fn results_have_no_token_that_a_node_has_stored_or_a_failed_setup_has_traced() {
    require::target(&["python3"]);
    for (end, code, expected) in [("true", 1, "holds the secret JOIN"), ("false", 255, "key=****")]
    {
        let mut suite = restarting(": >up; exec sleep 600", "");
        let target = &mut suite["cluster"]["target"];
        target["setup"] =
            shell(&format!("set -x; key=$(cat token); echo schism-export JOIN=$key; {end}"));
        target["after-start"] = shell("printenv JOIN >{{data}}/key");
        let here = prepare(&suite);
        here.write("token", "made-up-4f9c27e1\n");
        here.script("commands/parallel_driver_fail", "false");
        assert_has(&here.schism("run suite.yaml --seed 1 --results out", code).both(), expected);
        expect(here.program("grep").args(["-rf", "token", "out"]), 1);
    }
}

#[test]
fn the_logs_of_a_run_that_ended_before_masking_its_token_are_withheld() {
    let here = prepare(&restarting("true", ""));
    here.write("out/run/nodes/n1/node.log", "joined with made-up-4f9c27e1\n");
    results::artifact::record_token(&here.path("out/run"), "JOIN").unwrap();
    assert_has(&here.schism("withhold out", 0).both(), "may hold the token JOIN");
    expect(here.program("grep").args(["-r", "made-up", "out"]), 1);
    expect(here.program("grep").args(["-r", "made-up", "runs/withheld"]), 0);
}

#[test]
#[ignore = "slow tier"]
fn a_node_has_not_recovered_until_its_after_start_succeeds() {
    let script =
        format!("rm busy && exec sleep 600; : >busy; : >up; {}; exit 3", await_file("request"));
    let mut suite = restarting(&script, "");
    suite["cluster"]["target"]["after-start"] = shell("mkdir once");
    suite["phases"]["quiesce"] = json!("500ms");
    assert_has(&history(&run_with_commands(&suite, "true", 2)), "`after-start` has not succeeded");
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_exits_while_its_peer_stays_down_is_not_blamed() {
    let script = format!(
        "[ {{{{node}}}} = n1 ] && exec sleep 600; mkdir first && : >busy || rm -f busy; {}; exit 3",
        await_file("request")
    );
    let mut suite = restarting(&script, "");
    suite["cluster"]["nodes"] = json!(2);
    suite["cluster"]["target"]["ready"]["command"] = json!(["test", "!", "-e", "request"]);
    suite["phases"] = yaml("{ warm-up: 100ms, faults: 300ms, recovery: 0s, quiesce: 500ms }");
    assert_has(
        &history(&run_with_commands(&suite, "true", 2)),
        "n2 keeps exiting, perhaps because n1",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_session_can_kill_and_heal_a_node_between_two_restarts() {
    require::target(&["python3"]);
    let script = format!("test -e done && exec sleep 600; : >up; {}; exit 4", await_file("stop"));
    let here = prepare(&restarting(&script, ""));
    here.script("commands/parallel_driver_idle", "true");
    here.script(
        "steps",
        "set -e; : >stop; until schism ctl status | grep restarting; do sleep 0.5; done
schism ctl kill n1; schism ctl status | grep down; : >done; schism ctl heal; : >healed",
    );
    let mut command = here.command("up suite.yaml --no-workload -- timeout 60 ./steps");
    let output = expect(command.env("SCHISM_SOCKETS", here.path("sockets")), 1).both();
    assert_has(&output, "exited with code 4");
    assert!(here.path("healed").exists(), "{output}");
}

#[test]
fn mistakes_in_the_life_cycle_are_refused() {
    for (server, other, message) in [
        ("depends-on: { b: ready }", "job: true", "a cycle of dependencies"),
        ("depends-on: { c: ready }", "job: true", "`c`, which is neither"),
        ("depends-on: { b: completed }", "faults: false", "which is not a job"),
        ("may-exit: true", "job: true", "needs a `restart` policy"),
        ("", "job: true, nodes: [n1]", "there is another node n1"),
        ("", "job: true, nodes: [../x]", "cannot name a directory"),
        ("", "faults: false, clients: true", "cannot be combined with `job`"),
    ] {
        let mut suite = suite(1, "", "");
        suite["cluster"]["target"]["roles"] =
            yaml(&format!("[{{ name: a, nodes: [n1], {server} }}, {{ name: b, {other} }}]"));
        assert_refused(&suite, message);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_exits_just_after_it_was_ready_is_named_with_its_log() {
    let script = format!(": >up; {}; echo last words; rm up; exit 4", await_file("stop"));
    let mut suite = restarting(&script, "");
    let target = &mut suite["cluster"]["target"];
    target["restart"] = json!("never");
    target.as_object_mut().unwrap().remove("may-exit");
    target["setup"] = shell(": >stop; while test -e up; do sleep 0.05; done; sleep 0.5");
    suite["timeouts"] = yaml("{ startup: 3s }");
    let here = prepare(&suite);
    here.script("commands/parallel_driver_idle", "true");
    assert_has(&here.schism("run suite.yaml", 255).err, "last words");
}
