//! Tracks where a Kafka consumer has to continue in each log.
//!
//! A consumer keeps its position in the logs that an `assign` or `subscribe` names again, and
//! returns to it after a transaction that does not commit. Logs are identified by their index.

use std::collections::BTreeMap;

use super::partition::{Pass, Poll, Rebalance, Start};
use crate::ledger::Entry;

#[derive(Clone, Default)]
pub(super) struct Consumer<'h> {
    pub(super) is_subscribed: bool,
    pub(super) cursors: BTreeMap<usize, Cursor<'h>>,
    /// The logs in which its last assignment went to the beginning.
    pub(super) rewound_logs: Vec<usize>,
}

/// A consumer's position in one log.
#[derive(Clone, Copy, Default)]
pub(super) struct Cursor<'h> {
    pub(super) start: Start<'h>,
    pub(super) rebalance: Rebalance,
    pub(super) pass: Pass,
    /// The index among the log's polls of the last empty one from here that was not final.
    empty_poll: Option<usize>,
    /// The index of the last empty one that was final.
    empty_final_poll: Option<usize>,
}

impl<'h> Cursor<'h> {
    pub(super) fn at(offset: i64) -> Cursor<'h> {
        Cursor { start: Start::Requested(offset), ..Cursor::default() }
    }

    /// Returns a poll from this position, without records.
    pub(super) fn poll(&self, entry: &'h Entry, pass: Pass, rank: usize) -> Poll<'h> {
        let Cursor { start, rebalance, .. } = *self;
        let pass = pass.max(self.pass);
        Poll { entry, rank, is_by_subscriber: false, start, rebalance, pass, records: Vec::new() }
    }

    /// Adds an empty poll, if it shows where the log ends. It replaces an earlier one from the same
    /// position, which shows no more. Otherwise memory would grow with logs times polls.
    pub(super) fn add_empty_poll(&mut self, polls: &mut Vec<Poll<'h>>, poll: Poll<'h>) {
        let earlier = match (poll.pass, poll.rebalance) {
            (Pass::Ordinary, _) | (_, Rebalance::Anywhere) => return,
            (Pass::Reread, _) => &mut self.empty_poll,
            (Pass::Final, _) => &mut self.empty_final_poll,
        };
        let index = *earlier.get_or_insert(polls.len());
        match polls.get_mut(index) {
            Some(earlier) => *earlier = poll,
            None => polls.push(poll),
        }
    }
}

impl<'h> Consumer<'h> {
    pub(super) fn assign(&mut self, logs: &[usize], pass: Pass, seek: Option<&'h Entry>) {
        let previous = std::mem::take(&mut self.cursors);
        self.rewound_logs = if seek.is_some() { logs.to_vec() } else { Vec::new() };
        for &log in logs {
            let cursor = match seek {
                Some(seek) if !seek.is_ok() => Cursor::default(),
                Some(seek) => Cursor {
                    start: Start::Beginning { seek },
                    pass: Pass::Reread,
                    ..Cursor::default()
                },
                None => previous.get(&log).copied().unwrap_or_default(),
            };
            self.cursors.insert(log, Cursor { pass: pass.max(cursor.pass), ..cursor });
        }
    }

    /// Moves behind `offset`, which `poll` returned. Returns the position before that.
    pub(super) fn advance(&mut self, log: usize, poll: &'h Entry, offset: i64) -> Cursor<'h> {
        let cursor = self.cursors.entry(log).or_default();
        let start = Start::After { poll, offset };
        std::mem::replace(cursor, Cursor { start, pass: cursor.pass, ..Cursor::default() })
    }

    /// Allows the next poll of `log` to begin where such a rebalance leaves it.
    pub(super) fn allow(&mut self, log: usize, rebalance: Rebalance) {
        if let Some(cursor) = self.cursors.get_mut(&log) {
            cursor.rebalance = cursor.rebalance.max(rebalance);
        }
    }
}
