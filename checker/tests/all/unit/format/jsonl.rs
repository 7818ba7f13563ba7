//! Tests that the fast path and the slow path of the JSON lines parser agree, on unusual lines.

use checker::test_support::{
    event as event_of, is_blank, parse_as_one_block, takes_json_fast_path,
};
use checker::{Event, History, HistoryError};
use proptest::prelude::*;
use test_size::quick_or_full;

/// Parses `text` line by line with `serde_json` only.
fn slowly(text: &[u8]) -> Result<Vec<Event>, usize> {
    let lines = (1..).zip(text.split_inclusive(|byte| *byte == b'\n'));
    let lines = lines.filter(|(_, line)| !line.iter().copied().all(is_blank));
    lines.map(|(at, line)| event_of(line, at).map_err(|_| at)).collect()
}

/// Returns the line of an error, and whether it is a syntax error.
fn place(error: &HistoryError) -> (usize, bool) {
    match error {
        HistoryError::Order { line, .. } => (*line, false),
        HistoryError::Syntax { line, .. }
        | HistoryError::Truncated { line }
        | HistoryError::Read { line, .. } => (*line, true),
        HistoryError::Unrecognised(what) => panic!("`parse` detects no format: {what}"),
    }
}

/// Checks that both paths return the same events, or an error on the same line.
fn agree(text: &[u8]) -> Result<(), TestCaseError> {
    let read = History::parse(text);
    match (slowly(text), read) {
        (Ok(events), Ok(history)) => {
            let expected = History::from_events(events).expect("the same lines are ordered");
            prop_assert_eq!(history.events(), expected.events());
        }
        (Ok(events), Err(error)) => {
            let refused = History::from_events(events).expect_err("the same lines are refused");
            prop_assert_eq!(refused.to_string(), error.to_string());
        }
        (Err(line), Err(error)) => {
            let (at, syntax) = place(&error);
            prop_assert!(if syntax { at == line } else { at < line }, "{error}, not {line}");
        }
        (Err(line), Ok(_)) => prop_assert!(false, "line {line} was taken"),
    }
    Ok(())
}

fn scalar() -> impl Strategy<Value = String> {
    let odd = [
        "null",
        "true",
        "false",
        "nul",
        "-0",
        "01",
        "1.5",
        "1e3",
        "9223372036854775807",
        "\"a\\nb\"",
        "9223372036854775808",
        "999999999999999999999",
        "\"\\ud800\"",
        "\"é\"",
        "\"\u{1}\"",
        "\"\"",
        "{\"a\":1}",
        "[",
        "]",
        "\"nemesis\"",
        "\"ok\"",
        "\"r:1\"",
        "{}",
        "",
    ];
    prop_oneof![
        3 => any::<i32>().prop_map(|number| number.to_string()),
        2 => prop::sample::select(odd.map(str::to_owned).to_vec()),
        1 => "[ -~]{0,12}".prop_map(|text| format!("\"{text}\"")),
    ]
}

fn value() -> impl Strategy<Value = String> {
    scalar().prop_recursive(10, 24, 4, |inner| {
        (prop::collection::vec(inner, 0..4), prop::sample::select(vec![",", " , ", ",,"]))
            .prop_map(|(members, comma)| format!("[{}]", members.join(comma)))
    })
}

fn field() -> impl Strategy<Value = String> {
    let names =
        ["time", "process", "type", "f", "key", "value", "node", "version", "error", "waited", "x"];
    (prop::sample::select(names.to_vec()), value(), prop::sample::select(vec!["", " ", "\t "]))
        .prop_map(|(name, value, space)| format!("\"{name}\"{space}:{space}{value}"))
}

/// A line in which most fields are valid.
fn line() -> impl Strategy<Value = String> {
    let kind = prop::sample::select(vec!["invoke", "ok", "fail", "info"]);
    let f = prop::sample::select(vec!["read", "get", "put", "begin", "read-replica", "Read"]);
    let good = (0_u8..3, kind, f, value()).prop_map(|(process, kind, f, value)| {
        vec![
            format!(r#""process":{process}"#),
            format!(r#""type":"{kind}""#),
            format!(r#""f":"{f}""#),
            format!(r#""value":{value}"#),
            r#""time":7"#.to_owned(),
        ]
    });
    (good, prop::collection::vec(field(), 0..3))
        .prop_map(|(mut fields, odd)| {
            fields.extend(odd);
            fields
        })
        .prop_shuffle()
        .prop_map(|fields| format!("{{{}}}", fields.join(",")))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(quick_or_full(400, 4000)))]

    #[test]
    fn quick_and_slow_agree_on_any_lines(lines in prop::collection::vec(line(), 1..4)) {
        agree(lines.join("\n").as_bytes())?;
    }

    #[test]
    fn quick_and_slow_agree_on_lines_with_a_byte_changed(
        line in line(), at in any::<prop::sample::Index>(), byte in any::<u8>(), cut in any::<bool>(),
    ) {
        let mut text = line.into_bytes();
        let at = at.index(text.len());
        text[at] = byte;
        if cut {
            text.truncate(at);
        }
        agree(&text)?;
    }

    #[test]
    fn any_bytes_are_read_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        agree(&bytes)?;
    }
}

#[test]
fn a_usual_line_is_read_quickly() {
    let usual = [
        r#"{"time":120000,"process":3,"type":"invoke","f":"write","key":"register:7","value":42,"node":"n2"}"#,
        r#"{"time":120000,"process":3,"type":"invoke","f":"read","key":"register:7","node":"n2","waited":5300}"#,
        r#"{ "process": 3, "type": "ok", "f": "read", "value": [1, [2, null], "x"], "time": 1 }"#,
        r#"{"time":1,"process":3,"type":"fail","f":"cas","value":[-4,5],"error":"no quorum","key":null}"#,
    ];
    for line in usual {
        assert!(takes_json_fast_path(line), "{line}");
    }
}

#[test]
fn an_event_does_not_go_on_in_the_next_line() {
    let line =
        r#"{"time":1, "process":3,"type":"invoke","f":"cas","value":[1, [2,"x"]],"key":null}"#;
    for at in 1..line.len() {
        let (first, second) = line.split_at(at);
        let refused = History::parse(format!("{first}\n{second}\n").as_bytes());
        assert!(matches!(refused, Err(HistoryError::Syntax { line: 1, .. })), "{first}");
    }
}

#[test]
fn a_mistake_is_told_with_its_line_in_the_whole_file() {
    let good = |time: usize| {
        format!(r#"{{"time":{time},"process":{time},"type":"invoke","f":"read","key":"r:1"}}"#)
    };
    let count = 60_000;
    let mut lines: Vec<String> = (0..count).map(good).collect();
    let refusal =
        |lines: &[String]| History::parse(lines.join("\n").as_bytes()).expect_err("refused");
    lines[50_001] = lines[50_001].replace("read\"", "read\",]");
    assert!(matches!(refusal(&lines), HistoryError::Syntax { line: 50_002, column: 58, .. }));
    lines[40_001] = good(40_000);
    assert_eq!(
        refusal(&lines).to_string(),
        "line 40002: process 40000 invokes while its operation of line 40001 is open"
    );
}

#[test]
fn blocks_are_numbered_as_if_one_thread_had_read_them() {
    let line = |n: usize| {
        let (f, key) = (["read", "get", "add"][n % 3], (n * 7919) % 1000);
        format!(
            r#"{{"time":{n},"process":{n},"type":"invoke","f":"{f}","key":"r:{key}","value":[{key},{n}]}}"#
        )
    };
    let text = (0..40_000).map(line).collect::<Vec<_>>().join("\n");
    let whole = parse_as_one_block(&text);
    let history = History::parse(text.as_bytes()).unwrap();
    let entries = history.ledger().entries();
    assert_eq!(whole.len(), entries.len());
    for (parsed, entry) in whole.into_iter().zip(entries) {
        assert_eq!(parsed, (entry.key, entry.argument));
    }
}
