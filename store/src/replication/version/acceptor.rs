//! The record of a key in a `consensus` keyspace: the state of a Paxos acceptor.
//!
//! The join keeps the higher promise and the higher accepted ballot, so anti-entropy, catching up and
//! membership changes carry both like any other record. A join may add a value below the promise.
//! That is safe, because every proposed value builds on all that were chosen at lower ballots, and a
//! join is not counted as a vote.

use std::cmp::Ordering;
use std::fmt;

use super::{Record, Tag};
use crate::bug::Bug;
use crate::operation::Item;

/// The state of a Paxos acceptor for one key. Ballots are [`Tag`]s.
///
/// It also serves as a message: a prepare has only a promise, and an accept has the whole new state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Acceptor {
    /// No lower ballot gets a vote. Never below `accepted`.
    pub promised: Option<Tag>,
    /// The ballot that proposed `item` and `writers`.
    pub accepted: Option<Tag>,
    /// The key's value.
    pub item: Option<Item>,
    /// For each node, the last of its ballots whose writes have led to `item`. A proposer that retries
    /// learns from it whether its earlier attempt took effect.
    pub writers: Vec<Tag>,
}

impl Acceptor {
    /// Whether nothing was accepted, or no higher ballot was promised since. If a majority has the
    /// same such state, its value is the current one.
    pub fn is_undisputed(&self) -> bool {
        self.accepted.is_none() || self.promised == self.accepted
    }

    /// Whether a read may return this state without a ballot, if a majority has it. An expired value
    /// must first be deleted, or a node with a slower clock could return it afterwards.
    pub fn is_readable(&self, now_ms: u64) -> bool {
        self.is_undisputed() && self.item.as_ref().is_none_or(|item| item.is_live(now_ms))
    }

    /// The counter of the promised ballot, or 0.
    pub(crate) fn counter(&self) -> u64 {
        self.promised.as_ref().map_or(0, |ballot| ballot.counter)
    }

    /// Compares the promise with a `ballot`.
    pub(crate) fn compare_promise(&self, ballot: Option<&Tag>) -> Ordering {
        if Bug::BallotReused.is_planted() {
            return self.counter().cmp(&ballot.map_or(0, |ballot| ballot.counter));
        }
        self.promised.as_ref().cmp(&ballot)
    }

    pub(crate) fn join(self, other: Acceptor) -> Acceptor {
        let promised = self.promised.clone().max(other.promised.clone());
        let is_later = (&self.accepted, &self.item, &self.writers)
            >= (&other.accepted, &other.item, &other.writers);
        Acceptor { promised, ..if is_later { self } else { other } }
    }
}

impl From<Acceptor> for Record {
    fn from(acceptor: Acceptor) -> Record {
        Record::Consensus(Box::new(acceptor))
    }
}

impl Record {
    /// Returns `None` for a record of another policy.
    pub fn into_acceptor(self) -> Option<Acceptor> {
        if let Record::Consensus(acceptor) = self { Some(*acceptor) } else { None }
    }
}

impl fmt::Display for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [accepted, promised] = [&self.accepted, &self.promised]
            .map(|ballot| ballot.as_ref().map_or_else(|| "none".to_owned(), Tag::to_string));
        write!(f, "accepted={accepted},promised={promised}")
    }
}
