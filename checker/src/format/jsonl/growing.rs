//! Parses a history while it is being recorded, so that each line is parsed once.
//!
//! Between two reads the ledger belongs to the history that was returned. It is taken back for the next
//! lines, and copied only if that history is still in use.

use std::io::Read;
use std::mem::take;
use std::sync::Arc;

use super::Joined;
use crate::history::{History, HistoryError};

/// The lines of a history so far, in schism's own format.
#[derive(Default)]
pub struct GrowingHistory {
    /// Has no ledger between reads.
    joined: Joined,
    history: Arc<History>,
}

impl GrowingHistory {
    /// Adds the next `lines`. *Requires* that they are whole, and that their events have times.
    pub fn extended(self, lines: impl Read) -> Result<GrowingHistory, HistoryError> {
        let GrowingHistory { mut joined, history } = self;
        joined.pairing.ledger = match Arc::try_unwrap(history) {
            Ok(mut unused) => take(unused.ledger_mut()),
            Err(shared) => shared.ledger().clone(),
        };
        joined.read(lines, true)?;
        joined.cut.take().map_or(Ok(()), Err)?;
        let ledger = take(&mut joined.pairing.ledger);
        let mut pairing = joined.pairing.clone();
        pairing.ledger = ledger;
        Ok(GrowingHistory { joined, history: Arc::new(History::of(pairing)) })
    }

    /// Returns what [`History::parse`] would for all lines so far.
    pub fn history(&self) -> &Arc<History> {
        &self.history
    }
}
