//! Tests the watches of etcd's robustness reports, by damaging a correct one in each possible way.

use checker::{CheckSettings, History, Options, Property};
use serde_json::{Value, json};

use super::cases::outcome;

fn put(key: &str, value: &str, lease: i64) -> Value {
    json!({"Type": "put-operation", "Put": {"Key": key, "Value": {"Value": value}, "LeaseID": lease}})
}

/// Revision 2 writes `a` and `b`, 3 is an unanswered write of `c`, 4 overwrites `a` with the same
/// value, 5 deletes `a`, and 6 deletes `b` with its lease.
fn operations() -> String {
    let txn = |steps: Value| json!({"Type": "txn", "Txn": {"OperationsOnSuccess": steps}});
    let delete = txn(json!([{"Type": "delete-operation", "Delete": {"Key": "a"}}]));
    let requests = [
        (txn(json!([put("a", "x", 0), put("b", "7", 9)])), json!({"Revision": 2})),
        (txn(json!([put("c", "y", 0)])), json!({"Error": "timeout"})),
        (txn(json!([put("a", "x", 0)])), json!({"Revision": 4})),
        (delete.clone(), json!({"Revision": 5, "Txn": {"Results": [{"Deleted": 1}]}})),
        (delete, json!({"Revision": 5, "Txn": {"Results": [{}]}})),
        (json!({"Type": "leaseRevoke", "LeaseRevoke": {"LeaseID": 9}}), json!({"Revision": 6})),
    ];
    let operation = |(time, (input, output))| {
        json!({"Input": input, "Output": output, "Call": 10 * time, "Return": 10 * time + 5})
            .to_string()
    };
    (1..).zip(requests).map(operation).collect()
}

fn watch() -> Value {
    let create = |key, value, revision| json!({"Type": "put-operation", "Key": key, "Value": {"Value": value}, "Revision": revision, "IsCreate": true});
    let previous = json!({"Value": {"Value": "x"}, "ModRevision": 4, "Version": 2});
    json!({"Request": {"Key": "", "WithPrefix": true, "Revision": 1}, "Responses": [
        {"Events": [create("a", "x", 2), create("b", "7", 2)], "Time": 100},
        {"Events": [create("c", "y", 3)], "Time": 100},
        {"Events": [{"Type": "put-operation", "Key": "a", "Value": {"Value": "x"}, "Revision": 4}]},
        {"Events": [{"Type": "delete-operation", "Key": "a", "Revision": 5, "PrevValue": previous}]},
        {"Events": [{"Type": "delete-operation", "Key": "b", "Revision": 6}]},
        {"IsProgressNotify": true, "Revision": 6},
        {"Error": "compacted", "Revision": 9},
    ]})
}

fn check(watches: &str) -> String {
    let text = operations() + watches;
    let Ok(history) = History::read(text.as_bytes(), &Options::default()) else {
        return "refused".into();
    };
    let terms = CheckSettings { is_initial_unknown: true, ..CheckSettings::default() };
    let mut findings = checker::check_all(&history, &checker::for_history(&history, &terms));
    // The model finds some of the same violations.
    if findings.last().is_some_and(|watch| !watch.anomalies.is_empty()) {
        findings.retain(|finding| finding.checker != "etcd-model");
    }
    assert_eq!(findings.last(), Some(&Property::Watch.checker(&terms).check(&history)));
    outcome(&findings)
}

#[test]
fn each_guarantee_of_a_watch_is_checked() {
    let event =
        |response: usize, index: usize| watch()["Responses"][response]["Events"][index].clone();
    let split = json!([{"Events": [event(0, 0)]}, {"Events": [event(0, 1)]}]);
    let without_revocation = json!({"Request": {"Key": "b", "Revision": 3}, "Responses": [
        {"IsProgressNotify": true, "Revision": 6},
    ]});
    let from = |revision| json!({"Request": {"Key": "a", "Revision": revision}, "Responses": [{"Events": [event(2, 0)]}]});
    for (expected, path, value) in [
        ("valid", "", watch()),
        ("valid", "", from(0)),
        ("valid", "", from(3)),
        ("missed event", "", from(2)),
        ("event before the start", "", from(5)),
        ("event of another key", "/Request/Key", json!("a")),
        ("missed event", "/Responses/0/Events", json!([event(0, 0)])),
        ("missed event", "/Responses/1/Events", Value::Null),
        ("early progress notification", "", without_revocation),
        ("nonmonotonic watch", "/Responses/1/Events", json!([event(1, 0), event(1, 0)])),
        ("nonmonotonic watch", "/Responses/5/Revision", json!(5)),
        ("early progress notification", "/Responses/5/Revision", json!(7)),
        ("read from the future", "/Responses/1/Time", json!(15)),
        ("split revision", "/Responses", split),
        ("read of a value never written", "/Responses/1/Events/0/Value/Value", json!("z")),
        ("wrong create flag", "/Responses/1/Events/0/IsCreate", json!(false)),
        ("wrong previous value", "/Responses/3/Events/0/PrevValue/Value/Value", json!("y")),
        ("wrong previous value", "/Responses/3/Events/0/PrevValue/ModRevision", json!(2)),
        ("wrong previous value", "/Responses/3/Events/0/PrevValue/Version", json!(1)),
        ("unknown", "/Responses", Value::Null),
        ("refused", "/Responses/1/Events/0/Type", json!("expire-operation")),
        ("refused", "/Request", json!({"Key": "a", "WithFilterPut": true})),
    ] {
        let mut watch = watch();
        *watch.pointer_mut(path).unwrap() = value;
        assert_eq!(check(&watch.to_string()), expected, "{path} in {watch}");
    }
}

#[test]
fn a_truncated_watch_is_refused() {
    let whole = watch().to_string();
    assert_eq!(check(&(whole[..whole.len() / 2].to_owned() + &whole)), "refused");
}

#[test]
fn requests_agree_with_the_revisions_of_events() {
    let puts = json!({"Type": "txn", "Txn": {"OperationsOnSuccess": [put("d", "1", 0), put("e", "1", 0)]}});
    let get = json!({"Type": "range", "Range": {"Start": "c"}});
    let found = |modified, latest| json!({"Range": {"KVs": [{"Key": "c", "Value": {"Value": "y"}, "ModRevision": modified}]}, "Revision": latest});
    let half = json!({"Request": {"WithPrefix": true, "Revision": 7}, "Responses": [
        {"Events": [{"Type": "put-operation", "Key": "d", "Value": {"Value": "1"}, "Revision": 7}]},
    ]});
    let idle = json!({"Request": {"Key": "z"}});
    for (expected, input, output, watch) in [
        ("valid", &get, found(3, 6), watch()),
        ("missed event", &get, found(4, 6), watch()),
        ("wrong historical read", &get, found(3, 4), watch()),
        ("missed event", &puts, json!({"Error": "timeout"}), half),
        ("conflicting revisions, conflicting revisions", &puts, json!({"Revision": 6}), idle),
    ] {
        let request = json!({"Input": input, "Output": output, "Call": 61, "Return": 70});
        assert_eq!(check(&format!("{request}{watch}")), expected, "{request}");
    }
}
