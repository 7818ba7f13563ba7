//! Small reports with the names of their anomalies, and inputs that the simulator does not produce.

use serde_json::{Value, json};

use super::{check_model, line};
use crate::objects::cases::outcome;

/// Parses `REQUEST ARGUMENT… > RESPONSE [KEY@MOD_REVISION…]`. The response is a header revision, `?`
/// for a timeout, or an error. Every put writes `x`.
fn request(text: &str, time: u64) -> String {
    let (request, response) = text.split_once('>').unwrap();
    let number = |word: &str| word.parse::<i64>().unwrap();
    let pair = |word: &str| {
        let (key, revision) = word.split_once('@')?;
        Some(json!({"Key": key, "Value": {"Value": "x"}, "ModRevision": number(revision)}))
    };
    let pairs: Vec<_> = response.split_whitespace().filter_map(pair).collect();
    let put = |key: &str, guards: Value| {
        let step = json!({"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": "x"}, "LeaseID": 1}});
        json!({"Type": "txn", "Txn": {"Conditions": guards, "OperationsOnSuccess": [step]}})
    };
    let input = match request.split_whitespace().collect::<Vec<_>>()[..] {
        ["put", key] => put(key, Value::Null),
        ["put", key, "if", revision] => {
            put(key, json!([{"Key": key, "ExpectedRevision": number(revision)}]))
        }
        ["list", at] => {
            json!({"Type": "range", "Range": {"Start": "a", "End": "\0", "Revision": number(at)}})
        }
        ["compact", at] => json!({"Type": "compact", "Compact": {"Revision": number(at)}}),
        ["revoke"] => json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 1}}),
        _ => panic!("unknown request: {text}"),
    };
    let found = input.get("Range").map(|_| json!({"KVs": pairs, "Count": pairs.len()}));
    let output = match response.split_whitespace().next().unwrap() {
        "?" => json!({"Error": "timeout"}),
        error @ ("compacted" | "future") => json!({"ClientError": format!("{error} revision")}),
        revision => json!({"Range": found, "Revision": number(revision)}),
    };
    line(&input.to_string(), &output.to_string(), time, time + 500_000)
}

fn report(requests: &str) -> String {
    requests.split(';').zip(1..).map(|(text, ms)| request(text, ms * 1_000_000)).collect()
}

fn assert_cases(prefix: &str, cases: &str) {
    for (expected, requests) in cases.lines().map(|it| it.split_once('=').unwrap()) {
        let findings = [check_model(&report(&format!("{prefix}{requests}")))];
        assert_eq!(outcome(&findings), expected.trim(), "{requests}\n{findings:#?}");
    }
}

#[test]
fn each_anomaly_has_its_name() {
    assert_cases(
        "put a > 2; put b > 3;",
        "valid = put a if 2 > 4; list 0 > 4 a@4 b@3; list 2 > 4 a@2
        wrong guard result = put a if 2 > 4; put a if 2 > 5
        wrong list = list 0 > 3 b@3
        wrong list = list 0 > 3 b@3 a@2
        wrong historical read = list 2 > 3 a@2 b@3
        nonmonotonic revision = list 0 > 2 a@2
        nonmonotonic revision = put c > 3
        unexplained revision = put c > 5; put d > ?
        unexplained revision = put c > ?; put d > ?; put e > 9223372036854775807
        unexplained revision = put a if 1 > ?; list 0 > 4 a@4 b@3
        wrong list = put c > ?; put d > ?; list 0 > 4 a@2 b@3
        valid = put c > ?; put d > ?; put c > 5; list 0 > 5 a@2 b@3 c@5
        valid = revoke > ?; list 0 > 4
        revoked lease = revoke > 3
        revoked lease = revoke > 4; put a > 5
        valid = compact 2 > -1; list 2 > 3 a@2; list 1 > compacted; compact 2 > compacted
        valid = compact 3 > ?; list 2 > 3 a@2; list 2 > compacted; compact 4 > future
        wrong compaction = compact 3 > -1; list 2 > 3 a@2
        wrong compaction = compact 2 > compacted; compact 3 > -1
        unexplained revision = compact 4 > -1
        wrong future revision = list 3 > future
        wrong future revision = list 4 > 3 a@2 b@3
        unknown = list 0 > 0
        unknown = put a if 2 > 0",
    );
}

#[test]
fn a_used_store_is_not_accused_of_its_earlier_keys() {
    assert_cases(
        "put a > 50;",
        "valid = list 0 > 50 a@50
        wrong list = list 0 > 50
        unknown = list 0 > 50 a@50 b@7",
    );
}

#[test]
fn results_are_checked_when_the_search_gives_up() {
    let keys = || "abcdefghij".chars();
    let lost: Vec<_> = keys().map(|key| format!("put {key} > ?")).collect();
    let prefix = format!("put z > 2; {}; put z > 13;", lost.join(";"));
    // All ten puts took effect, which only a search of their orders shows.
    assert_cases(&prefix, "unknown = list 0 > 13 z@13\n wrong list = list 0 > 13 z@2");
}

#[test]
fn an_unknown_field_is_unknown_if_it_is_set() {
    let report = report("put a if 0 > 2; list 0 > 2 a@2");
    for field in ["ExpectedRevision", "LeaseID", "Start", "Count", "ModRevision"] {
        for (value, expected) in [(0, "valid"), (1, "unknown")] {
            let report = report.replace(field, &format!("Other\":{value},\"{field}"));
            assert_eq!(outcome(&[check_model(&report)]), expected, "{report}");
        }
    }
}

#[test]
fn a_counterexample_has_both_requests() {
    let finding = check_model(&report("put a > 2; put a if 2 > 3; put a if 2 > 4"));
    insta::assert_snapshot!(finding.anomalies[0].because, @r#"Let O1 = process 0 runs if mod("a") = 2 then put "a" "x", revision 3 (2.000–2.500 ms) and O2 = process 0 runs if mod("a") = 2 then put "a" "x", revision 4 (3.000–3.500 ms). Then at revision 3 "a" had "x" (mod revision 3, version 2), as O1 shows. However O2 found its guard true: a contradiction."#);
}

#[test]
fn a_report_without_an_acknowledged_delete_is_valid() {
    let history = super::parse(&report("put a > 2; revoke > 3; list 0 > 3"));
    let checkers = checker::for_history(&history, &checker::CheckSettings::default());
    assert_eq!(outcome(&checker::check_all(&history, &checkers)), "valid");
}
