//! Tests that histories and crash states with a secret are withheld, and stay as they are.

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
    here.schism("check results/test/seed-1", 1);
    assert_has(&here.schism("bundle results/test/seed-1 --out a", 0).err, "--include-secrets");
    expect(here.program("tar").args(["xf", "a"]), 0);
    assert_eq!(files_with_secret(&here, "test-1"), "");
    here.schism("bundle results/test/seed-1 --out b --include-secrets", 0);
    expect(here.program("tar").args(["xf", "b"]), 0);
    assert_eq!(here.read("test-1/recorded/history.jsonl"), history);
}
