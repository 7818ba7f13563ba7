//! A choice of one source for each read whose value has several possible writers.
//!
//! A sequential order of a key decides the sources of the reads that it contains. Any other read
//! gets a *guess*: the last write of its value that began before the read ended. If a guess turns
//! out to be part of a violation, the read moves on to the writes around that one.

use hashbrown::HashMap;

use super::Source;
use super::calls::Call;
use crate::finding::Anomaly;
use crate::ledger::{Datum, Ledger, OfKey, Text};

/// The guesses for a read, as distances from the first write of its value that began after it.
const GUESSES: [isize; 6] = [-1, 0, -2, 1, -3, 2];

/// Chooses between the possible writers of values.
pub(crate) struct Choice {
    /// For some keys, the numbers of some entries in a sequential order.
    orders: HashMap<Option<Text>, Vec<u32>>,
    /// How many guesses were wrong for a read, by the line of its invocation.
    misses: HashMap<u32, usize>,
}

impl Choice {
    /// Returns the choice that follows `orders`, which have numbers of entries.
    pub(crate) fn following(orders: impl IntoIterator<Item = (Option<Text>, Vec<u32>)>) -> Choice {
        Choice { orders: orders.into_iter().collect(), misses: HashMap::new() }
    }

    /// Changes one guess in the counterexample of `anomaly`. `guessed` are the ascending lines of
    /// all guesses. Returns false if there is none left to change.
    pub(crate) fn avoid(&mut self, anomaly: &Anomaly, guessed: &[u32]) -> bool {
        let lines = anomaly.witness.iter().rev().map(|operation| operation.invoked as u32);
        let lines = lines.filter(|line| guessed.binary_search(line).is_ok());
        let Some(line) = lines.min_by_key(|line| self.misses.get(line)) else { return false };
        let misses = self.misses.entry(line).or_default();
        *misses += 1;
        *misses < GUESSES.len()
    }

    /// Returns for each of the `calls` on a key a source, as an index into them, and whether it is
    /// a guess. Every source has the value that was read.
    pub(super) fn sources(
        &self,
        ledger: &Ledger,
        of: &OfKey,
        calls: &[Call],
    ) -> Vec<(Source, bool)> {
        let initial = ledger.initial(of.key);
        let replayed =
            replay(calls, initial, self.orders.get(&of.key).map_or_default(Vec::as_slice));
        // Each writer with the line of its invocation, from one.
        let mut writers = HashMap::<Datum, Vec<_>>::from([(initial, vec![(0, Source::Initial)])]);
        for (at, call) in (0..).zip(calls) {
            if let Some(value) = call.written {
                let line = ledger.entry(call.entry).invoked + 1;
                writers.entry(value).or_default().push((line, Source::Of(at)));
            }
        }
        let guess = |call: &Call| {
            let (entry, writers) = (ledger.entry(call.entry), writers.get(&call.read?)?);
            let later = writers.partition_point(|(line, _)| *line <= entry.completed);
            let places = GUESSES.iter().filter_map(|distance| later.checked_add_signed(*distance));
            let others =
                places.filter_map(|at| writers.get(at)).filter(|it| it.0 != entry.invoked + 1);
            Some(others.cycle().nth(*self.misses.get(&entry.invoked).unwrap_or(&0))?.1)
        };
        let choose = |(call, replayed): (&Call, Option<Source>)| match replayed {
            Some(source) => (source, false),
            None => (guess(call).unwrap_or(Source::Unclear), true),
        };
        calls.iter().zip(replayed).map(choose).collect()
    }
}

/// Runs `calls` in `order`, which has the numbers of their entries, and returns the source of each
/// as an index into `calls`. There is none for a call that is missing or finds another value.
fn replay(calls: &[Call], initial: Datum, order: &[u32]) -> Vec<Option<Source>> {
    let mut sources = vec![None; calls.len()];
    let (mut value, mut source) = (initial, Source::Initial);
    for entry in order {
        let Ok(at) = calls.binary_search_by_key(entry, |call| call.entry) else { continue };
        if calls[at].read.is_none_or(|read| read == value) {
            sources[at] = Some(source);
            if let Some(written) = calls[at].written {
                (value, source) = (written, Source::Of(at as u32));
            }
        }
    }
    sources
}
