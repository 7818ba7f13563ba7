//! The disk of a simulated node: durable data, and writes in progress.
//!
//! Writes become durable after a while, in the order in which they were queued. A crash loses those
//! that are not durable, except for a random number of the oldest: these may be on the disk
//! although their completion was never reported.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use store::replication::hint::{Hint, HintId};
use store::replication::request::Reply;
use store::replication::version::{Dot, Record};

use crate::agenda::Micros;
use crate::letter::{Key, Return};

/// A change of the data on disk.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    /// Stores the record of a key; with the dot, if this node assigned one.
    Copy(Key, Record, Option<Dot>),
    /// Forgets the tombstone of a key, and raises the floor to this counter.
    Forgotten(Key, u64),
    /// Removes a misplaced record that its replicas have, and raises the floor to this counter.
    Removed(Key, u64),
    /// Stores a hint.
    Hint(u64, Hint),
    /// Removes a hint.
    NoHint(u64),
}

/// The action after a change has become durable.
#[derive(Clone, Debug)]
pub(crate) enum Then {
    /// Nothing.
    Nothing,
    /// Answer the request that caused it.
    Reply(Return, Reply),
    /// Remove a hint whose owner is this node itself, and whose record was joined with its own
    /// copy.
    TookOver(HintId),
    /// After joining the copy of another replica: send the result back if that one has an older
    /// record.
    Fetched {
        /// The other replica.
        other: usize,
        /// The key.
        key: Key,
        /// The record of the other replica.
        theirs: Option<Record>,
        /// When the copy was requested.
        began: Micros,
    },
}

/// The disk of a node.
#[derive(Clone, Default)]
pub(crate) struct Disk {
    /// The records of this node.
    pub(crate) copies: BTreeMap<Key, Record>,
    /// The highest counter forgotten with a tombstone.
    pub(crate) floor: u64,
    /// Hints, in the order in which they were taken.
    pub(crate) hints: BTreeMap<u64, Hint>,
    /// Writes in progress, oldest first.
    flying: VecDeque<(Change, Then)>,
}

impl Disk {
    /// A copy without the writes in progress.
    pub(crate) fn durable(&self) -> Disk {
        Disk { flying: VecDeque::new(), ..self.clone() }
    }

    /// The newest record of a key, durable or not, which the next write must build on.
    pub(crate) fn newest(&self, key: Key) -> Option<&Record> {
        let flying = self.flying.iter().rev().find_map(|(change, _)| match change {
            Change::Copy(of, record, _) if *of == key => Some(Some(record)),
            Change::Forgotten(of, _) | Change::Removed(of, _) if *of == key => Some(None),
            _ => None,
        });
        flying.unwrap_or_else(|| self.copies.get(&key))
    }

    /// Whether a write of `key` is in progress.
    pub(crate) fn is_flying(&self, key: Key) -> bool {
        let is_of = |change: &Change| match change {
            Change::Copy(of, ..) | Change::Forgotten(of, _) | Change::Removed(of, _) => *of == key,
            Change::Hint(..) | Change::NoHint(_) => false,
        };
        self.flying.iter().any(|(change, _)| is_of(change))
    }

    /// Queues a change.
    pub(crate) fn hand_over(&mut self, change: Change, then: Then) {
        self.flying.push_back((change, then));
    }

    /// Completes the oldest write in progress.
    pub(crate) fn land(&mut self) -> Option<(Change, Then)> {
        let (change, then) = self.flying.pop_front()?;
        match change.clone() {
            Change::Copy(key, record, _) => drop(self.copies.insert(key, record)),
            Change::Forgotten(key, floor) | Change::Removed(key, floor) => {
                self.copies.remove(&key);
                self.floor = self.floor.max(floor);
            }
            Change::Hint(number, hint) => drop(self.hints.insert(number, hint)),
            Change::NoHint(number) => drop(self.hints.remove(&number)),
        }
        Some((change, then))
    }

    /// The number of removed hints whose removal is not durable, so that they would return after a
    /// crash.
    pub(crate) fn hints_leaving(&self) -> usize {
        self.flying.iter().filter(|(change, _)| matches!(change, Change::NoHint(_))).count()
    }

    /// Completes all writes in progress. *Returns* their changes.
    pub(crate) fn close(&mut self) -> Vec<Change> {
        std::iter::from_fn(|| Some(self.land()?.0)).collect()
    }

    /// Simulates a power loss. *Returns* the changes that became durable without being reported.
    pub(crate) fn crash(&mut self, random: &mut ChaCha8Rng) -> Vec<Change> {
        let survive = random.random_range(0..=self.flying.len());
        let survived = (0..survive).filter_map(|_| Some(self.land()?.0)).collect();
        self.flying.clear();
        survived
    }
}
