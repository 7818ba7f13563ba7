//! Tests the import of foreign histories (stored or logged by Jepsen, or written for it), and the
//! rejection of other files.

use std::io::Read;

use checker::format::{Format, Independent, Keys, Options, Order, recognise, write_edn};
use checker::{
    Checker, Event, Function, History, HistoryError, Keyspace, Kind, Linearizability, Outcome,
    Process, Value, Verdict,
};
use proptest::prelude::*;

use crate::support::{Plan, Shape, Story, rng};

fn read_as(text: &str, independent: Independent) -> Result<History, HistoryError> {
    History::read(text.as_bytes(), &Options { independent, ..Options::default() })
}

fn read(text: &str) -> History {
    read_as(text, Independent::Auto).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn refusal(text: &str) -> String {
    let options = Options { format: Some(Format::Edn), ..Options::default() };
    History::read(text.as_bytes(), &options).expect_err("this must be refused").to_string()
}

/// Formats one operation a line: process, function, key, argument and outcome.
fn told(history: &History) -> String {
    let line = |o: &checker::Operation| {
        let key = o.key.as_deref().unwrap_or("-");
        let ended = match &o.outcome {
            Outcome::Ok(value) => format!("ok {value}"),
            Outcome::Fail => "fail".to_owned(),
            Outcome::Info => "info".to_owned(),
        };
        let error = o.error.as_deref().map_or_default(|why| format!(", {why}"));
        format!("{} {} {key} {} -> {ended}{error}", o.process, o.f, o.argument)
    };
    history.operations().iter().map(line).collect::<Vec<_>>().join("\n")
}

const REGISTER: &str = "\
{:index 0, :type :invoke, :f :read, :value nil, :process 0, :time 10}
{:index 1, :type :invoke, :f :cas, :value [2 4], :process 1, :time 12}
{:index 2, :type :info, :f :start, :value \"Cut off {:n1 #{:n2}}\", :process :nemesis, :time 13}
{:index 3, :type :ok, :f :read, :value 3, :process 0, :time 14}
{:index 4, :type :info, :f :cas, :value [2 4], :process 1, :time 15, :error [:timeout \"1s\"]}
{:index 5, :type :invoke, :f :write, :value 5, :process 6, :time 16}
";

#[test]
fn a_history_of_jepsen_is_read_map_by_map() {
    let history = read(REGISTER);
    insta::assert_snapshot!(told(&history), @r#"
    0 read - nil -> ok 3
    1 cas - {2 4} -> info, [:timeout 1s]
    6 write - 5 -> info
    "#);
    assert_eq!(history.nemesis()[0].value, Value::Text("Cut off {:n1 #{:n2}}".to_owned()));
    assert_eq!(history.operations()[0].ended, Some(14));
}

#[test]
fn maps_records_and_a_vector_of_all_are_the_same_history() {
    let expected = read(REGISTER);
    let records = REGISTER.replace("{:index", "#jepsen.history.Op{:index");
    let names = REGISTER.replace("{:index", "jepsen.history.Op{:index");
    let vector = format!(";; stored by someone\n[{}]", REGISTER.replace('\n', ","));
    let list = format!("(\n{REGISTER})\n");
    let broken_up = REGISTER.replace(", ", "\n  ").replace("{:index", "#_ (no 1) {:index");
    for text in [records, names, vector, list, broken_up] {
        assert_eq!(read(&text), expected, "{text}");
    }
}

#[test]
fn tuples_are_told_from_the_pairs_of_a_register() {
    let many = "\
{:process 0, :type :invoke, :f :write, :value [1 4]}
{:process 1, :type :invoke, :f :read, :value [\"x\" nil]}
{:process 0, :type :info, :f :write, :value nil, :error :timeout}
{:process 1, :type :ok, :f :read, :value [\"x\" 7]}
{:process 2, :type :invoke, :f :cas, :value [1 [2 3]]}
{:process 2, :type :fail, :f :cas, :value [1 [2 3]]}
";
    insta::assert_snapshot!(told(&read(many)), @r#"
    0 write 1 4 -> info, :timeout
    1 read x nil -> ok 7
    2 cas 1 {2 3} -> fail
    "#);
    let one = read_as(many, Independent::No).unwrap();
    assert!(one.operations().iter().all(|operation| operation.key.is_none()));
    let pairs = read("{:process 2, :type :invoke, :f :cas, :value [2 3]}");
    assert_eq!(pairs.operations()[0].argument, Value::Set(vec![2, 3]));
    let writes = "{:process 2, :type :invoke, :f :write, :value [2 3]}";
    assert_eq!(read(writes).operations()[0].key.as_deref(), Some("2"));
}

#[test]
fn the_log_of_a_key_value_store_names_its_keys() {
    let log = "\
{:process 0, :type :invoke, :f :get, :key \"3\", :value nil}
{:process 1, :type :invoke, :f :append, :key \"3\", :value \"x 1 0 y\"}
{:process 0, :type :ok, :f :get, :key \"3\", :value \"x 1 0 y\"}
";
    insta::assert_snapshot!(told(&read(log)), @r#"
    0 read 3 nil -> ok "x 1 0 y"
    1 append 3 "x 1 0 y" -> info
    "#);
}

#[test]
fn logs_are_read_past_what_is_not_an_event() {
    let log = "\
INFO  jepsen.core - Running test etcd
INFO  jepsen.util - 4\t:invoke\t:cas\t[2 4]
INFO  jepsen.util - 0\t:invoke\t:read\tnil
INFO  jepsen.util - 4\t:fail\t:cas\t[2 4]
INFO  jepsen.util - 0\t:fail\t:read\t:timed-out
INFO  jepsen.util - :nemesis\t:info\t:start\tCut off {:n1 [:n2}
INFO  jepsen.util - 1\t:invoke\t:write\t3
INFO  jepsen.util - 1\t:info\t:write\t:timed-out
2022-01-01 10:00:00,000{GMT}\tINFO\t[jepsen worker 2] jepsen.util: 2\t:invoke\t:read\t:nil
2022-01-01 10:00:00,001{GMT}\tINFO\t[jepsen worker 2] jepsen.util: 2\t:ok\t:read\t3
";
    let history = read(log);
    insta::assert_snapshot!(told(&history), @r#"
    4 cas - {2 4} -> fail
    0 read - nil -> fail, :timed-out
    1 write - 3 -> info, :timed-out
    2 read - nil -> ok 3
    "#);
    assert_eq!(history.nemesis()[0].error.as_deref(), Some("Cut off {:n1 [:n2}"));
    assert_eq!(read("0\t:invoke\t:read\tnil\n0\t:ok\t:read\t5\n").operations().len(), 1);
    assert_eq!(read("0 :invoke :write [1 2]\n0 :ok :write [1 2]\n").operations().len(), 1);
}

#[test]
fn mistakes_in_a_log_are_told_with_their_place() {
    let all = [
        "0 :invoke :read nil\nx :ok :read 3\n",
        "0 :invoke :write {1\n",
        "0 :invoke :read nil\n1 :ok :read nil",
    ];
    let refused = all.map(|text| {
        let options = Options { format: Some(Format::Log), ..Options::default() };
        History::read(text.as_bytes(), &options).unwrap_err().to_string()
    });
    insta::assert_snapshot!(refused.join("\n"), @r#"
    line 2, column 1: "x", where a process number or :nemesis was expected
    line 1, column 17: no value: {1
    line 2: process 1 completes an operation it never invoked
    "#);
}

#[test]
fn mistakes_in_edn_are_told_with_their_place() {
    let good = REGISTER.lines().next().unwrap();
    let all = [
        "{:process 0, :type :invoke, :f :read".to_owned(),
        format!("{good}\n[1 2]"),
        format!("{good}\n{good}"),
        format!("{good}\n  {{:process 0, :type :done, :f :read}}"),
        format!("{good}\n{{:process -1, :type :ok, :f :read}}"),
        format!("{good}\n{{:process 0, :type :ok}}"),
        format!("{good}\n{{:process 0, :type :ok, :f :read, :value \"a\\q\"}}"),
        format!("{good}\n{{:process 0, :type :ok, :f :read, :value 1]}}"),
        format!("{good} :word"),
        format!("{good}}}"),
        format!("{good}\n{{:process 0, :type :ok\n{good}"),
        format!("{{:process 0, :type :ok, :f :read, :value {}}}", "[".repeat(100_000)),
    ];
    insta::assert_snapshot!(all.map(|text| refusal(&text)).join("\n"), @r#"
    line 1: the file is truncated here, in the middle of an event
    line 2, column 2: 1, where an event was expected: a map of :process, :type, :f and :value
    line 2: process 0 invokes while its operation of event 1 is open
    line 2, column 22: :done as :type, where :invoke, :ok, :fail or :info was expected
    line 2, column 11: -1 as :process, where a number or :nemesis was expected
    line 2, column 1: an event without :f
    line 2, column 42: an unknown escape in a string: \q
    line 2, column 43: an unexpected ]
    line 1, column 71: :word, where an event was expected: a map of :process, :type, :f and :value
    line 1, column 70: an unexpected }
    line 2, column 1: unterminated event: a bracket or a quote is missing
    line 1, column 170: forms nested more than 128 deep
    "#);
}

#[test]
fn a_crashed_process_never_speaks_again() {
    let again = REGISTER.replace(":process 6", ":process 1");
    assert_eq!(refusal(&again), "line 6: process 1 is reused after an operation ended as info");
}

#[test]
fn events_are_counted_where_lines_are_not() {
    let text = "[{:process 0 :type :invoke :f :read}\n\n{:process 0 :type :invoke :f :read}]";
    assert_eq!(refusal(text), "line 3: process 0 invokes while its operation of event 1 is open");
}

#[test]
fn times_that_are_missing_or_go_back_break_nothing() {
    // Jepsen writes -1 for an unknown time.
    let text = "\
{:process 0, :type :invoke, :f :read, :time 9}
{:process 1, :type :invoke, :f :read, :time 7}
{:process 2, :type :invoke, :f :read, :time -3}
{:process 3, :type :invoke, :f :read}
";
    let began: Vec<u64> = read(text).operations().iter().map(|o| o.began).collect();
    assert_eq!(began, [9, 9, 9, 9]);
    let none = text.replace(", :time 9", "").replace(", :time 7", "").replace(", :time -3", "");
    let began: Vec<u64> = read(&none).operations().iter().map(|o| o.began).collect();
    assert_eq!(began, [1, 2, 3, 4]);
}

#[test]
fn a_foreign_nemesis_may_say_anything() {
    let said = [":begin", ":read", ":crash", "[:a :b]", "nil", ":kill", "\"end\""];
    for f in said {
        for value in ["nil", "{:n1 :killed}", "[:a {:b 1.5}]", "#{1 2}", "\\a"] {
            let text = format!("{{:process :nemesis, :type :info, :f {f}, :value {value}}}");
            let history = read(&text);
            assert_eq!(history.nemesis().len(), 1, "{text}");
            assert!(history.faults().is_empty() && history.phases().is_empty(), "{text}");
        }
    }
}

#[test]
fn sets_and_maps_are_values_whatever_the_order_they_were_printed_in() {
    let text = |value: &str| {
        let all = "{:process 0, :type :invoke, :f :x, :value #{:c :a :b}} {:process 1, :type :invoke, :f :x, :value ";
        format!("{all}{value}}}")
    };
    for value in ["#{:a :b :c}", "#{:b :c :a}", "[:a :b :c]"] {
        let history = read(&text(value));
        let [one, other] = history.ledger().entries() else { panic!("two operations") };
        assert_eq!(one.argument, other.argument, "{value}");
    }
    let maps = "{:process 0 :type :invoke :f :x :value {:a 1 :b 2}} {:process 1 :type :invoke :f :x :value {:b 2 :a 1}}";
    let history = read(maps);
    assert_eq!(history.ledger().entries()[0].argument, history.ledger().entries()[1].argument);
}

#[test]
fn events_in_json_are_one_history_however_they_are_laid_out() {
    let lines = [
        r#"{"index":0,"type":"invoke","f":"write","value":[1,7],"process":0,"time":50}"#,
        r#"{"index":1,"type":"invoke","f":"read","value":[2,null],"process":"3","time":"60"}"#,
        r#"{"index":2,"type":"ok","f":"write","value":[1,7],"process":0,"time":55.0}"#,
        r#"{"index":3,"type":"info","f":"start","value":{"n1":["n2"]},"process":"nemesis","time":70}"#,
        r#"{"index":4,"type":"ok","f":"read","value":[2,null],"process":3,"debug":{"a":["}"]}}"#,
        r#"{"index":5,"type":"invoke","f":"read","value":[1,null],"process":0,"time":80,"ip":"::1"}"#,
        r#"{"index":6,"type":"fail","f":"read","value":[1,null],"process":0,"error":["timeout",1.5]}"#,
    ];
    let expected = read(&lines.join("\n"));
    insta::assert_snapshot!(told(&expected), @r"
    0 write 1 7 -> ok 7
    3 read 2 nil -> ok nil
    0 read 1 nil -> fail, [timeout 1.5]
    ");
    assert_eq!(expected.operations()[1].ended, Some(70));
    let pretty = lines.map(|line| {
        let object: serde_json::Value = serde_json::from_str(line).unwrap();
        serde_json::to_string_pretty(&object).unwrap()
    });
    let laid_out = [
        format!("[{}]", lines.join(",")),
        format!("[\n{}\n]\n", lines.join(",\n")),
        format!("[{}]", pretty.join(",")),
        pretty.join("\n"),
        lines.concat(),
    ];
    for text in laid_out {
        assert_eq!(read(&text), expected, "{text}");
    }
    let damaged = lines.join("\n").replace("\"debug\":{", "\"debug\":");
    let refused = History::read(damaged.as_bytes(), &Options::default()).unwrap_err().to_string();
    assert!(refused.starts_with("line 5, column "), "{refused}");
}

/// An operation of Porcupine, as etcd's tests write it.
fn of_etcd(input: &str, output: &str, call: u64) -> String {
    let end = call + 5;
    format!(r#"{{"ClientId":1,"Input":{input},"Call":{call},"Output":{output},"Return":{end}}}"#)
}

#[test]
fn a_request_to_etcd_becomes_what_it_did_to_each_key() {
    let both = r#"{"Type":"txn","Txn":{"OperationsOnSuccess":[
        {"Type":"put-operation","Put":{"Key":"k","Value":{"Value":"1"},"LeaseID":9}},
        {"Type":"delete-operation","Delete":{"Key":"other"}}]}}"#;
    let revoke = r#"{"Type":"leaseRevoke","LeaseRevoke":{"LeaseID":9}}"#;
    let list = r#"{"Type":"range","Range":{"Start":"a","End":"z"}}"#;
    let long = r#"{"Type":"txn","Txn":{"OperationsOnSuccess":[
        {"Type":"put-operation","Put":{"Key":"k","Value":{"Value":"a value of 20 letters"}}}]}}"#;
    let all = [
        of_etcd(r#"{"Type":"compact"}"#, "{}", 10),
        of_etcd(both, r#"{"Txn":{"Results":[{},{"Deleted":1}]}}"#, 20),
        of_etcd(revoke, "{}", 30),
        of_etcd(list, r#"{"Range":{"KVs":[],"Count":0}}"#, 40),
        of_etcd(long, r#"{"Error":"no answer"}"#, 50),
    ];
    let history = read(&all.join("\n"));
    insta::assert_snapshot!(told(&history), @r#"
    1 write k 1 -> ok 1
    2 delete other nil -> ok nil
    1 delete k nil -> info
    3 write k "hash 2733113373" -> info
    "#);
    let foreign = of_etcd(r#"{"Op":0,"Key":"x"}"#, "{}", 10);
    let refused = History::read(foreign.as_bytes(), &Options::default()).unwrap_err().to_string();
    assert!(refused.contains("missing field `Type`: only the Porcupine operations"), "{refused}");
}

#[test]
fn an_operation_in_one_object_is_two_events() {
    let events = |text: &str| told(&read(text));
    let nanos = r#"{"process":7,"kind":"write","key":"x","value":1,"outcome":"ok","invoke_ns":5,"complete_ns":9}
{"process":8,"kind":"cas","key":"x","from":1,"to":2,"swapped":true,"outcome":"ok","invoke_ns":10,"complete_ns":12}
{"process":8,"kind":"write","key":"x","value":3,"outcome":"info","invoke_ns":13}
{"process":9,"kind":"write","key":"x","value":4,"outcome":"fail","invoke_ns":13,"complete_ns":14}
{"process":9,"kind":"read","key":"x","outcome":"ok","invoke_ns":20,"complete_ns":21,"observed":2}
"#;
    let seconds = r#"{"client":"a","op":"put","start":0.000000005,"end":0.000000009,"input":{"key":"x","value":1}}
{"client":"b","op":"cas","start":0.00000001,"end":0.000000012,"input":{"key":"x","from":1,"to":2}}
{"client":"b","op":"put","start":0.000000013,"input":{"key":"x","value":3}}
{"client":"c","op":"get","start":0.00000002,"end":0.000000021,"input":{"key":"x"},"output":2}
"#;
    assert_eq!(events(nanos), events(seconds));
    assert_eq!(read(nanos).operations().len(), 4, "the failed write had no effect");
    let refusal = |text: &str| read_as(text, Independent::Auto).unwrap_err().to_string();
    let other = nanos.replace("\"cas\"", "\"scan\"");
    assert!(refusal(&other).contains("line 2"), "{}", refusal(&other));
    assert!(refusal(&other).contains("write two events"), "{}", refusal(&other));
    assert!(refusal(&nanos.replace("\"info\"", "\"maybe\"")).contains("outcome \"maybe\""));
}

#[test]
fn operations_of_etcd_in_their_first_form_are_refused_by_name() {
    let txn = r#"{"Type":"txn","Txn":{"Conds":null,"Ops":[{"Type":"put","Key":"k"}]}}"#;
    let old = format!(r#"{{"ClientId":1,"Input":{txn},"Call":1,"Output":{{}},"Return":2}}"#);
    let refused = History::read(old.as_bytes(), &Options::default()).unwrap_err().to_string();
    assert!(refused.contains("a transaction with `Ops`"), "{refused}");
}

/// The logs of two clients, one after the other.
const JOINED: &str = r#"{"process":1,"type":"invoke","f":"write","key":"x","value":1,"time":10000000}
{"process":1,"type":"ok","f":"write","key":"x","value":1,"time":20000000}
{"process":1,"type":"invoke","f":"write","key":"x","value":2,"time":50000000}
{"process":1,"type":"ok","f":"write","key":"x","value":2,"time":60000000}
{"process":2,"type":"invoke","f":"read","key":"x","time":30000000}
{"process":2,"type":"ok","f":"read","key":"x","value":1,"time":40000000}
"#;

fn verdict_in(order: Order, text: &str) -> (Verdict, bool) {
    let options = Options { order, ..Options::default() };
    let history = History::read(text.as_bytes(), &options).unwrap();
    let found = Linearizability::register(Keyspace::all()).check(&history);
    (found.verdict(), history.times_go_back())
}

#[test]
fn joined_logs_are_sound_in_the_order_of_their_times() {
    let refused = History::read(JOINED.as_bytes(), &Options::default()).unwrap_err();
    assert!(refused.to_string().starts_with("line 5: time goes back"), "{refused}");
    assert_eq!(verdict_in(Order::Lines, JOINED), (Verdict::Invalid, true));
    assert_eq!(verdict_in(Order::Times, JOINED), (Verdict::Valid, false));
    // Events that Jepsen has numbered are in the order of their numbers, whatever their times say.
    let numbered = "{:index 0 :time 9 :process 0 :type :invoke :f :read :value nil}\n\
                    {:index 1 :time 8 :process 0 :type :ok :f :read :value nil}\n";
    assert_eq!(verdict_in(Order::Recorded, numbered), (Verdict::Valid, false));
    let unnumbered = numbered.replace(":index", ":number");
    assert_eq!(verdict_in(Order::Recorded, &unnumbered), (Verdict::Valid, true));
}

#[test]
fn an_operation_that_begins_when_another_ends_overlaps_it() {
    let at_once = JOINED.replace("30000000", "60000000").replace("40000000", "70000000");
    assert_eq!(verdict_in(Order::Times, &at_once).0, Verdict::Valid);
    let later = at_once.replace(
        "\"time\":60000000}\n{\"process\":2,\"type\":\"ok\"",
        "\"time\":60000001}\n{\"process\":2,\"type\":\"ok\"",
    );
    assert_eq!(verdict_in(Order::Times, &later).0, Verdict::Invalid);
    let untimed = JOINED.replacen(",\"time\":10000000", "", 1);
    let options = Options { order: Order::Times, ..Options::default() };
    let refused = History::read(untimed.as_bytes(), &options).unwrap_err();
    assert!(refused.to_string().contains("cannot be sorted by time"), "{refused}");
}

#[test]
fn a_format_is_known_by_its_first_bytes() {
    let of = |head: &str| recognise(head.as_bytes(), None);
    let (json, edn, log) = (Ok(Format::JsonLines), Ok(Format::Edn), Ok(Format::Log));
    assert_eq!([of("{\"time\":1"), of(" { \"x\""), of(""), of("\n")].map(|f| f == json), [true; 4]);
    let written = ["{:type", "[{:type", "; x\n", "#jepsen.history.Op{", "jepsen.history.Op{", "({"];
    assert_eq!(written.map(|head| of(head) == edn), [true; 6]);
    let logged = ["0 :invoke :read nil", "talk\nINFO - 3\t:invoke\t:write\t5\n"];
    assert_eq!(logged.map(|head| of(head) == log), [true; 2]);
    assert_eq!(recognise(b"", Some("x.edn")), edn);
}

#[test]
fn what_is_no_history_is_told_what_it_is() {
    let all: [&[u8]; 7] = [
        b"\x1f\x8b\x08rest",
        b"PK\x03\x04",
        b"\xff\xfe{\0",
        b"\x7fELF\0\x01",
        b"[{\"time\": 1}]",
        b"hello, world\n",
        b"JEPSEN\0",
    ];
    let refused =
        all.map(|bytes| History::read(bytes, &Options::default()).unwrap_err().to_string());
    insta::assert_snapshot!(refused.join("\n"), @r#"
    line 1: the file is truncated here, in the middle of an event
    a zip archive, unpack it first: a history is JSON (history.jsonl), EDN as Jepsen stores it (history.edn), a log of Jepsen (`0 :invoke :read nil`), or Plume's text (`w(1,2,0,1)`)
    line 1: the file is truncated here, in the middle of an event
    binary, not text: a history is JSON (history.jsonl), EDN as Jepsen stores it (history.edn), a log of Jepsen (`0 :invoke :read nil`), or Plume's text (`w(1,2,0,1)`)
    line 1, column 2: an event without process
    not a history, it begins with "hello, world": a history is JSON (history.jsonl), EDN as Jepsen stores it (history.edn), a log of Jepsen (`0 :invoke :read nil`), or Plume's text (`w(1,2,0,1)`)
    a Jepsen binary store; pass its history.edn instead: a history is JSON (history.jsonl), EDN as Jepsen stores it (history.edn), a log of Jepsen (`0 :invoke :read nil`), or Plume's text (`w(1,2,0,1)`)
    "#);
    let mut folder = std::fs::File::open(env!("CARGO_MANIFEST_DIR")).unwrap();
    assert!(folder.read(&mut [0]).is_err());
    let refused = History::read(std::io::BufReader::new(folder), &Options::default()).unwrap_err();
    assert!(refused.to_string().starts_with("a directory"), "{refused}");
}

#[test]
fn an_empty_file_is_an_empty_history_in_every_format() {
    for format in [Format::JsonLines, Format::Edn, Format::Log] {
        let options = Options { format: Some(format), ..Options::default() };
        assert_eq!(History::read(&b""[..], &options).unwrap(), History::default());
    }
    assert_eq!(read("; nothing\n"), History::default());
    assert_eq!(read("[]"), History::default());
}

#[test]
fn a_mark_of_utf8_is_passed_over() {
    assert_eq!(read(&format!("\u{feff}{REGISTER}")), read(REGISTER));
}

#[test]
fn a_file_cut_short_within_an_event_is_a_history_up_to_there() {
    let whole = r#"{:process 0, :type :invoke, :f :write, :value [-1 "a\"" \a #{1}], :time 1}"#;
    let tagged =
        format!("{whole}\n#jepsen.history.Op{}", whole.replace(":process 0", ":process 1"));
    let warning = "line 2 is truncated and was ignored";
    for text in [&tagged.replace("\n#", "\n"), &tagged] {
        for cut in 1..whole.len() {
            let expected = "line 1: the file is truncated here, in the middle of an event";
            assert_eq!(refusal(&text[..cut]), expected, "{}", &text[..cut]);
        }
        for cut in whole.len() + 2..text.len() {
            let history = read(&text[..cut]);
            assert_eq!((&history, history.warnings()), (&read(whole), &[warning.to_owned()][..]));
        }
    }
    let open = read(&format!("[{whole}\n"));
    assert_eq!((&open, open.warnings().len()), (&read(whole), 1));
}

#[test]
fn a_character_escaped_in_two_halves_is_one() {
    let written = |text: &str| {
        let line = format!(r#"{{:process 0, :type :invoke, :f :write, :value "{text}"}}"#);
        read(&line).operations()[0].argument.clone()
    };
    assert_eq!(written(r"\ud83d\ude00!"), Value::Text("\u{1f600}!".to_owned()));
    assert_ne!(written(r"\ud83d\ude00"), written(r"\ud83d\ude01"));
    assert_eq!(written(r"\ud83d\u0041"), Value::Text("\u{fffd}A".to_owned()));
}

/// A reader that returns a few bytes at a time.
struct Drops<'t>(&'t [u8]);

impl Read for Drops<'_> {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        let few = into.len().min(7).min(self.0.len());
        into[..few].copy_from_slice(&self.0[..few]);
        self.0 = &self.0[few..];
        Ok(few)
    }
}

/// A register history of some megabytes, whose events do not align with the parts in which files
/// are read.
fn long_history() -> History {
    let plan = Plan {
        shape: Shape::Register { unique: true },
        key: "register:1",
        operations: 20_000,
        clients: 5,
        info: 5,
        fail: 20,
        lies: 0,
    };
    History::from_events(Story::new(plan, &mut rng(11)).tell()).unwrap()
}

fn edn(history: &History, keys: Keys) -> String {
    let mut out = Vec::new();
    write_edn(history, keys, &mut out).unwrap();
    String::from_utf8(out).unwrap()
}

#[test]
fn a_file_of_many_parts_is_read_as_one() {
    let history = long_history();
    let text = edn(&history, Keys::Field);
    assert!(text.len() > 3 << 20, "{} bytes", text.len());
    assert_eq!(read(&text), history);
    let vector = format!("[{}]", text.replace('\n', " "));
    let drops = std::io::BufReader::new(Drops(vector.as_bytes()));
    assert_eq!(History::read(drops, &Options::default()).unwrap(), history);
    let lines = text.lines().count();
    let broken = format!("{text}\n oops\n");
    assert!(refusal(&broken).starts_with(&format!("line {}, column 2: oops", lines + 2)));
    let broken = format!("{} oops ", &vector[..vector.len() - 1]);
    assert!(refusal(&broken).starts_with(&format!("line 1, column {}: oops", vector.len() + 1)));
}

#[test]
fn a_history_written_for_jepsen_is_read_back_the_same() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    let mut files = 0;
    for file in std::fs::read_dir(folder).unwrap() {
        let text = std::fs::read(file.unwrap().path()).unwrap();
        let history = History::parse(&text[..]).unwrap();
        let both = [(Keys::Field, Independent::Auto), (Keys::Tuple, Independent::Yes)];
        for (keys, independent) in both {
            let written = edn(&history, keys);
            let again = read_as(&written, independent).unwrap();
            assert_eq!(again.events(), history.events());
            assert_eq!(edn(&again, keys), written);
        }
        files += 1;
    }
    assert!(files > 60);
}

fn value() -> impl Strategy<Value = Value> {
    let scalar = prop_oneof![
        Just(Value::Nil),
        any::<bool>().prop_map(Value::Bool),
        any::<i64>().prop_map(Value::Int),
        ".{0,8}".prop_map(Value::Text),
        prop::collection::vec(any::<i64>(), 0..4).prop_map(Value::Set),
    ];
    scalar.prop_recursive(4, 12, 3, |inner| {
        prop::collection::vec(inner, 1..4).prop_map(|values| {
            let numbers: Option<Vec<i64>> = values.iter().map(Value::number).collect();
            numbers.map_or(Value::List(values), Value::Set)
        })
    })
}

proptest! {
    #[test]
    fn any_value_of_a_client_survives_being_written(
        value in value(), key in prop::option::of(".{0,6}"), f in "[ -~]{1,8}", tuple in any::<bool>(),
    ) {
        let event = |process, kind| Event {
            time: 1,
            process: Process::Client(process),
            kind,
            f: Function::named(&f),
            key: key.clone(),
            value: value.clone(),
            node: Some("n\"1".to_owned()),
            version: None,
            error: (kind == Kind::Info).then(|| "why\n".to_owned()),
            waited: 0,
        };
        let events = vec![event(0, Kind::Invoke), event(0, Kind::Info), event(1, Kind::Invoke)];
        let history = History::from_events(events).unwrap();
        let (keys, independent) = if tuple && key.is_some() {
            (Keys::Tuple, Independent::Yes)
        } else {
            (Keys::Field, Independent::No)
        };
        let text = edn(&history, keys);
        let again = read_as(&text, independent);
        prop_assert_eq!(again.map_err(|error| TestCaseError::fail(format!("{error}: {text}")))?, history);
    }

    #[test]
    fn any_bytes_are_read_or_refused_in_every_format(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        for format in [None, Some(Format::Edn), Some(Format::Log), Some(Format::JsonLines)] {
            let _ = History::read(&bytes[..], &Options { format, ..Options::default() });
        }
    }

    #[test]
    fn a_history_with_bytes_changed_is_read_or_refused(
        at in any::<prop::sample::Index>(), byte in any::<u8>(), cut in any::<prop::sample::Index>(),
    ) {
        let mut bytes = REGISTER.as_bytes().to_vec();
        let at = at.index(bytes.len());
        bytes[at] = byte;
        bytes.truncate(cut.index(bytes.len()).max(at));
        let _ = History::read(&bytes[..], &Options { format: Some(Format::Edn), ..Options::default() });
    }

    #[test]
    fn any_soup_of_edn_is_read_or_refused(
        words in prop::collection::vec(prop::sample::select(vec![
            "{", "}", "[", "]", "(", ")", "#{", "#_", "#tag", ":type", ":ok", ":process", "0", ":f", "\"",
            "\\", ";", "\n", ":value", "nil", "a.B", ":nemesis", "##", "#", "1/2", ",", ":key", ":invoke",
        ]), 0..40),
        spaced in any::<bool>(),
    ) {
        let text = words.join(if spaced { " " } else { "" });
        let _ = History::read(text.as_bytes(), &Options { format: Some(Format::Edn), ..Options::default() });
    }
}
