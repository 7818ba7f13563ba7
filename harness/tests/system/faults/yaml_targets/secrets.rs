//! Tests that secrets stay out of results, and that histories with one are withheld as they are.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::json;

use super::{prepare, suite};
use crate::require;
use crate::workspace::{Workspace, assert_has, expect};

/// Fails every second operation with an error that quotes the secret.
const CLIENT: &str = r#"
import json, os, sys
for line in sys.stdin:
    request = json.loads(line)
    reply = {"type": request["type"] + "_ok", "value": None, "in_reply_to": request["msg_id"]}
    if request["msg_id"] % 2:
        reply.update(type="error", code=11, text="refused " + os.environ["TOKEN"])
    print(json.dumps(reply), flush=True)
"#;

#[track_caller]
fn with_secret(here: &Workspace, line: &str, code: i32) -> String {
    expect(here.command(line).env("TOKEN", "madeup\"<é_1"), code).both()
}

fn files_with_secret(here: &Workspace, path: &str) -> String {
    let output = here.program("grep").args(["-rl", "madeup", path]).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[test]
#[ignore = "slow tier"]
fn a_history_with_a_secret_is_uploaded_and_packed_only_on_request() {
    require::target(&["python3", "tar"]);
    let mut suite = suite(1, "echo BUG $TOKEN", "");
    suite["workloads"][0]["workload"] = json!({ "register": { "keys": 1 } });
    suite["cluster"]["target"]["fail-on-log"] = json!(["BUG made"]);
    let here = prepare(&suite);
    here.write("client.py", CLIENT);
    with_secret(&here, "run suite.yaml --seeds 1 --results results --include-secrets", 1);
    assert_eq!(files_with_secret(&here, "results"), "results/test/seed-1/history.jsonl\n");
    let history = here.read("results/test/seed-1/history.jsonl");

    // From here on, no command knows the secret.
    assert_has(&here.schism("withhold results", 0).err, "it holds the secret TOKEN");
    assert_eq!(files_with_secret(&here, "results"), "");
    let private = here.path("runs/withheld").join(&here.list("runs/withheld")[0]);
    assert_eq!(private.metadata().unwrap().permissions().mode() & 0o777, 0o700);
    here.schism("check results/test/seed-1", 1);
    assert_has(&here.schism("report results/test/seed-1", 254).err, "holds the secret TOKEN");
    assert_has(&here.schism("bundle results/test/seed-1 --out a", 0).err, "--include-secrets");
    expect(here.program("tar").args(["xf", "a"]), 0);
    assert_eq!(files_with_secret(&here, "test-1"), "");
    here.schism("bundle results/test/seed-1 --out b --include-secrets", 0);
    expect(here.program("tar").args(["xf", "b"]), 0);
    assert_eq!(here.read("test-1/recorded/history.jsonl"), history);
}

/// Returns a workspace whose run is invalid exactly if its server gets the secret, and only as `DB_PASSWORD`.
fn with_password(value: &str, variables: serde_json::Value) -> Workspace {
    require::target(&["python3", "tar"]);
    let mut suite = suite(1, "echo got $DB_PASSWORD ${password:-${SCHISM_SECRETS:-alone}}", "");
    suite["variables"] = variables;
    suite["cluster"]["target"]["environment"] = json!({ "DB_PASSWORD": value });
    suite["cluster"]["target"]["fail-on-log"] = json!(["got m.deup-1 alone"]);
    prepare(&suite)
}

#[track_caller]
fn assert_batch_hides_the_secret(here: &Workspace, options: &str) -> String {
    let output =
        here.schism(&format!("run suite.yaml --seeds 1 --results results {options}"), 1).both();
    here.schism("bundle results/test/seed-1 --out bug", 0);
    expect(here.program("tar").args(["xf", "bug"]), 0);
    assert_eq!(files_with_secret(here, "results") + &files_with_secret(here, "test-1"), "");
    assert!(!output.contains("madeup"), "{output}");
    output
}

#[test]
#[ignore = "slow tier"]
fn a_secret_of_a_suite_is_in_no_result_and_a_replay_takes_it_from_that_file() {
    let here = with_password("madeup-1", json!({}));
    assert_batch_hides_the_secret(&here, "");
    here.schism("replay results/test/seed-1", 1);
    assert_eq!(files_with_secret(&here, "runs"), "");
    std::fs::remove_file(here.path("suite.yaml")).unwrap();
    assert_has(
        &here.schism("replay results/test/seed-1", 254).err,
        "DB_PASSWORD (from suite.yaml)",
    );
    expect(here.command("replay results/test/seed-1").env("DB_PASSWORD", "madeup-1"), 1);
}

#[test]
#[ignore = "slow tier"]
fn a_secret_of_the_command_line_is_in_no_result_and_is_repeated_as_a_reference() {
    for (variable, name) in [("password", "password"), ("word", "DB_PASSWORD")] {
        let here = with_password(&format!("{{{{{variable}}}}}"), json!({ variable: "none" }));
        let output = assert_batch_hides_the_secret(&here, &format!("--set {variable}=madeup-1"));
        let option = format!("{variable}=${{secret.{name}}}");
        assert_has(&output, &option);
        let repeat = format!("run suite.yaml --seed 1 --set {option}");
        for line in [&*repeat, "replay results/test/seed-1"] {
            assert_has(&here.schism(line, 254).err, &format!("not set: {name};"));
        }
        here.write(".env", &format!("{name}=madeup-1"));
        here.schism(&repeat, 1);
    }
}

#[test]
fn the_logs_of_a_killed_run_are_withheld_if_its_secret_is_no_longer_known() {
    let here = Workspace::empty();
    here.write("results/test/seed-1/plan.yaml", "password: ${secret.made_up_password}\n");
    here.write("results/test/seed-1/nodes/n1/node.log", "login madeup-1\n");
    assert_has(&here.schism("withhold results", 0).err, "made_up_password");
    assert_eq!(files_with_secret(&here, "results"), "");
}
