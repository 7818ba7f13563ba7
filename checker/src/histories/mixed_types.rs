//! Finds values that were recorded as a number or keyword where they were written, and as a text where
//! they were read, or the other way round.
//!
//! Many clients return every value as text. A history recorded without converting it back accuses a
//! correct store: nobody ever wrote `"3"`.

use hashbrown::HashSet;

use crate::event::Function;
use crate::histories::prose::abbreviate;
use crate::history::History;
use crate::ledger::{Datum, Entry, Ledger, Text, Words};

/// The key that a value belongs to. `None` for transactions, whose keys are not told apart.
type Scope = Option<Text>;

/// Returns a warning with the first such value, or `None` if there is none.
pub fn mixed_types(history: &History) -> Option<String> {
    let ledger = history.ledger();
    let words = ledger.words();
    let may_be_literal =
        |text: &str| text.starts_with(|it| matches!(it, ':' | '#' | '-' | '0'..='9'));
    let has_text = |entry: &Entry| {
        let mut all =
            values(ledger, entry, entry.argument).chain(values(ledger, entry, entry.reply));
        all.any(|(_, value)| matches!(value, Datum::Text(_)))
    };
    if !words.texts().any(may_be_literal) || !ledger.entries().iter().any(has_text) {
        return None;
    }
    let written = ledger.entries().iter().flat_map(|entry| values(ledger, entry, entry.argument));
    let written: HashSet<(Scope, Datum)> = written.collect();
    let mixed = |(scope, read): (Scope, Datum)| {
        let converted = convert(words, read)?;
        (!written.contains(&(scope, read)) && written.contains(&(scope, converted)))
            .then_some([converted, read])
    };
    let replies =
        ledger.entries().iter().filter_map(|entry| Some(values(ledger, entry, entry.replied()?)));
    let [wrote, read] =
        replies.flatten().find_map(mixed)?.map(|it| abbreviate(&ledger.value(it).to_string()));
    let others = if wrote.contains(':') { "keywords" } else { "numbers" };
    Some(format!(
        "{wrote} was written and {read} read, which differ: record both as {others}, or both as strings"
    ))
}

/// Converts a text to the number or keyword with its spelling, and the other way round.
fn convert(words: &Words, datum: Datum) -> Option<Datum> {
    match datum {
        Datum::Text(text) => {
            let spelling = words.str(text);
            let number = spelling.parse().ok().filter(|it: &i64| it.to_string() == spelling);
            Some(number.map_or(Datum::Literal(text), Datum::Int))
        }
        Datum::Literal(text) => Some(Datum::Text(text)),
        Datum::Int(number) => words.find(&number.to_string()).map(Datum::Text),
        _ => None,
    }
}

/// Returns `datum` of `entry` or its elements; of a transaction, the values and elements in its steps.
fn values(ledger: &Ledger, entry: &Entry, datum: Datum) -> impl Iterator<Item = (Scope, Datum)> {
    let members = |datum: Datum| ledger.words().members(datum);
    let (scope, steps, whole) = match ledger.function(entry) {
        Function::Txn => (None, members(datum), None),
        _ => (entry.key, None, Some(datum)),
    };
    let values =
        steps.into_iter().flatten().filter_map(move |step| members(*step)?.get(2).copied());
    values
        .chain(whole)
        .flat_map(move |value| members(value).into_iter().flatten().copied().chain([value]))
        .map(move |value| (scope, value))
}
