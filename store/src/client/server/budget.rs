//! The memory budget that all client connections share, and the only place that enforces it.
//!
//! If a connection asks for more than is left, the largest consumer loses: either another
//! connection is evicted, or this one is refused. Granting memory in order of arrival would let a
//! few stalled clients starve all others. (`maxmemory-clients` of Redis evicts by size too.)

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio_util::sync::CancellationToken;

use crate::metrics::{Metric, Section, Unit};

/// The memory budget of all client connections.
pub(crate) struct Budget {
    limit_bytes: usize,
    ledger: Mutex<Ledger>,
}

/// A connection needs more memory than is left, and no other connection holds more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "OVERLOADED clients have used up `limits.client-bytes`, and this connection needs the most; \
     nothing was done. Send smaller requests or shorter pipelines"
)]
pub(crate) struct OverBudget;

/// The signals between the budget and one connection.
#[derive(Clone, Default)]
pub(super) struct Signals {
    /// Tells the connection to close.
    pub(super) evicted: CancellationToken,
    /// Reports that it has freed its memory.
    pub(super) closed: CancellationToken,
}

#[derive(Default)]
struct Ledger {
    /// Invariant: these hold no more than the limit.
    active: Holders,
    /// Evicted connections that have not closed yet.
    evicted: Holders,
    /// The number of evictions and refusals.
    rejections: u64,
}

/// Connections by id, with the bytes that each holds.
#[derive(Default)]
struct Holders {
    each: BTreeMap<i64, (usize, Signals)>,
    bytes: usize,
}

impl Holders {
    fn set(&mut self, id: i64, bytes: usize, signals: &Signals) {
        let (held, _) = self.each.entry(id).or_insert_with(|| (0, signals.clone()));
        self.bytes = self.bytes - std::mem::replace(held, bytes) + bytes;
    }

    fn remove(&mut self, id: i64) -> Option<(usize, Signals)> {
        self.each.remove(&id).inspect(|(bytes, _)| self.bytes -= bytes)
    }

    /// Removes the largest holder if it holds more than `bytes`.
    fn remove_larger(&mut self, bytes: usize) -> Option<(i64, (usize, Signals))> {
        let sizes = self.each.iter().map(|(id, (held, _))| (*held, *id));
        let (_, id) = sizes.max().filter(|(held, _)| *held > bytes)?;
        Some((id, self.remove(id)?))
    }
}

impl Budget {
    pub(crate) fn new(limit_bytes: usize) -> Budget {
        Budget { limit_bytes, ledger: Mutex::default() }
    }

    /// Sets the memory of connection `id` to `bytes`. *Returns* the [`Signals::closed`] that it must
    /// wait for before it allocates.
    pub(super) fn charge(
        &self,
        id: i64,
        bytes: usize,
        signals: &Signals,
    ) -> Result<Vec<CancellationToken>, OverBudget> {
        let Ledger { active, evicted, rejections } = &mut *self.ledger();
        if evicted.each.contains_key(&id) {
            return Err(OverBudget);
        }
        let before = active.each.get(&id).map_or(0, |(held, _)| *held);
        if active.bytes - before + bytes > self.limit_bytes {
            *rejections += 1;
            // One eviction is enough, because it frees more than `bytes`.
            let (victim, (held, signals)) = active.remove_larger(bytes).ok_or(OverBudget)?;
            evicted.set(victim, held, &signals);
            signals.evicted.cancel();
        }
        active.set(id, bytes, signals);
        if bytes <= before || active.bytes + evicted.bytes <= self.limit_bytes {
            return Ok(Vec::new());
        }
        Ok(evicted.each.values().map(|(_, signals)| signals.closed.clone()).collect())
    }

    /// Releases the memory of a connection that has closed.
    pub(super) fn release(&self, id: i64) {
        let Ledger { active, evicted, .. } = &mut *self.ledger();
        if let Some((_, signals)) = active.remove(id).or_else(|| evicted.remove(id)) {
            signals.closed.cancel();
        }
    }

    pub(crate) fn metrics(&self) -> [Metric; 2] {
        let Ledger { active, evicted, rejections } = &*self.ledger();
        [
            Metric::gauge(
                "schism_client_memory",
                "Memory for requests and replies that counts against `limits.client-bytes`.",
            )
            .unit(Unit::Bytes)
            .reads(active.bytes + evicted.bytes)
            .shown(Section::Stats, "client_memory_bytes"),
            Metric::counter(
                "schism_client_memory_rejections",
                "Requests refused and connections closed because of `limits.client-bytes`.",
            )
            .reads(*rejections)
            .shown(Section::Stats, "client_memory_rejections"),
        ]
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_consumer_loses_and_its_memory_is_reused_only_after_it_has_closed() {
        let budget = Budget::new(100);
        let signals: [Signals; 3] = Default::default();
        let charge = |id: u8, bytes| budget.charge(id.into(), bytes, &signals[usize::from(id)]);
        let evicted = || signals.each_ref().map(|it| it.evicted.is_cancelled());
        assert!(charge(0, 30).unwrap().is_empty() && charge(1, 60).unwrap().is_empty());
        assert!(charge(2, 60).is_err() && charge(1, 71).is_err());
        assert_eq!(evicted(), [false; 3]);

        let [closed] = charge(2, 20).unwrap().try_into().unwrap();
        assert_eq!(evicted(), [false, true, false]);
        assert!(charge(1, 1).is_err(), "an evicted connection gets nothing");
        assert!(charge(0, 29).unwrap().is_empty(), "shrinking never waits");
        assert!(!closed.is_cancelled());
        budget.release(1);
        assert!(closed.is_cancelled());
        assert!(charge(2, 71).unwrap().is_empty());
    }
}
