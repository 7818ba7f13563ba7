//! The sends and polls of one log, whichever form their history had.

use crate::ledger::{Datum, Entry};

/// The operations on one log, in order of invocation.
#[derive(Default)]
pub(super) struct Partition<'h> {
    pub(super) name: String,
    pub(super) sends: Vec<Send<'h>>,
    pub(super) polls: Vec<Poll<'h>>,
    pub(super) last_seek: Option<&'h Entry>,
    /// The first final operation of a reader that chose its own position, by an offset or a seek.
    pub(super) final_start: Option<&'h Entry>,
}

pub(super) struct Send<'h> {
    pub(super) entry: &'h Entry,
    pub(super) value: Datum,
    pub(super) offset: Option<i64>,
}

#[derive(Clone, Copy)]
pub(super) struct Record {
    pub(super) offset: i64,
    pub(super) value: Datum,
}

/// A poll with a result. It may belong to a transaction that did not commit.
pub(super) struct Poll<'h> {
    pub(super) entry: &'h Entry,
    /// Its rank among the poll steps of the history.
    pub(super) rank: usize,
    pub(super) is_by_subscriber: bool,
    pub(super) start: Start<'h>,
    pub(super) rebalance: Rebalance,
    pub(super) pass: Pass,
    /// Empty if the poll found the end of the log.
    pub(super) records: Vec<Record>,
}

impl Poll<'_> {
    pub(super) fn names_offset(&self) -> bool {
        matches!(self.start, Start::Requested(_))
    }

    /// Returns the offset at which its reader continues.
    pub(super) fn next_offset(&self) -> Option<i64> {
        self.records.last().map(|last| last.offset + 1).or(self.start.next_offset())
    }
}

/// Where a poll has to begin.
#[derive(Clone, Copy, Default)]
pub(super) enum Start<'h> {
    #[default]
    Unknown,
    /// At the offset that the poll asked for.
    Requested(i64),
    /// At the first record.
    Beginning { seek: &'h Entry },
    /// After the offset that the consumer received last.
    After { poll: &'h Entry, offset: i64 },
}

impl Start<'_> {
    /// Returns the lowest offset that may follow.
    pub(super) fn next_offset(self) -> Option<i64> {
        match self {
            Start::Unknown => None,
            Start::Requested(offset) => Some(offset),
            Start::Beginning { .. } => Some(i64::MIN),
            Start::After { offset, .. } => Some(offset.saturating_add(1)),
        }
    }
}

/// How a rebalance of the consumer group can have moved a consumer before a poll.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rebalance {
    #[default]
    Impossible,
    /// Back to its own committed offset.
    Backwards,
    /// To an offset that another consumer committed.
    Anywhere,
}

/// The reading of a log that a poll is part of.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pass {
    /// It may lag.
    #[default]
    Ordinary,
    /// It began with a seek to the beginning, and should find all that earlier polls found.
    Reread,
    /// It is marked as final, and must reach the end.
    Final,
}
