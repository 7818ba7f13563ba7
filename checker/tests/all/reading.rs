//! Tests which files are accepted as histories, and the errors for all others.

use checker::{
    Event, Function, History, HistoryError, Kind, Note, Options, Outcome, Process, Value,
};
use proptest::prelude::*;

fn parse(text: &str) -> Result<History, HistoryError> {
    History::parse(text.as_bytes())
}

fn refusal(text: &str) -> String {
    parse(text).expect_err("this must be refused").to_string()
}

const WRITE: &str = r#"{"time":1,"process":0,"type":"invoke","f":"write","key":"r:1","value":4}"#;
const WROTE: &str = r#"{"time":2,"process":0,"type":"ok","f":"write","key":"r:1","value":4}"#;
const GAVE_UP: &str = r#"{"time":2,"process":0,"type":"info","f":"write","key":"r:1"}"#;

#[test]
fn an_empty_file_is_an_empty_history() {
    assert_eq!(parse("").unwrap(), History::default());
}

#[test]
fn a_completion_is_paired_with_its_invocation() {
    let history = parse(&format!("{WRITE}\n{WROTE}\n")).unwrap();
    let [operation] = history.operations() else { panic!("{history:?}") };
    assert_eq!((operation.invoked, operation.completed), (0, Some(1)));
    assert_eq!(operation.outcome, Outcome::Ok(Value::Int(4)));
}

#[test]
fn an_operation_without_completion_may_have_happened() {
    let history = parse(WRITE).unwrap();
    assert_eq!(history.operations()[0].outcome, Outcome::Info);
    assert_eq!(history.operations()[0].completed, None);
}

#[test]
fn a_last_line_cut_short_is_told_apart() {
    let text = format!("{WRITE}\n{}", &WROTE[..30]);
    assert!(matches!(parse(&text), Err(HistoryError::Truncated { line: 2 })));
    insta::assert_snapshot!(refusal(&text), @"line 2: the file is truncated here, in the middle of an event");
}

/// Reads `text` with any format accepted, and returns the history and its warnings.
fn read(text: &[u8]) -> (History, Vec<String>) {
    let history =
        History::read(text, &Options::default()).unwrap_or_else(|error| panic!("{error}"));
    let warnings = history.warnings().to_vec();
    (history, warnings)
}

#[test]
fn a_history_ends_before_a_last_line_that_is_cut_short() {
    let expected = parse(&format!("{WRITE}\n")).unwrap();
    let cut = "line 2 is truncated and was ignored";
    for length in 1..WROTE.len() {
        // What can follow a truncated line: nothing, line ends from an editor, or zeros after a
        // power loss.
        for tail in ["", "\n", "\n\n", "\0\0\0"] {
            let text = format!("{WRITE}\n{}{tail}", &WROTE[..length]);
            assert_eq!(read(text.as_bytes()), (expected.clone(), vec![cut.to_owned()]), "{text:?}");
        }
    }
}

#[test]
fn a_line_cut_short_before_others_stays_an_error_wherever_its_block_ends() {
    let event = |number: usize| WRITE.replace("\"process\":0", &format!("\"process\":{number}"));
    for before in [1, 20_000] {
        let lines: Vec<String> = (0..before).map(event).collect();
        let text = format!("{}\n{}\n\n{}\n", lines.join("\n"), &WROTE[..40], event(before));
        let error = History::read(text.as_bytes(), &Options::default()).unwrap_err().to_string();
        assert!(error.starts_with(&format!("line {}, column 40", before + 1)), "{error}");
    }
}

#[test]
fn empty_lines_are_passed_over_and_counted() {
    let (history, warnings) = read(format!("\n  \n{WRITE}\n\r\n\n{WROTE}\n\n").as_bytes());
    assert_eq!((history, warnings), (parse(&format!("{WRITE}\n{WROTE}")).unwrap(), Vec::new()));
    assert_eq!(
        refusal(&format!("{WRITE}\n\n{WRITE}\n")),
        "line 3: process 0 invokes while its operation of event 1 is open"
    );
    assert_eq!(parse("\n").unwrap(), History::default());
}

#[test]
fn fields_of_others_are_ignored_and_a_missing_time_is_that_of_the_event_before() {
    let timeless = WROTE.replace("\"time\":2", "\"latency\":{\"ms\":[1.5]}");
    let history = parse(&format!("{WRITE}\n{timeless}\n")).unwrap();
    let [operation] = history.operations() else { panic!("{history:?}") };
    assert_eq!((operation.began, operation.ended, history.has_times()), (1, Some(1), true));
}

#[test]
fn the_time_of_a_history_without_times_is_the_line_of_its_file() {
    let [invoked, ended] = [WRITE, WROTE].map(|line| {
        let (_, rest) = line.split_once(',').unwrap();
        format!("{{{rest}")
    });
    let text = format!("\n{invoked}\n\n{ended}\n");
    for history in [parse(&text).unwrap(), read(text.as_bytes()).0] {
        let operation = &history.operations()[0];
        assert_eq!((operation.began, operation.ended), (2, Some(4)));
        assert!(operation.untimed && !history.has_times());
    }
    let later = WRITE.replace("\"process\":0", "\"process\":1");
    let history = parse(&format!("{invoked}\n{ended}\n{later}\n")).unwrap();
    let began: Vec<u64> = history.operations().iter().map(|operation| operation.began).collect();
    assert_eq!((began, history.has_times()), (vec![0, 1], true));
}

#[test]
fn a_line_cut_short_before_others_is_malformed() {
    let text = format!("{}\n{WROTE}\n", &WRITE[..30]);
    assert!(matches!(parse(&text), Err(HistoryError::Syntax { line: 1, .. })));
}

#[test]
fn what_is_no_event_is_refused_with_its_place() {
    insta::assert_snapshot!(refusal("```json\n"), @r#"line 1, column 1: "```json", where an event was expected: {"time":…,"process":…,"type":…,"f":…}"#);
    insta::assert_snapshot!(refusal("{]\n"), @"line 1, column 2: key must be a string");
    let latin = [&WRITE.as_bytes()[..60], b"\xe9\"}\n"].concat();
    insta::assert_snapshot!(History::parse(&latin[..]).unwrap_err(), @"line 1, column 61: bytes that are not UTF-8: the file has an unknown encoding; save it as UTF-8 (such as: iconv -f WINDOWS-1252 -t UTF-8)");
    let nobody = WRITE.replace("\"process\":0", "\"process\":\"nobody\"");
    insta::assert_snapshot!(refusal(&nobody), @r#"line 1, column 28: invalid value: string "nobody", expected a process number or "nemesis""#);
}

#[test]
fn a_mistake_at_the_end_of_a_line_has_its_column() {
    let (open, cut) = (&WRITE[..WRITE.len() - 1], &WRITE[..30]);
    let refused = ["\n", "\r\n"].map(|end| {
        let texts = [format!("{open}{end}"), format!("{cut}{end}{WROTE}{end}")];
        texts.map(|text| refusal(&text)).join("\n")
    });
    assert_eq!(refused[0], refused[1]);
    insta::assert_snapshot!(refused[0], @"
    line 1, column 71: the line ends within an object
    line 1, column 30: the line ends within a string
    ");
}

#[test]
fn what_a_single_threaded_process_cannot_do_is_refused() {
    let second = WRITE.replace("\"time\":1", "\"time\":3");
    let all = [
        format!("{WRITE}\n{second}\n"),
        format!("{WROTE}\n"),
        format!("{WRITE}\n{GAVE_UP}\n{second}\n"),
        format!("{WRITE}\n{GAVE_UP}\n{WROTE}\n"),
        format!("{WRITE}\n{}\n", WROTE.replace("\"write\"", "\"add\"")),
        format!("{WRITE}\n{}\n", WROTE.replace("r:1", "r:2")),
        format!("{WRITE}\n{}\n", WROTE.replace("\"time\":2", "\"time\":0")),
    ];
    let refused: Vec<String> = all.iter().map(|text| refusal(text)).collect();
    insta::assert_snapshot!(refused.join("\n"), @r#"
    line 2: process 0 invokes while its operation of line 1 is open
    line 1: process 0 completes an operation it never invoked
    line 3: process 0 is reused after an operation ended as info
    line 3: process 0 is reused after an operation ended as info
    line 2: process 0 invoked write but completes add
    line 2: process 0 invoked on r:1 but completes on r:2
    line 2: time goes back from 1 to 0
    "#);
}

#[test]
fn a_process_may_go_on_after_a_failure() {
    let failed = GAVE_UP.replace("info", "fail");
    let again = WRITE.replace("\"time\":1", "\"time\":3");
    let history = parse(&format!("{WRITE}\n{failed}\n{again}\n")).unwrap();
    assert_eq!(history.operations()[0].outcome, Outcome::Fail);
    assert_eq!(history.operations().len(), 2);
}

#[test]
fn a_map_is_read_as_pairs_unless_it_holds_a_fraction() {
    let history = parse(&WRITE.replace(":4}", r#":[{"a":{"b":1}}]}"#)).unwrap();
    assert_eq!(history.operations()[0].argument.to_string(), r#"[[["a" [["b" 1]]]]]"#);
    assert!(refusal(&WRITE.replace(":4}", r#":{"a":1.5}}"#)).contains("not all integers"));
}

#[test]
fn elements_found_ascend_however_they_were_listed() {
    let text = r#"{"time":1,"process":0,"type":"invoke","f":"read","key":"s:1"}
{"time":2,"process":0,"type":"ok","f":"read","key":"s:1","value":[2,1]}
{"time":3,"process":0,"type":"invoke","f":"cas","key":"s:2","value":[2,1]}"#;
    let history = parse(text).unwrap();
    let [read, cas] = history.operations() else { panic!("{history:?}") };
    assert_eq!(read.reply(), Some(&Value::Set(vec![1, 2])));
    assert_eq!(cas.argument, Value::Set(vec![2, 1]));
}

#[test]
fn a_nemesis_that_cannot_be_read_back_is_refused() {
    let begin =
        r#"{"time":1,"process":"nemesis","type":"info","f":"begin","value":{"kind":"kill"}}"#;
    let all = [
        begin.to_owned(),
        begin.replace(",\"value\":{\"kind\":\"kill\"}", ""),
        begin.replace("begin", "phase"),
        begin.replace("begin", "write"),
    ];
    let refused: Vec<String> = all.iter().map(|text| refusal(text)).collect();
    insta::assert_snapshot!(refused.join("\n"), @r#"
    line 1: the nemesis event begin has no fault number ("fault")
    line 1: the nemesis event begin has no details
    line 1: the nemesis marks a phase without a name ("phase")
    line 1: unknown nemesis operation write
    "#);
}

const FAULTS: &str = r#"{"time":1,"process":"nemesis","type":"info","f":"phase","value":{"phase":"warm up"}}
{"time":5,"process":"nemesis","type":"info","f":"phase","value":{"phase":"faults"}}
{"time":6,"process":"nemesis","type":"invoke","f":"begin","value":{"fault":1,"kind":"kill","nodes":["n2"],"description":"kill n2"}}
{"time":7,"process":"nemesis","type":"info","f":"begin","value":{"fault":1,"kind":"kill","nodes":["n2"],"description":"kill n2","evidence":{"exit":"SIGKILL"}}}
{"time":8,"process":"nemesis","type":"invoke","f":"begin","value":{"fault":2,"kind":"pause","nodes":["n1"]}}
{"time":9,"process":"nemesis","type":"invoke","f":"end","value":{"fault":1,"kind":"kill"}}
{"time":11,"process":"nemesis","type":"info","f":"end","value":{"fault":1,"kind":"kill","evidence":{"restarted after ms":4},"took effect":true}}
"#;

#[test]
fn faults_and_phases_are_read_back() {
    let history = parse(FAULTS).unwrap();
    let [kill, pause] = &history.faults()[..] else { panic!("two faults") };
    assert_eq!((kill.fault, kill.kind.as_str(), kill.description.as_str()), (1, "kill", "kill n2"));
    assert_eq!((kill.begin, kill.end, kill.took_effect), (Some(7), Some(11), true));
    assert_eq!(kill.nodes, ["n2"]);
    assert_eq!(kill.evidence.keys().collect::<Vec<_>>(), ["exit", "restarted after ms"]);
    assert_eq!((pause.begin, pause.end, pause.took_effect), (None, None, false));
    let phases = [("warm up".to_owned(), 1, Some(5)), ("faults".to_owned(), 5, None)];
    assert_eq!(history.phases(), phases);
}

#[test]
fn keys_are_listed_by_keyspace() {
    let line = |process: u32, key: &str| {
        WRITE.replace("\"process\":0", &format!("\"process\":{process}")).replace("r:1", key)
    };
    let keys = ["r:2", "s:1", "r:1", "r:2", "rest:1"];
    let lines: Vec<String> = (0..).zip(keys).map(|(process, key)| line(process, key)).collect();
    let history = parse(&lines.join("\n")).unwrap();
    assert_eq!(history.keys("r"), ["r:1", "r:2"]);
    assert_eq!(history.keyspaces(), ["r", "rest", "s"]);
}

fn value() -> impl Strategy<Value = Value> {
    let set = prop::collection::btree_set(any::<i64>(), 0..6);
    let note = prop::collection::btree_map("[a-z]{1,6}", any::<i32>().prop_map(Into::into), 0..4);
    prop_oneof![
        Just(Value::Nil),
        any::<bool>().prop_map(Value::Bool),
        any::<i64>().prop_map(Value::Int),
        ".{0,8}".prop_map(Value::Text),
        Just(Value::List(vec![Value::Nil, Value::Text("x".to_owned()), Value::Set(vec![1])])),
        set.prop_map(|elements| Value::Set(elements.into_iter().collect())),
        note.prop_map(|note: Note| Value::Note(note)),
    ]
}

fn event() -> impl Strategy<Value = Event> {
    let process = prop_oneof![Just(Process::Nemesis), any::<u32>().prop_map(Process::Client)];
    let kind = prop::sample::select(vec![Kind::Invoke, Kind::Ok, Kind::Fail, Kind::Info]);
    let f = prop::sample::select(vec![
        Function::Read,
        Function::Write,
        Function::Add,
        Function::ReadReplica,
        Function::Other("begin".to_owned()),
    ]);
    let text = || prop::option::of(".{0,8}");
    let who = (any::<u64>(), process, kind, f);
    (who, value(), text(), text(), text(), text()).prop_map(
        |((time, process, kind, f), value, key, node, version, error)| Event {
            time,
            process,
            kind,
            f,
            key,
            value,
            node,
            version,
            error,
            waited: 0,
        },
    )
}

proptest! {
    #[test]
    fn an_event_written_and_read_is_the_same(event in event()) {
        let line = serde_json::to_string(&event).unwrap();
        prop_assert!(!line.contains('\n'));
        prop_assert_eq!(serde_json::from_str::<Event>(&line).unwrap(), event);
    }
}
