//! One step of a transaction: a read, an append or a write of one key.
//!
//! ```text
//! ["append", key, element]    ["r", key, [1, 2]]
//! ["w", key, value]           ["r", key, value]      either may end with the store's version
//! ```

use crate::ledger::{Datum, Ended, Entry, Text, Words};

/// What a step does to its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Read,
    Append,
    Write,
}

/// The names of actions, as strings and as keywords of EDN.
const NAMES: [(&str, Action); 5] = [
    ("r", Action::Read),
    ("append", Action::Append),
    ("w", Action::Write),
    ("read", Action::Read),
    ("write", Action::Write),
];

/// One step of a transaction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) key: Datum,
    pub(super) value: Datum,
    /// The version that the store gave the value. A higher one is later.
    pub(super) version: Option<i64>,
}

/// Parses the steps in the values of one history.
pub(super) struct StepParser<'w> {
    words: &'w Words,
    actions: Vec<(Text, Action)>,
}

impl<'w> StepParser<'w> {
    pub(super) fn new(words: &'w Words) -> StepParser<'w> {
        let spellings = NAMES.iter().flat_map(|(name, action)| {
            [words.find(name), words.find(&format!(":{name}"))].map(|text| Some((text?, *action)))
        });
        StepParser { words, actions: spellings.flatten().collect() }
    }

    /// Returns the unparsed steps of `entry`, and whether their reads have results. `None` if the
    /// entry has no list.
    pub(super) fn list(&self, entry: &Entry) -> Option<(&'w [Datum], bool)> {
        match (entry.ended, entry.argument, entry.reply) {
            (Ended::Ok, _, Datum::List(reply)) => Some((self.words.items(reply), true)),
            (_, Datum::List(list), _) | (_, _, Datum::List(list)) => {
                Some((self.words.items(list), false))
            }
            _ => None,
        }
    }

    /// Parses one step; `None` if `datum` is none.
    pub(super) fn step(&self, datum: Datum) -> Option<Step> {
        let (name, key, value, version) = match *self.words.members(datum)? {
            [Datum::Text(name), key] => (name, key, Datum::Nil, None),
            [Datum::Text(name), key, value] | [Datum::Text(name), key, value, Datum::Nil] => {
                (name, key, value, None)
            }
            [Datum::Text(name), key, value, Datum::Int(version)] => {
                (name, key, value, Some(version))
            }
            _ => return None,
        };
        let (_, action) = self.actions.iter().find(|(known, _)| *known == name)?;
        Some(Step { action: *action, key, value, version })
    }
}
