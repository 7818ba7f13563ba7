//! Tests `src/format/tuples.rs`.

use checker::test_support::{Form, ParsedEvent, Tuples, forms, tells};
use checker::{Independent, Kind, Process};

fn asked<'t>(f: &'t str, value: &'t str) -> ParsedEvent<'t> {
    ParsedEvent {
        line: 1,
        time: None,
        process: Process::Client(0),
        kind: Kind::Invoke,
        f: f.into(),
        key: None,
        key_literal: None,
        value: forms(value).expect("EDN").remove(0),
        node: None,
        version: None,
        error: None,
    }
}

#[test]
fn the_first_operation_that_can_be_read_in_one_way_tells() {
    let told = |f: &str, value: &str| tells(&asked(f, value));
    assert_eq!([told("read", "nil"), told("read", "[1 nil]")], [Some(false), Some(true)]);
    assert_eq!([told("cas", "[1 2]"), told("cas", "[1 [2 3]]")], [Some(false), Some(true)]);
    assert_eq!([told("acquire", "nil"), told("acquire", "[1 nil]")], [Some(false), Some(true)]);
    assert_eq!([told("write", "3"), told("write", "[1 3]")], [Some(false), None]);
    assert_eq!([told("txn", "[[:r 1 nil] [:w 2 3]]"), told("add", "[1 2]")], [Some(false), None]);
    assert_eq!(told("write", "#jepsen.independent.Tuple{:key 1, :value 2}"), Some(true));
}

#[test]
fn a_completion_without_value_keeps_the_key_of_its_invocation() {
    let mut tuples = Tuples::new(Independent::Yes);
    let mut write = asked("write", "[7 3]");
    tuples.split(0, &mut write);
    assert_eq!((write.key.as_deref(), write.value), (Some("7"), Form::Int(3)));
    let mut lost = ParsedEvent { kind: Kind::Info, ..asked("write", ":timed-out") };
    tuples.split(0, &mut lost);
    assert_eq!((lost.key.as_deref(), lost.value), (Some("7"), Form::Keyword(":timed-out".into())));
}

#[test]
fn a_key_is_kept_for_the_operation_that_asked_for_it_and_for_no_other() {
    let mut tuples = Tuples::new(Independent::Yes);
    tuples.split(0, &mut asked("read", "[1 nil]"));
    tuples.split(0, &mut ParsedEvent { key: Some("2".into()), ..asked("read", "nil") });
    let mut reply = ParsedEvent { kind: Kind::Ok, ..asked("read", "5") };
    tuples.split(0, &mut reply);
    assert_eq!((reply.key, reply.value), (None, Form::Int(5)));
}

#[test]
fn a_set_of_two_is_no_tuple() {
    let mut tuples = Tuples::new(Independent::Yes);
    tuples.split(0, &mut asked("read", "[1 nil]"));
    let mut reply = ParsedEvent { kind: Kind::Ok, ..asked("read", "#{1 2}") };
    tuples.split(0, &mut reply);
    assert_eq!(reply.value, Form::Set(vec![Form::Int(1), Form::Int(2)]));
}

#[test]
fn nil_is_a_key_like_any_other() {
    let mut tuples = Tuples::new(Independent::Yes);
    let reply = ParsedEvent { kind: Kind::Ok, ..asked("read", "[nil 3]") };
    for (mut event, value) in [(asked("read", "[nil nil]"), Form::Nil), (reply, Form::Int(3))] {
        tuples.split(0, &mut event);
        assert_eq!((event.key.as_deref(), event.value), (Some("nil"), value));
    }
}
