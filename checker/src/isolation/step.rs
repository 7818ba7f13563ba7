//! One step of a transaction: a read, an append or a write of one key.
//!
//! ```text
//! ["append", key, element]    ["r", key, [1, 2]]
//! ["w", key, value]           ["r", key, value]      either may end with the store's version
//! ```

use hashbrown::HashMap;

use crate::event::Function;
use crate::ledger::{Datum, Ended, Entry, Ledger, Text, Words};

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
#[derive(Clone)]
pub(super) struct StepParser<'w> {
    ledger: &'w Ledger,
    words: &'w Words,
    actions: Vec<(Text, Action)>,
    /// The keys of events that are keys of steps. Each operation on one is a transaction of its own.
    pub(super) plain_keys: HashMap<Option<Text>, Datum>,
}

impl<'w> StepParser<'w> {
    pub(super) fn new(ledger: &'w Ledger) -> StepParser<'w> {
        let words = ledger.words();
        let spellings = NAMES.iter().flat_map(|(name, action)| {
            [words.find(name), words.find(&format!(":{name}"))].map(|text| Some((text?, *action)))
        });
        StepParser {
            ledger,
            words,
            actions: spellings.flatten().collect(),
            plain_keys: HashMap::new(),
        }
    }

    /// Returns the key of `entry`, if it is a plain operation on a key of transactions.
    pub(super) fn plain_key(&self, entry: &Entry) -> Option<Datum> {
        self.plain_keys.get(&entry.key).copied()
    }

    /// Returns the database that the keys of the steps of `entry` belong to.
    pub(super) fn database(&self, entry: &Entry) -> Option<Text> {
        entry.key.filter(|_| self.plain_key(entry).is_none())
    }

    /// Replaces `steps` by those of `entry`, and returns whether their reads have results. `None` if the
    /// entry is no transaction.
    pub(super) fn parse(&self, entry: &Entry, steps: &mut Vec<Step>) -> Option<bool> {
        steps.clear();
        if let Some(key) = self.plain_key(entry) {
            return self.parse_plain(entry, key, steps).map(|()| entry.is_ok());
        }
        if let Some(packed) = self.words.packed_steps(entry.reply) {
            steps.extend(packed.iter().map(|step| {
                let action = if step.is_write { Action::Write } else { Action::Read };
                Step {
                    action,
                    key: Datum::Int(step.key),
                    value: Datum::Int(step.value),
                    version: None,
                }
            }));
            return Some(entry.is_ok());
        }
        let Datum::List(list) = self.list(entry)? else { return None };
        for step in self.words.items(list) {
            steps.push(self.step(*step)?);
        }
        // A client that records steps as it runs them may have none for a transaction that timed out.
        if steps.is_empty() && entry.ended == Ended::Info {
            return None;
        }
        Some(entry.is_ok() && matches!(entry.reply, Datum::List(_)))
    }

    /// Returns the value that has the steps of `entry`. The completion is preferred whatever the outcome,
    /// because only it can name values that the transaction computed.
    pub(super) fn list(&self, entry: &Entry) -> Option<Datum> {
        let Datum::List(reply) = entry.reply else { return Some(entry.argument) };
        let (reply, asked) =
            (self.words.items(reply), self.words.members(entry.argument).unwrap_or_default());
        // A reply that leaves out writes would make their values look like garbage.
        let is_complete = reply.len() >= asked.len();
        if entry.is_ok() {
            return is_complete.then_some(entry.reply);
        }
        let has_steps = is_complete && reply.iter().all(|step| self.step(*step).is_some());
        Some(if has_steps { entry.reply } else { entry.argument })
    }

    fn parse_plain(&self, entry: &Entry, key: Datum, steps: &mut Vec<Step>) -> Option<()> {
        let step = |action, value| Step { action, key, value, version: None };
        let written = if entry.argument.is_nil() { entry.reply } else { entry.argument };
        match (self.ledger.function(entry), self.words.members(entry.argument)) {
            (Function::Read, _) => steps.push(step(Action::Read, entry.reply)),
            (Function::Write, _) => steps.push(step(Action::Write, written)),
            (Function::Append, _) => steps.push(step(Action::Append, written)),
            (Function::Delete, _) => steps.push(step(Action::Write, Datum::Nil)),
            (Function::Cas, _) if entry.is_ok() && self.ledger.was_declined(entry) => {}
            (Function::Cas, Some(&[old, new])) => {
                steps.extend([step(Action::Read, old), step(Action::Write, new)]);
            }
            _ => return None,
        }
        Some(())
    }

    /// Parses one step; `None` if `datum` is none.
    pub(super) fn step(&self, datum: Datum) -> Option<Step> {
        let (name, key, value, version) = match *self.words.members(datum)? {
            [name, key] => (name, key, Datum::Nil, None),
            [name, key, value] | [name, key, value, Datum::Nil] => (name, key, value, None),
            [name, key, value, Datum::Int(version)] => (name, key, value, Some(version)),
            _ => return None,
        };
        let name = name.spelling()?;
        let (_, action) = self.actions.iter().find(|(known, _)| *known == name)?;
        Some(Step { action: *action, key, value, version })
    }
}
