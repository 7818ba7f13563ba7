//! Finds values that were recorded as a number where they were written, and as a text where they
//! were read, or the other way round.
//!
//! Many clients return every value as text. A history recorded without converting it back accuses a
//! correct store: nobody ever wrote `"3"`.

use hashbrown::HashSet;

use crate::event::Function;
use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger, Text};

/// The key that a value belongs to. `None` for transactions, whose keys are not told apart.
type Scope = Option<Text>;

/// Returns a warning with the first such value, or `None` if there is none.
pub fn mixed_types(history: &History) -> Option<String> {
    let ledger = history.ledger();
    if !ledger.words().texts().any(|text| text.parse::<i64>().is_ok()) {
        return None;
    }
    let written = ledger.entries().iter().flat_map(|entry| values(ledger, entry, entry.argument));
    let written: HashSet<(Scope, Datum)> = written.collect();
    let is_mixed = |scope, read, converted| {
        !written.contains(&(scope, read)) && written.contains(&(scope, converted))
    };
    let told = |(scope, read): (Scope, Datum)| match read {
        Datum::Text(text) => {
            let text = ledger.words().str(text);
            let number = text.parse().ok().filter(|number: &i64| number.to_string() == text)?;
            is_mixed(scope, read, Datum::Int(number))
                .then(|| (text.to_owned(), format!("{text:?}")))
        }
        Datum::Int(number) => {
            let text = number.to_string();
            let same = ledger.words().find(&text).map(Datum::Text)?;
            is_mixed(scope, read, same).then(|| (format!("{text:?}"), text))
        }
        _ => None,
    };
    let replies =
        ledger.entries().iter().filter_map(|entry| Some(values(ledger, entry, entry.replied()?)));
    let (wrote, read) = replies.flatten().find_map(told)?;
    Some(format!(
        "{wrote} was written and {read} read, which differ: record both as numbers, or both as texts"
    ))
}

/// Returns `datum` of `entry`; of a transaction, the values and elements in its steps.
fn values(ledger: &Ledger, entry: &Entry, datum: Datum) -> Vec<(Scope, Datum)> {
    if *ledger.function(entry) != Function::Txn {
        return vec![(entry.key, datum)];
    }
    let members = |datum: Datum| ledger.words().members(datum);
    let steps = members(datum).unwrap_or_default().iter();
    let values = steps.filter_map(|step| members(*step)?.get(2));
    values
        .flat_map(|value| members(*value).unwrap_or(std::slice::from_ref(value)))
        .map(|value| (None, *value))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
