//! Reads version 1 of the bundled store's events and traces. The fixture's n3 ran on another host.

use checker::History;
use results::RunDirectory;
use results::events::{Filter, OutputFormat, RunEvents};

/// Returns the lines of `schism logs` that contain `part`.
fn lines(filter: &Filter, part: &str) -> Vec<String> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata/store-events-1");
    let run = RunDirectory::open(std::path::Path::new(path)).expect("the fixture is a run");
    let history = History::parse(&include_bytes!("../../testdata/stale-read.invalid.jsonl")[..])
        .expect("the fixture is a history");
    let mut out = Vec::new();
    RunEvents::load(&run, &history)
        .expect("the events load")
        .write(filter, OutputFormat::Text, &mut out)
        .expect("a vector is writable");
    let text = String::from_utf8(out).expect("the output is text");
    text.lines().filter(|it| it.contains(part)).map(|it| it.trim().to_owned()).collect()
}

#[test]
fn events_are_on_the_clock_of_the_history_and_a_key_selects_its_own() {
    let all = [
        "0.250 n1  ~ suspects n2",
        "0.320 n2  ~ stores a hint of register:7 for n1",
        r"0.330 n2  ~ stores a hint of a b\n\u202e##\u005berror] for n1",
        "0.340 n2  ~ hint-stored: 17 more, not listed",
        "0.400 n3  ~ sends register:7 to n2 by read repair",
        "0.800 n2  ~ sends register:7 to n1 by Merkle repair",
        "5.000 n2  ~ hands off a hint of register:7 to n1",
    ];
    let mut filter = Filter::default();
    assert_eq!(lines(&filter, " ~ "), all);
    filter.key = Some("register:7".to_owned());
    filter.nodes = vec!["n1".to_owned()];
    assert_eq!(lines(&filter, " ~ "), [all[0], all[1], all[5], all[6]]);
}

#[test]
fn an_operation_gets_a_trace_only_if_no_other_could_be_its_own() {
    let mut filter = Filter::default();
    filter.all_operations = true;
    let trace = |process: u32| {
        let line = lines(&filter, &format!("process {process} ends")).remove(0);
        line.split_once(" [").map(|(_, rest)| rest.trim_end_matches(']').to_owned())
    };
    assert_eq!(trace(2).unwrap(), "acknowledged by n2, n4 for n3", "a forwarded write");
    assert_eq!(trace(9).unwrap(), "answered by n2, n3", "two traces that agree");
    assert_eq!(trace(5), None, "two traces that differ");
    assert_eq!(trace(3), None, "the file became full meanwhile");
    assert_eq!(trace(4), None, "a timeout");
}
