//! Tests `schism check` with histories of other tools: single files, and the directories that other
//! harnesses leave.

use std::path::Path;
use std::process::Command;

/// The result of the command: exit code, standard output and standard error.
struct Answer {
    code: Option<i32>,
    told: String,
    errors: String,
}

fn check(directory: &Path, arguments: &str) -> Answer {
    let output = Command::new(env!("CARGO_BIN_EXE_schism"))
        .arg("check")
        .args(arguments.split_whitespace())
        .current_dir(directory)
        .output()
        .expect("the binary can be started");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
    Answer { code: output.status.code(), told: text(output.stdout), errors: text(output.stderr) }
}

/// Creates a directory with these files.
fn files(files: &[(&str, &str)]) -> tempfile::TempDir {
    let scratch = tempfile::tempdir().expect("a scratch directory");
    for (name, text) in files {
        let path = scratch.path().join(name);
        std::fs::create_dir_all(path.parent().expect("a directory")).expect("a directory");
        std::fs::write(path, text).expect("a file");
    }
    scratch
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
    let scratch = files(&[
        ("a.txt", FRESH),
        ("b.txt", "9\t:ok\t:read\t1\n"),
        ("c.txt", STALE),
        ("d.txt", "nothing to see\n"),
    ]);
    let told = check(scratch.path(), "a.txt b.txt c.txt missing.txt d.txt");
    assert_eq!(told.code, Some(254), "{}", told.errors);
    assert!(
        told.told.contains("a.txt\nValid") && told.told.contains("c.txt\nInvalid"),
        "{}",
        told.told
    );
    for why in
        ["b.txt as a history: line 1: process 9", "failed to open missing.txt", "nothing to see"]
    {
        assert!(told.errors.contains(why), "{}", told.errors);
    }

    let told = check(scratch.path(), "--json a.txt b.txt c.txt");
    let all: serde_json::Value = serde_json::from_str(&told.told).expect("one document");
    let verdicts = [0, 1, 2].map(|at| all[at]["verdict"].as_str().expect("a verdict"));
    assert_eq!((told.code, verdicts), (Some(254), ["valid", "unknown", "invalid"]));
    let error = all[1]["error"].as_str().expect("an error");
    assert!(error.contains("process 9 completes an operation it never invoked"), "{error}");
    assert!(all[0].get("error").is_none() && all[0].get("warnings").is_none(), "{}", told.told);
}

#[test]
fn a_history_cut_short_is_judged_up_to_there_with_a_warning() {
    let cut = format!("{OF_JEPSEN}{}", &OF_JEPSEN[..30]);
    let scratch = files(&[("cut.edn", &cut), ("only.edn", &OF_JEPSEN[..30])]);
    let told = check(scratch.path(), "--json cut.edn");
    let warning = "line 5 is truncated and was ignored";
    assert_eq!((told.code, told.errors), (Some(0), format!("warning: cut.edn: {warning}\n")));
    let all: serde_json::Value = serde_json::from_str(&told.told).expect("one document");
    assert_eq!(all[0]["warnings"], serde_json::json!([warning]));
    let told = check(scratch.path(), "only.edn");
    assert_eq!(told.code, Some(254));
    assert!(told.errors.contains("line 1: the file is truncated here"), "{}", told.errors);
}

#[test]
fn the_directory_of_a_jepsen_run_is_judged_by_its_history() {
    let scratch = files(&[
        ("store/etcd/20261102T101500.000Z/history.edn", OF_JEPSEN),
        ("store/etcd/20261102T101500.000Z/results.edn", "{:valid? true}\n"),
        ("store/etcd/20261102T101500.000Z/test.jepsen", "JEPSEN\0\0"),
        ("store/etcd/20261102T093000.000Z/test.jepsen", "JEPSEN\0\0"),
        ("old/history.txt", STALE),
    ]);
    let etcd = scratch.path().join("store/etcd");
    std::os::unix::fs::symlink("20261102T101500.000Z", etcd.join("latest")).expect("a link");
    for path in ["store/etcd/20261102T101500.000Z", "store/etcd/latest", "store/etcd"] {
        let told = check(scratch.path(), path);
        assert_eq!(told.code, Some(0), "{path}: {}", told.errors);
    }
    assert_eq!(check(scratch.path(), "old").code, Some(1));
    let told = check(scratch.path(), "store/etcd/20261102T093000.000Z");
    assert_eq!(told.code, Some(254));
    assert!(told.errors.contains("only as test.jepsen"), "{}", told.errors);
    assert!(told.errors.contains("write-history!"), "{}", told.errors);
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
    let scratch = files(&[
        ("missed/client-1/watch.json", watch),
        ("missed/client-2/operations.json", &wrote),
        ("fine/client-1/watch.json.gz", ""),
        ("fine/client-1/operations.json", &wrote),
        ("fine/client-2/operations.json", &read),
        ("lost/client-1/operations.json", &wrote),
        ("lost/client-2/operations.json", &operation(2, get, none, 200)),
    ]);
    for incomplete in ["fine", "missed/client-2/operations.json"] {
        let result = check(scratch.path(), incomplete);
        assert_eq!(result.code, Some(0));
        assert!(result.errors.contains("watch.json"), "{}", result.errors);
    }
    assert_eq!(check(scratch.path(), "missed").code, Some(1));
    assert_eq!(check(scratch.path(), "lost").code, Some(1));
    let told = check(scratch.path(), "fine/client-2/operations.json");
    assert_eq!(told.code, Some(254));
    assert!(told.errors.contains("only one client") && told.errors.contains("fine"));
}

#[test]
fn records_that_no_poll_reached_are_accepted_only_on_request() {
    let log = "0 :invoke :send 1\n0 :ok :send 0\n0 :invoke :poll 0\n0 :ok :poll [[0 1]]\n\
               0 :invoke :send 2\n0 :ok :send 1\n";
    let scratch = files(&[("log.txt", log)]);
    let codes = ["log.txt", "log.txt --allow-unpolled", "log.txt --allow-unpolled -p fifo"]
        .map(|arguments| check(scratch.path(), arguments).code);
    assert_eq!(codes, [Some(2), Some(0), Some(254)]);
}

#[test]
fn without_times_events_are_told_by_their_lines() {
    let scratch = files(&[("stale.txt", STALE)]);
    let told = check(scratch.path(), "stale.txt --pictures drawn").told;
    let told = told.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(told.contains("at line 2, before W2 began at line 4"), "{told}");
    assert!(told.contains("began, line ended, line") && !told.contains(" ms"), "{told}");
    let drawn = std::fs::read_dir(scratch.path().join("drawn")).expect("pictures").flatten();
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
    let scratch = files(&[("two.jsonl", TWO_KEYS), ("one.jsonl", &one), ("taken", "")]);
    assert_eq!(check(scratch.path(), "two.jsonl --export keys").code, Some(1));
    let names = ["keys/a-1.edn", "keys/a-1-2.edn"];
    let codes = names.map(|name| check(scratch.path(), name).code);
    assert_eq!(codes, [Some(1), Some(0)]);
    assert_eq!(check(scratch.path(), "one.jsonl --export one.edn").code, Some(0));
    let text = std::fs::read_to_string(scratch.path().join("one.edn")).expect("an export");
    assert!(text.lines().count() == 4 && text.starts_with("{:index 0, "), "{text}");
    let told = check(scratch.path(), "two.jsonl --export taken");
    assert_eq!(told.code, Some(254));
    assert!(told.errors.contains("name a directory"), "{}", told.errors);
}

const WRITE_SKEW: &str = "\
{:type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]], :process 1}
{:type :invoke, :f :txn, :value [[:r :y nil] [:append :x 1]], :process 2}
{:type :ok, :f :txn, :value [[:r :x []] [:append :y 1]], :process 1}
{:type :ok, :f :txn, :value [[:r :y []] [:append :x 1]], :process 2}
";

#[test]
fn transactions_are_judged_drawn_and_certified_for_the_level_asked() {
    let scratch = files(&[("h.edn", WRITE_SKEW)]);
    for (options, code, proved) in [
        ("--pictures drawn", 1, "invalid (strict-serializable)"),
        ("-p snapshot-isolation", 0, "valid (snapshot-isolation)"),
    ] {
        let judged = check(scratch.path(), &format!("h.edn --certificate h.cert {options}"));
        assert_eq!(judged.code, Some(code), "{}{}", judged.told, judged.errors);
        assert!(judged.told.contains("G2-item (write skew)"), "{}", judged.told);
        let verified = check(scratch.path(), "h.edn --verify h.cert");
        assert_eq!(verified.code, Some(code), "{}", verified.errors);
        assert!(verified.told.contains(proved), "{}", verified.told);
    }
    assert_eq!(std::fs::read_dir(scratch.path().join("drawn")).expect("a directory").count(), 1);
}

#[test]
fn a_history_of_plume_is_checked_against_the_models_of_elle() {
    let scratch = files(&[("h.txt", "w(1,1,0,0)\nw(2,1,0,1)\nr(2,1,1,2)\nr(1,0,1,2)\n")]);
    for (options, code, text) in [
        ("", 1, "strong-session-serializable"),
        ("-p read-atomic --format plume", 0, "monotonic atomic view"),
        ("-p PL-3", 0, "serializable"),
        ("-p causal --certificate h.cert", 1, "G-single-process"),
        ("--verify h.cert", 1, "invalid (strong-session-causal)"),
        ("-p update-atomic", 254, "the nearest level is read-atomic"),
    ] {
        let answer = check(scratch.path(), &format!("h.txt {options}"));
        let output = answer.told + &answer.errors;
        assert!(answer.code == Some(code) && output.contains(text), "{options}: {output}");
    }
}
