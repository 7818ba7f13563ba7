//! Tests patterns in logs that are coloured or huge, and the messages of clients.

use nix::sys::resource::{UsageWho, getrusage};
use serde_json::json;

use super::{history, prepare, run, shell, suite};
use crate::require;
use crate::workspace::{assert_has, expect};

#[test]
#[ignore = "slow tier"]
fn a_log_flood_takes_little_memory_and_hides_no_match() {
    let script = r#"flood() { yes "$(printf '%200s' retrying)" | head -n 600000; }
        flood; flood >$ANTITHESIS_SDK_LOCAL_OUTPUT
        echo '{"assert_type":"always","condition":false,"message":"sorted"}' >>$ANTITHESIS_SDK_LOCAL_OUTPUT
        printf '\033[1melected\033[0m\n\033[31mERROR\033[0m one\nERROR two\n'
        head -c 120M /dev/zero; echo ' bad checksum'"#;
    let mut suite = suite(1, script, "");
    suite["cluster"]["target"]["fail-on-log"] = json!(["^ERROR ", "bad checksum"]);
    suite["cluster"]["target"]["marks"] = json!({ "elected": { "log": "^elected$" } });
    suite["timeouts"] = json!({ "startup": "120s" });
    let here = run(&suite, 1);
    let megabytes = getrusage(UsageWho::RUSAGE_CHILDREN).unwrap().max_rss() >> 10;
    assert!(megabytes < 100, "{megabytes} MB");
    for part in
        ["ERROR one", "ERROR two", "line 600004 of", "such as line 600004", "sorted", "\"hits\":1"]
    {
        assert_has(&history(&here), part);
    }
}

#[test]
#[ignore = "slow tier"]
fn the_last_messages_of_a_client_are_shown_as_text_without_secrets() {
    require::target(&["python3"]);
    let mut suite = suite(1, "", "");
    suite["workloads"][0]["workload"] = json!({ "register": {} });
    suite["cluster"]["target"]["client"]["command"] =
        shell(r"printf '\033[1m::error::%s' $TOKEN >&2");
    let printed = expect(prepare(&suite).command("run suite.yaml").env("TOKEN", "made-up-1"), 255);
    assert_has(&printed.err, "\n\\::error::*********\n");
}
