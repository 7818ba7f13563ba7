//! Tests `schism check` with histories of other tools: single files, and the directories that other
//! harnesses leave.

use crate::workspace::{Workspace, assert_has};

/// Creates a directory with these files.
fn files(files: &[(&str, &str)]) -> Workspace {
    let workspace = Workspace::empty();
    for (name, text) in files {
        workspace.write(name, text);
    }
    workspace
}

const FRESH: &str =
    "3\t:invoke\t:write\t5\n3\t:ok\t:write\t5\n4\t:invoke\t:read\tnil\n4\t:ok\t:read\t5\n";

const STALE: &str = "\
3\t:invoke\t:write\t5
3\t:ok\t:write\t5
a word in between
3\t:invoke\t:write\t6
3\t:ok\t:write\t6
4\t:invoke\t:read\tnil
4\t:ok\t:read\t5
";

const OF_JEPSEN: &str = "\
{:type :invoke, :f :write, :value 8, :process 1, :time 2000, :index 0}
{:type :ok, :f :write, :value 8, :process 1, :time 3000, :index 1}
{:type :invoke, :f :read, :value nil, :process 2, :time 4000, :index 2}
{:type :ok, :f :read, :value 8, :process 2, :time 5000, :index 3}
";

#[test]
fn a_file_that_cannot_be_read_costs_only_its_own_verdict() {
    let workspace = files(&[
        ("a.txt", FRESH),
        ("b.txt", "9\t:ok\t:read\t1\n"),
        ("c.txt", STALE),
        ("d.txt", "nothing to see\n"),
    ]);
    let printed = workspace.schism("check a.txt b.txt c.txt missing.txt d.txt", 254);
    assert!(
        printed.out.contains("a.txt\nValid") && printed.out.contains("c.txt\nInvalid"),
        "{}",
        printed.out
    );
    for why in
        ["b.txt as a history: line 1: process 9", "failed to open missing.txt", "nothing to see"]
    {
        assert_has(&printed.err, why);
    }

    let printed = workspace.schism("check --json a.txt b.txt c.txt", 254);
    let all: serde_json::Value = serde_json::from_str(&printed.out).expect("one document");
    let verdicts = [0, 1, 2].map(|at| all[at]["verdict"].as_str().expect("a verdict"));
    assert_eq!(verdicts, ["valid", "unknown", "invalid"]);
    let error = all[1]["error"].as_str().expect("an error");
    assert!(error.contains("process 9 completes an operation it never invoked"), "{error}");
    assert!(all[0].get("error").is_none() && all[0].get("warnings").is_none(), "{}", printed.out);
}

#[test]
fn a_truncated_history_is_unknown_unless_that_is_waived() {
    let cut = format!("{OF_JEPSEN}{}", &OF_JEPSEN[..30]);
    let workspace = files(&[("cut.edn", &cut), ("only.edn", &OF_JEPSEN[..30])]);
    workspace.schism("check cut.edn --waive incomplete-history=killed", 0);
    let printed = workspace.schism("check --json cut.edn", 2);
    let warning = "line 5 is truncated and was ignored";
    assert_eq!(printed.err, format!("warning: cut.edn: {warning}\n"));
    let all: serde_json::Value = serde_json::from_str(&printed.out).expect("one document");
    assert_eq!(all[0]["warnings"], serde_json::json!([warning]));
    let printed = workspace.schism("check only.edn", 254);
    assert_has(&printed.err, "line 1: the file is truncated here");
}

#[test]
fn the_directory_of_a_jepsen_run_is_judged_by_its_history() {
    let workspace = files(&[
        ("store/etcd/20261102T101500.000Z/history.edn", OF_JEPSEN),
        ("store/etcd/20261102T101500.000Z/results.edn", "{:valid? true}\n"),
        ("store/etcd/20261102T101500.000Z/test.jepsen", "JEPSEN\0\0"),
        ("store/etcd/20261102T093000.000Z/test.jepsen", "JEPSEN\0\0"),
        ("old/history.txt", STALE),
    ]);
    let etcd = workspace.path("store/etcd");
    std::os::unix::fs::symlink("20261102T101500.000Z", etcd.join("latest")).expect("a link");
    for path in ["store/etcd/20261102T101500.000Z", "store/etcd/latest", "store/etcd"] {
        workspace.schism(&format!("check {path}"), 0);
    }
    workspace.schism("check old", 1);
    let printed = workspace.schism("check store/etcd/20261102T093000.000Z", 254);
    assert_has(&printed.err, "only as test.jepsen");
    assert_has(&printed.err, "write-history!");
}

/// Returns an operation in the format in which etcd's tests write Porcupine histories.
fn operation(client: u32, input: &str, output: &str, call: u64) -> String {
    let end = call + 50;
    format!(
        "{{\n  \"ClientId\": {client},\n  \"Input\": {input},\n  \"Call\": {call},\n  \"Output\": {output},\n  \"Return\": {end}\n}}\n"
    )
}

#[test]
fn the_clients_of_an_etcd_report_are_judged_together() {
    let put = r#"{"Type":"txn","Txn":{"Conditions":null,"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"4"}}}]}}"#;
    let done = r#"{"Txn":{"Failure":false,"Results":[{}]},"Revision":2}"#;
    let get = r#"{"Type":"range","Range":{"Start":"a","End":"","Limit":0,"Revision":0}}"#;
    let four = r#"{"Range":{"KVs":[{"Key":"a","Value":{"Value":"4"}}],"Count":1},"Revision":2}"#;
    let none = r#"{"Range":{"KVs":[],"Count":0},"Revision":2}"#;
    let (wrote, read) = (operation(1, put, done, 100), operation(2, get, four, 200));
    let watch = r#"{"Request":{"Key":"a","Revision":1},"Responses":[{"IsProgressNotify":true,"Revision":2}]}"#;
    let workspace = files(&[
        ("missed/client-1/watch.json", watch),
        ("missed/client-2/operations.json", &wrote),
        ("damaged/client-1/operations.json", &wrote),
        ("damaged/client-1/watch.json", &format!("{watch}\n")),
        ("damaged/client-2/watch.json", &format!("{watch}\n{}", watch.replace("true", "7"))),
        ("miscounted/client-1/operations.json", &wrote),
        ("miscounted/client-2/operations.json", &read.replace(r#""Count":1"#, r#""Count":2"#)),
        ("fine/client-1/watch.json.gz", ""),
        ("fine/client-1/operations.json", &wrote),
        ("fine/client-2/operations.json", &read),
        ("packed/client-1/operations.json.gz", ""),
        ("packed/client-2/operations.json", &read),
        ("lost/client-1/operations.json", &wrote),
        ("lost/client-2/operations.json", &operation(2, get, none, 200)),
    ]);
    for (incomplete, code) in [("fine", 2), ("missed/client-2/operations.json", 0)] {
        let result = workspace.schism(&format!("check {incomplete}"), code);
        assert_has(&result.err, "watch.json");
    }
    workspace.schism("check fine --waive incomplete-history=unused", 0);
    assert_has(&workspace.schism("check packed", 254).err, "unpack it first");
    workspace.schism("check missed", 1);
    workspace.schism("check lost", 1);
    workspace.schism("check miscounted -p linearizability", 1);
    let refused = workspace.schism("check damaged", 254).err;
    assert_has(&refused, "client-2/watch.json");
    assert_has(&refused, "line 2,");
    let printed = workspace.schism("check fine/client-2/operations.json", 254);
    assert!(printed.err.contains("only one client") && printed.err.contains("fine"));
}

#[test]
fn records_that_no_poll_reached_are_accepted_only_on_request() {
    let log = "0 :invoke :send 1\n0 :ok :send 0\n0 :invoke :poll 0\n0 :ok :poll [[0 1]]\n\
               0 :invoke :send 2\n0 :ok :send 1\n";
    let workspace = files(&[("log.txt", log)]);
    workspace.schism("check log.txt", 2);
    workspace.schism("check log.txt --waive unpolled-records=unconsumed", 0);
    assert_has(&workspace.schism("check log.txt --allow-unpolled", 254).err, "CHANGELOG.md");
}

#[test]
fn without_times_events_are_told_by_their_lines() {
    let workspace = files(&[("stale.txt", STALE)]);
    let printed = workspace.schism("check stale.txt --pictures drawn", 1).out;
    let printed = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(printed.contains("at line 2, before W2 began at line 4"), "{printed}");
    assert!(printed.contains("began, line ended, line") && !printed.contains(" ms"), "{printed}");
    let drawn = std::fs::read_dir(workspace.path("drawn")).expect("pictures").flatten();
    let picture = drawn.map(|file| std::fs::read_to_string(file.path()).expect("a picture"));
    assert!(picture.last().expect("a picture").contains(">line 1<"));
}

/// Two registers, the second with a stale read. If they were read as one key, both would be
/// invalid.
const TWO_KEYS: &str = r#"{"time":10,"process":0,"type":"invoke","f":"write","key":"a:1","value":1}
{"time":20,"process":0,"type":"ok","f":"write","key":"a:1"}
{"time":30,"process":0,"type":"invoke","f":"write","key":"a/1","value":2}
{"time":40,"process":0,"type":"ok","f":"write","key":"a/1"}
{"time":50,"process":0,"type":"invoke","f":"delete","key":"a/1"}
{"time":60,"process":0,"type":"ok","f":"delete","key":"a/1"}
{"time":70,"process":1,"type":"invoke","f":"read","key":"a:1"}
{"time":80,"process":1,"type":"ok","f":"read","key":"a:1","value":1}
{"time":90,"process":1,"type":"invoke","f":"read","key":"a/1"}
{"time":95,"process":1,"type":"ok","f":"read","key":"a/1","value":2}
"#;

#[test]
fn an_export_has_one_key_a_file_and_the_same_verdicts() {
    let one: String =
        TWO_KEYS.lines().filter(|line| line.contains("a:1")).collect::<Vec<_>>().join("\n");
    let workspace = files(&[("two.jsonl", TWO_KEYS), ("one.jsonl", &one), ("taken", "")]);
    workspace.schism("check two.jsonl --export keys", 1);
    workspace.schism("check keys/a-1.edn", 1);
    workspace.schism("check keys/a-1-2.edn", 0);
    workspace.schism("check one.jsonl --export one.edn", 0);
    let text = workspace.read("one.edn");
    assert!(text.lines().count() == 4 && text.starts_with("{:index 0, "), "{text}");
    let printed = workspace.schism("check two.jsonl --export taken", 254);
    assert_has(&printed.err, "name a directory");
}

const WRITE_SKEW: &str = "\
{:type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]], :process 1}
{:type :invoke, :f :txn, :value [[:r :y nil] [:append :x 1]], :process 2}
{:type :ok, :f :txn, :value [[:r :x []] [:append :y 1]], :process 1}
{:type :ok, :f :txn, :value [[:r :y []] [:append :x 1]], :process 2}
";

#[test]
fn transactions_are_judged_drawn_and_certified_for_the_level_asked() {
    let workspace = files(&[("h.edn", WRITE_SKEW)]);
    for (options, code, proved) in [
        ("--pictures drawn", 1, "invalid (strict-serializable)"),
        ("-p snapshot-isolation", 0, "valid (snapshot-isolation)"),
    ] {
        let judged = workspace.schism(&format!("check h.edn --certificate h.cert {options}"), code);
        assert_has(&judged.out, "G2-item (write skew)");
        let verified = workspace.schism("check h.edn --verify h.cert", code);
        assert_has(&verified.out, proved);
    }
    assert_eq!(std::fs::read_dir(workspace.path("drawn")).expect("a directory").count(), 1);
}

#[test]
fn a_history_of_plume_is_checked_against_the_models_of_elle() {
    let workspace = files(&[("h.txt", "w(1,1,0,0)\nw(2,1,0,1)\nr(2,1,1,2)\nr(1,0,1,2)\n")]);
    for (options, code, text) in [
        ("", 1, "strong-session-serializable"),
        ("-p read-atomic --format plume", 0, "monotonic atomic view"),
        ("-p PL-3", 0, "serializable"),
        ("-p causal --certificate h.cert", 1, "G-single-process"),
        ("--verify h.cert", 1, "invalid (strong-session-causal)"),
        ("-p update-atomic", 254, "the nearest level is read-atomic"),
    ] {
        let answer = workspace.schism(&format!("check h.txt {options}"), code);
        let output = answer.out + &answer.err;
        assert!(output.contains(text), "{options}: {output}");
    }
}
