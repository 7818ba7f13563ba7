//! One step of a transaction: a read, an append or a write of one key.
//!
//! ```text
//! ["append", key, element]    ["r", key, [1, 2]]
//! ["w", key, value]           ["r", key, value]      either may end with the store's version
//! ["select", value, [keys]]                          a predicate read, which becomes several reads
//! ```

use hashbrown::HashMap;

use super::predicate::Predicates;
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
    /// Whether this is a predicate read, or one of the reads that it stands for.
    pub(super) is_select: bool,
}

/// Parses the steps in the values of one history.
#[derive(Clone)]
pub(super) struct StepParser<'w> {
    ledger: &'w Ledger,
    words: &'w Words,
    actions: Vec<(Text, Action)>,
    /// The spellings of `select` that occur in the history.
    select_names: Vec<Text>,
    predicates: Predicates,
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
            select_names: ["select", ":select"].iter().filter_map(|it| words.find(it)).collect(),
            predicates: Predicates::default(),
            plain_keys: HashMap::new(),
        }
    }

    /// Finds the keys that the predicate reads of `entries` may match. Returns what goes unchecked.
    pub(super) fn index_predicates(&mut self, entries: &[u32]) -> Option<String> {
        if self.select_names.is_empty() {
            return None;
        }
        let (ledger, mut steps) = (self.ledger, Vec::new());
        for entry in entries.iter().map(|number| ledger.entry(*number)) {
            let has_results = self.parse_as_recorded(entry, &mut steps) == Some(true);
            let database = self.database(entry);
            for step in steps.iter().filter(|it| has_results || it.action != Action::Read) {
                self.predicates.add(ledger, database, step);
            }
        }
        self.predicates.drop_ambiguous(ledger.initial(None))
    }

    pub(super) fn has_predicates(&self) -> bool {
        !self.predicates.is_empty()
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
        let has_results = self.parse_as_recorded(entry, steps)?;
        if !self.select_names.is_empty() && steps.iter().any(|it| it.is_select) {
            for step in std::mem::take(steps) {
                // Versions are looked up by the position of their step, which changes here.
                let step = Step { version: None, ..step };
                if !step.is_select {
                    steps.push(step);
                } else if has_results {
                    steps.extend(self.predicates.reads(self.ledger, self.database(entry), step)?);
                }
            }
        }
        Some(has_results)
    }

    fn parse_as_recorded(&self, entry: &Entry, steps: &mut Vec<Step>) -> Option<bool> {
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
                    is_select: false,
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
        // A reply that leaves out or changes writes would make their values look like garbage, or hide their loss.
        let mut replied = reply.iter();
        let is_complete = asked.iter().all(|asked| replied.any(|done| self.answers(*done, *asked)));
        if entry.is_ok() {
            return is_complete.then_some(entry.reply);
        }
        let has_steps = is_complete && reply.iter().all(|step| self.step(*step).is_some());
        Some(if has_steps { entry.reply } else { entry.argument })
    }

    /// Whether the step `done` of a reply can be the step `asked` of its invocation. An invocation may have a
    /// placeholder for what the client computes: nil for a key, and anything but a positive integer for a value.
    #[inline]
    fn answers(&self, done: Datum, asked: Datum) -> bool {
        if done == asked {
            return true;
        }
        let (Some(done), Some(asked)) = (self.step(done), self.step(asked)) else { return true };
        let is_other_value = asked.action != Action::Read
            && matches!(asked.value, Datum::Int(1..))
            && done.value != asked.value;
        (done.action, done.is_select) == (asked.action, asked.is_select)
            && (done.key == asked.key || asked.key.is_nil())
            && !is_other_value
    }

    fn parse_plain(&self, entry: &Entry, key: Datum, steps: &mut Vec<Step>) -> Option<()> {
        let step = |action, value| Step { action, key, value, version: None, is_select: false };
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
        let (action, is_select) = match self.actions.iter().find(|(known, _)| *known == name) {
            Some((_, action)) => (*action, false),
            None if self.select_names.contains(&name) => (Action::Read, true),
            None => return None,
        };
        Some(Step { action, key, value, version, is_select })
    }
}
