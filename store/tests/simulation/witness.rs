//! Records what no client can know: the write to which each durable value and each dot belongs.
//!
//! It observes only the disks, so that every value it reports was really stored.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use store::cluster::ring::NodeId;
use store::replication::version::{Context, Dot, Nonce, Record, Siblings, Tag};

use crate::disk::Change;
use crate::letter::Key;
use crate::plan;

/// Global knowledge about a run.
#[derive(Default)]
pub(crate) struct Witness {
    /// The write to which each nonce belongs.
    nonces: BTreeMap<(NodeId, Nonce), u64>,
    /// The value to which each dot belongs; `None` is a tombstone.
    dots: BTreeMap<(Key, Dot), Option<Bytes>>,
    /// Dots that were assigned by a coordinator that is no primary.
    guests: BTreeSet<(Key, Dot)>,
    /// The dot of each write to siblings.
    dot_of: BTreeMap<u64, Dot>,
    /// The tag of each write to a register.
    tag_of: BTreeMap<u64, Tag>,
    /// All values that were ever durable on any disk.
    durable: BTreeSet<u64>,
    /// The tombstones that each node has forgotten, by key.
    forgotten: BTreeMap<(usize, Key), Vec<Record>>,
    /// The delete of each register that was forgotten last.
    last_forgotten: BTreeMap<Key, u64>,
    /// Violated guarantees.
    pub(crate) violations: Vec<String>,
}

/// The number of the write to which a value belongs.
pub(crate) fn number(value: &[u8]) -> u64 {
    let text = std::str::from_utf8(value).expect("values are numbers");
    text.parse().expect("values are numbers")
}

impl Witness {
    /// Records the nonce of the write `number`.
    pub(crate) fn given(&mut self, node: &NodeId, nonce: Nonce, number: u64) {
        assert_eq!(
            self.nonces.insert((node.clone(), nonce), number),
            None,
            "a nonce was used twice"
        );
    }

    /// Records a change that became durable on a disk.
    pub(crate) fn see(&mut self, change: &Change) {
        match change {
            Change::Copy(key, record, given) => {
                if let (Some(dot), Record::Siblings(siblings)) = (given, record) {
                    let live = siblings.live().find(|(live, _)| live == dot);
                    let (_, value) = live.expect("the node that assigned a dot has its value");
                    self.see_given(*key, dot, value);
                }
                self.see_record(*key, record);
            }
            Change::Hint(_, hint) => {
                let key = hint.key.rsplit(|byte| *byte == b':').next();
                let key = number(key.expect("a key has a last part")) as Key;
                self.see_record(key, &hint.record);
            }
            Change::NoHint(_) | Change::Forgotten(..) | Change::Removed(..) => {}
        }
    }

    /// Records that a node forgets a tombstone.
    pub(crate) fn forgets(&mut self, node: usize, key: Key, tombstone: Record) {
        if let Some(tag) = tombstone.tag() {
            self.last_forgotten.insert(key, self.write_of(tag));
        }
        self.forgotten.entry((node, key)).or_default().push(tombstone);
    }

    /// The tombstones of `key` that `node` has forgotten.
    pub(crate) fn forgotten(&self, node: usize, key: Key) -> &[Record] {
        self.forgotten.get(&(node, key)).map_or(&[], Vec::as_slice)
    }

    /// The number of tombstones forgotten on all nodes.
    pub(crate) fn tombstones_forgotten(&self) -> u64 {
        self.forgotten.values().map(|records| records.len() as u64).sum()
    }

    /// The last delete of a register that was forgotten on any node; a read that finds no record
    /// counts as a read of it. Its tag need not be the highest: a node that has become the only
    /// replica of a key since may know no floor, and count from one.
    pub(crate) fn last_forgotten(&self, key: Key) -> Option<u64> {
        self.last_forgotten.get(&key).copied()
    }

    /// Records a write that was numbered by a coordinator that is no primary.
    pub(crate) fn numbered(&mut self, key: Key, siblings: &Siblings) {
        for (dot, value) in siblings.live() {
            self.guests.insert((key, dot.clone()));
            self.see_given(key, &dot, value);
        }
    }

    /// The number of such writes.
    pub(crate) fn writes_of_guests(&self) -> u64 {
        self.guests.len() as u64
    }

    fn see_given(&mut self, key: Key, dot: &Dot, value: Option<&Bytes>) {
        if let Some(value) = value {
            let number = number(value);
            let before = self.dot_of.insert(number, dot.clone());
            if let Some(before) = before.filter(|before| before != dot) {
                self.accuse(
                    key,
                    format!("the write of {number} was done as {before} and as {dot}"),
                );
            }
        }
        if let Some(before) = self.dots.insert((key, dot.clone()), value.cloned())
            && before.as_ref() != value
        {
            self.accuse(key, format!("{dot} was given to {before:?} and to {value:?}"));
        }
    }

    fn see_record(&mut self, key: Key, record: &Record) {
        self.durable.extend(record.values().iter().map(|value| number(value)));
        match record {
            Record::Siblings(siblings) => {
                for (dot, value) in siblings.live() {
                    let given = self.dots.get(&(key, dot.clone()));
                    if given.is_none_or(|given| given.as_ref() != value) {
                        let text =
                            format!("{dot} is held with {value:?}, and was given to {given:?}");
                        self.accuse(key, text);
                    }
                }
            }
            _ if let Some(tag) = record.tag() => {
                let number = self.write_of(tag);
                self.tag_of.entry(number).or_insert_with(|| tag.clone());
            }
            _ => {}
        }
    }

    /// Reports a violation.
    pub(crate) fn accuse(&mut self, key: Key, what: impl std::fmt::Display) {
        self.violations.push(format!("{}: {what}", plan::name(key)));
    }

    /// The number of the register write with this tag.
    pub(crate) fn write_of(&self, tag: &Tag) -> u64 {
        self.nonces[&(tag.node.clone(), tag.nonce)]
    }

    /// Whether any trace of the write `number` was ever durable on any disk.
    pub(crate) fn has_seen(&self, number: u64) -> bool {
        self.durable.contains(&number) || self.tag_of.contains_key(&number)
    }

    /// Whether `context` covers the sibling of the write `number`.
    pub(crate) fn covers(&self, context: &Context, number: u64) -> bool {
        self.dot_of.get(&number).is_some_and(|dot| context.vector().knows(dot))
    }

    /// Whether the causal history of `record` includes the write `number`; `None` if that is
    /// unknown.
    pub(crate) fn knows(&self, record: &Record, number: u64) -> Option<bool> {
        match record {
            Record::Siblings(siblings) => {
                let dot = self.dot_of.get(&number)?;
                Some(siblings.context().vector().knows(dot))
            }
            record => Some(record.tag() >= self.tag_of.get(&number)),
        }
    }
}
