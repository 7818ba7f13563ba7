//! Tests `src/histories/mixed_types.rs`.

use checker::{History, mixed_types};

fn told(wrote: &str, read: &str) -> Option<String> {
    told_for_read_of("x", wrote, read)
}

/// Returns the warning for a write of `x` and a read of `key`.
fn told_for_read_of(key: &str, wrote: &str, read: &str) -> Option<String> {
    let event = |time: u8, kind: &str, f: &str, key: &str, value: &str| {
        format!(
            "{{\"time\":{time},\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"{key}\",\"value\":{value}}}\n"
        )
    };
    let lines = [
        event(1, "invoke", "write", "x", wrote),
        event(2, "ok", "write", "x", wrote),
        event(3, "invoke", "read", key, "null"),
        event(4, "ok", "read", key, read),
    ];
    mixed_types(&History::parse(lines.concat().as_bytes()).unwrap())
}

#[test]
fn one_key_may_hold_numbers_and_another_texts() {
    assert_eq!(told_for_read_of("y", "3", "\"3\""), None);
}

#[test]
fn a_number_that_comes_back_as_a_text_is_named() {
    assert!(told("3", "\"3\"").unwrap().starts_with("3 was written and \"3\" read"));
    assert!(told("\"3\"", "3").unwrap().starts_with("\"3\" was written and 3 read"));
    for (wrote, read) in [("3", "3"), ("3", "\"4\""), ("3", "\"03\""), ("\"3\"", "\"3\"")] {
        assert_eq!(told(wrote, read), None, "{wrote} {read}");
    }
}
