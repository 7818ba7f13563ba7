//! The compact table of all operations that checkers compute with: a million operations take 72 MB.
//!
//! An [`Entry`] is one operation, with texts and lists replaced by numbers, so that it can be
//! copied and compared directly. Each distinct text and list is stored once, in [`Words`]. Rare
//! details (the version of a replica, the error of a request) are stored separately, and take no
//! space in a history without any. Reports visit [`OperationRef`]s. Witnesses use [`Operation`]s,
//! which are built from single entries.
//!
//! ```text
//! lines of a file -> Event -> Entry          (history, format)
//! Entry -> checkers -> numbers of entries -> Operation -> witness, report
//! ```

mod datum;
mod entry;
mod operation_ref;
mod packed;
mod words;

use std::collections::BTreeMap;

pub use datum::{Datum, List, Text};
pub use entry::{Ended, Entry};
pub use operation_ref::OperationRef;
pub(crate) use packed::PackedStep;
pub use words::{Translation, Words};

use crate::event::{Function, Value};
use crate::keyspace::Keyspace;
use crate::operation::{Operation, Outcome};

/// All operations of a history, sorted by invocation.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    entries: Vec<Entry>,
    words: Words,
    functions: Vec<Function>,
    /// The index of each function, by whether it has the final marker.
    function_indexes: BTreeMap<(Function, bool), u16>,
    /// Indexes of functions that were invoked with the final marker, after all was at rest.
    finals: Vec<u16>,
    /// The details of each operation, up to the last one that has any.
    asides: Vec<Aside>,
    /// How many nanoseconds before its invocation each operation was due. Shorter than `entries` if the
    /// last ones did not wait, and empty for most histories.
    waits: Vec<u64>,
    /// Whether the file has no times, so that line numbers stand for them.
    untimed: bool,
    /// Whether the file orders only the operations of each process.
    lacks_real_time: bool,
    initial: Initial,
}

/// What registers held before the first line.
#[derive(Clone, Debug, Default)]
struct Initial {
    of_all: Datum,
    /// Registers with a different initial value.
    of_key: BTreeMap<Option<Text>, Datum>,
}

/// Rare details of an operation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Aside {
    /// The version that a replica read returned.
    pub(crate) version: Option<Text>,
    /// Why the operation ended as `fail` or `info`.
    pub(crate) error: Option<Text>,
}

/// The operations on one key.
#[derive(Clone, Debug, PartialEq)]
pub struct OfKey {
    /// The key; `None` for operations without one.
    pub key: Option<Text>,
    /// Numbers of the entries, ascending and therefore sorted by invocation.
    pub entries: Vec<u32>,
}

impl Ledger {
    /// Returns every operation, sorted by invocation.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Returns the entry with this number.
    pub fn entry(&self, number: u32) -> &Entry {
        &self.entries[number as usize]
    }

    /// Returns the texts and lists that entries refer to.
    pub fn words(&self) -> &Words {
        &self.words
    }

    /// Returns the function of `entry`.
    pub fn function(&self, entry: &Entry) -> &Function {
        &self.functions[usize::from(entry.f)]
    }

    /// Whether `entry` is marked as final, which means that it ran after all was at rest.
    pub fn is_final(&self, entry: &Entry) -> bool {
        self.finals.contains(&entry.f)
    }

    /// Whether `entry` stands for a drain whose dequeues were recorded one by one. It is then an
    /// empty dequeue by the complement of their process number.
    pub(crate) fn is_itemized_drain(&self, entry: &Entry) -> bool {
        !entry.process < entry.process && self.functions.contains(&Function::Drain)
    }

    /// Whether `entry` belongs to Jepsen's Kafka workload, whose consumers may continue after `info`.
    pub(crate) fn is_kafka(&self, entry: &Entry) -> bool {
        let first = |list| self.words().members(list)?.first().copied();
        let step = first(entry.argument).and_then(first).and_then(Datum::spelling);
        let step = step.map(|name| self.words().str(name).trim_start_matches(':'));
        matches!(
            (self.function(entry).name(), step),
            ("assign" | "subscribe", _) | ("send" | "poll" | "txn", Some("send" | "poll"))
        )
    }

    /// Returns the names of the fields of a map, without the colons of keywords.
    pub(crate) fn field_names(&self, map: Datum) -> impl Iterator<Item = &str> {
        self.words.members(map).into_iter().flatten().filter_map(|field| {
            let [name, _] = self.words.members(*field)? else { return None };
            Some(self.words.str(name.spelling()?).trim_start_matches(':'))
        })
    }

    /// Whether `datum` is a number of any size or precision.
    pub(crate) fn is_number(&self, datum: Datum) -> bool {
        match datum {
            Datum::Literal(text) => !self.words.str(text).starts_with(':'),
            other => other.number().is_some(),
        }
    }

    /// Whether `entry` certainly changed nothing: it failed, or it was a conditional operation (a
    /// compare-and-set, a lock) with the reply `false`.
    pub fn was_declined(&self, entry: &Entry) -> bool {
        let may_be = || {
            matches!(self.function(entry), Function::Cas | Function::Acquire | Function::Release)
        };
        !entry.may_have_happened() || entry.replied() == Some(Datum::Bool(false)) && may_be()
    }

    /// Returns every function of the history by first appearance, indexed by [`Entry::f`].
    pub fn functions(&self) -> &[Function] {
        &self.functions
    }

    /// Returns the key of `entry`; empty if it has none.
    pub fn key(&self, entry: &Entry) -> &str {
        self.name(entry.key)
    }

    fn name(&self, key: Option<Text>) -> &str {
        key.map_or("", |key| self.words.str(key))
    }

    /// Returns what the register `key` held before the first line.
    pub fn initial(&self, key: Option<Text>) -> Datum {
        let Initial { of_all, of_key } = &self.initial;
        if of_key.is_empty() { *of_all } else { of_key.get(&key).copied().unwrap_or(*of_all) }
    }

    /// Sets what all registers held before the first line. Returns `None` for a note, which no
    /// register can hold.
    pub(crate) fn begin_with(&mut self, value: &Value) -> Option<()> {
        self.initial = Initial { of_all: self.words.datum(value)?, ..Initial::default() };
        Some(())
    }

    /// Sets what the register `key` held before the first line. Returns `None` for a note.
    pub(crate) fn begin_key_with(&mut self, key: Option<Text>, value: &Value) -> Option<()> {
        self.initial.of_key.insert(key, self.words.datum(value)?);
        Some(())
    }

    /// Returns every key, ascending; the empty name stands for operations without one.
    pub fn keys(&self) -> Vec<&str> {
        let mut seen = vec![false; self.words.texts().len() + 1];
        let first_uses = self.entries.iter().filter(|entry| {
            !std::mem::replace(&mut seen[entry.key.map_or(0, |key| key.index() + 1)], true)
        });
        let mut keys: Vec<&str> = first_uses.map(|entry| self.key(entry)).collect();
        #[expect(
            clippy::stable_sort_primitive,
            reason = "it finds the long ascending runs of numbered keys"
        )]
        keys.sort();
        keys
    }

    /// Groups the operations of `keyspace` by key. Keys ascend by name, and the operations of each
    /// are sorted by invocation.
    pub fn by_key(&self, keyspace: &Keyspace) -> Vec<OfKey> {
        let key_of = |slot: usize| slot.checked_sub(1).map(|index| Text::at(index as u32));
        let slot_of = |key: Option<Text>| key.map_or(0, |key| key.index() + 1);
        let mut numbers: Vec<Vec<u32>> = Vec::new();
        for (number, entry) in (0..).zip(&self.entries) {
            let slot = slot_of(entry.key);
            if slot >= numbers.len() {
                numbers.resize(slot + 1, Vec::new());
            }
            numbers[slot].push(number);
        }
        let used = numbers.into_iter().enumerate().filter(|(_, entries)| !entries.is_empty());
        let keys = used.map(|(slot, entries)| OfKey { key: key_of(slot), entries });
        let mut keys: Vec<OfKey> = keys.filter(|of| keyspace.covers(self.name(of.key))).collect();
        keys.sort_by(|a, b| self.name(a.key).cmp(self.name(b.key)));
        keys
    }

    /// Returns the version that replica read `number` returned, if any.
    pub fn version(&self, number: u32) -> Option<&str> {
        self.asides.get(number as usize)?.version.map(|version| self.words.str(version))
    }

    /// Returns why operation `number` ended as `fail` or `info`, if recorded.
    pub fn error(&self, number: u32) -> Option<&str> {
        self.asides.get(number as usize)?.error.map(|error| self.words.str(error))
    }

    /// Returns how many nanoseconds before its invocation operation `number` was due; 0 if it was due at
    /// no particular time.
    pub fn waited(&self, number: u32) -> u64 {
        self.waits.get(number as usize).copied().unwrap_or_default()
    }

    /// Builds the full operation with this number.
    pub fn operation(&self, number: u32) -> Operation {
        let entry = self.entry(number);
        let aside = self.asides.get(number as usize).copied().unwrap_or_default();
        let text = |text: Option<Text>| text.map(|text| self.words.str(text).to_owned());
        Operation {
            process: entry.process,
            f: self.function(entry).clone(),
            key: text(entry.key),
            argument: self.value(entry.argument),
            outcome: match entry.ended {
                Ended::Ok => Outcome::Ok(self.reply(entry)),
                Ended::Fail => Outcome::Fail,
                Ended::Info => Outcome::Info,
            },
            invoked: entry.invoked as usize,
            completed: entry.completed_at().map(|_| entry.completed as usize),
            began: entry.began_at,
            waited: self.waited(number),
            ended: entry.completed_at(),
            node: text(entry.node),
            version: text(aside.version),
            error: text(aside.error),
            untimed: self.untimed,
        }
    }

    /// Returns the reply of `entry` with its texts. The elements of a set are sorted; those of a
    /// list that was appended to keep their order.
    fn reply(&self, entry: &Entry) -> Value {
        let mut reply = self.value(entry.reply);
        let is_appended = self.functions.contains(&Function::Append);
        let is_one_value =
            matches!(self.function(entry), Function::Cas | Function::Enqueue | Function::Dequeue);
        if let Value::Set(elements) = &mut reply
            && !(is_appended || is_one_value)
        {
            elements.sort_unstable();
        }
        reply
    }

    /// Converts `datum` to a value with its text.
    pub fn value(&self, datum: Datum) -> Value {
        match datum {
            Datum::Nil => Value::Nil,
            Datum::Bool(truth) => Value::Bool(truth),
            Datum::Int(number) => Value::Int(number),
            Datum::Text(text) => Value::Text(self.words.str(text).to_owned()),
            Datum::Literal(text) => Value::Literal(self.words.str(text).to_owned()),
            Datum::List(list) => {
                let members = self.words.items(list);
                let numbers: Option<Vec<i64>> =
                    members.iter().map(|datum| datum.number()).collect();
                let written = || members.iter().map(|datum| self.value(*datum)).collect();
                numbers.map_or_else(|| Value::List(written()), Value::Set)
            }
        }
    }

    /// Whether the history has no times. Then the times of its entries are line numbers, from one.
    pub fn is_untimed(&self) -> bool {
        self.untimed
    }

    pub(crate) fn set_untimed(&mut self) {
        self.untimed = true;
    }

    /// Whether the order of lines of different processes is that of real time.
    pub(crate) fn has_real_time(&self) -> bool {
        !self.lacks_real_time
    }

    pub(crate) fn forget_real_time(&mut self) {
        self.lacks_real_time = true;
    }

    /// Sets every time to the beginning of the run.
    pub(crate) fn clear_times(&mut self) {
        for entry in &mut self.entries {
            (entry.began_at, entry.ended_at) = (0, 0);
        }
    }

    pub(crate) fn words_mut(&mut self) -> &mut Words {
        &mut self.words
    }

    /// Returns the index of `f` in the list of functions, and adds `f` if it is new. A function
    /// with the final marker has an index of its own. `None` if there are too many functions.
    pub(crate) fn number_of(&mut self, f: &Function, is_final: bool) -> Option<u16> {
        let key = (f.clone(), is_final);
        if let Some(known) = self.function_indexes.get(&key) {
            return Some(*known);
        }
        let number = u16::try_from(self.functions.len()).ok()?;
        self.functions.push(f.clone());
        self.function_indexes.insert(key, number);
        if is_final {
            self.finals.push(number);
        }
        Some(number)
    }

    pub(crate) fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn entry_mut(&mut self, number: u32) -> &mut Entry {
        &mut self.entries[number as usize]
    }

    pub(crate) fn add_wait(&mut self, number: u32, waited: u64) {
        if waited > 0 {
            self.waits.resize(number as usize, 0);
            self.waits.push(waited);
        }
    }

    pub(crate) fn add_aside(&mut self, number: u32, aside: Aside) {
        if aside != Aside::default() {
            let index = number as usize;
            self.asides.resize(self.asides.len().max(index + 1), Aside::default());
            self.asides[index] = aside;
        }
    }
}
