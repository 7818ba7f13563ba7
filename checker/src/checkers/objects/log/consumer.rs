//! Tracks where a Kafka consumer has to continue in each log.
//!
//! A consumer keeps its position in the logs that an `assign` or `subscribe` names again, and
//! returns to it after a transaction that does not commit. Logs are identified by their index.

use std::collections::BTreeMap;

use super::partition::{Pass, Rebalance, Start};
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
        let (start, rebalance) = (Start::After { poll, offset }, Rebalance::Impossible);
        std::mem::replace(cursor, Cursor { start, rebalance, pass: cursor.pass })
    }

    /// Allows the next poll of `log` to begin where such a rebalance leaves it.
    pub(super) fn allow(&mut self, log: usize, rebalance: Rebalance) {
        if let Some(cursor) = self.cursors.get_mut(&log) {
            cursor.rebalance = cursor.rebalance.max(rebalance);
        }
    }
}
