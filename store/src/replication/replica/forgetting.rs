//! Forgets tombstones, once it is known that no node needs them.
//!
//! The highest counter of a tombstone must outlive it. A register whose next write counted from one
//! again would lose against the tombstone that another replica still holds, and a sibling would get
//! a dot that other nodes know as superseded. So each node keeps a *floor*, the highest counter it
//! has forgotten of any key, and reports it whenever it has no record; writers count from above it.
//! One number for all keys is enough, because counters need only rise, and 64 bits are enough for
//! that.
//!
//! Invariant: the floor is durable no later than the removal of the tombstones below it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::oneshot;

use super::{Listed, Replica, ReplicaError};
use crate::bug::Bug;
use crate::cluster::placement::TreeId;
use crate::mark::Mark;
use crate::replication::layout;
use crate::replication::version::Encoded;
use crate::storage::engine::{Batch, Engine, EngineError};

/// Forgetting yields after this many keys, because requests and heartbeats share its thread.
const KEYS_PER_TURN: usize = 32;

/// The highest counter forgotten.
#[derive(Default)]
pub(super) struct Floor {
    counter: AtomicU64,
    /// Held while the floor rises and is queued in the engine, so that a lower value cannot
    /// overwrite a higher one.
    rising: Mutex<()>,
}

impl Floor {
    /// Loads the floor from the engine.
    pub(super) fn load(engine: &dyn Engine) -> Result<Floor, EngineError> {
        let kept = engine.get(&layout::meta(layout::FLOOR))?;
        let counter = kept.and_then(|bytes| Some(u64::from_be_bytes(bytes[..].try_into().ok()?)));
        Ok(Floor { counter: AtomicU64::new(counter.unwrap_or(0)), rising: Mutex::default() })
    }

    pub(super) fn get(&self) -> u64 {
        self.counter.load(Ordering::Acquire)
    }

    /// Raises the floor, and returns the entry to store. The caller must queue the entry in the
    /// engine before it releases the returned lock.
    pub(super) fn raise(&self, counter: u64) -> (MutexGuard<'_, ()>, (Bytes, Option<Bytes>)) {
        let turn = self.rising.lock().unwrap_or_else(PoisonError::into_inner);
        let floor = self.counter.fetch_max(counter, Ordering::AcqRel).max(counter);
        let kept = Bytes::copy_from_slice(&floor.to_be_bytes());
        (turn, (layout::meta(layout::FLOOR), Some(kept)))
    }
}

impl Replica {
    /// The highest counter of all tombstones that were forgotten by this node, or by a node it has
    /// exchanged data with.
    pub fn floor(&self) -> u64 {
        if Bug::CounterReset.is_planted() {
            return 0;
        }
        self.shared.floor.get()
    }

    /// Raises the floor to that of another replica.
    pub fn raise_floor(&self, counter: u64) {
        if counter > self.floor() {
            let (_turn, entry) = self.shared.floor.raise(counter);
            let told = |result| {
                if let Err(error) = result {
                    tracing::warn!("failed to store the floor of reaped tombstones: {error}");
                }
            };
            self.shared.engine.write(Batch { entries: vec![entry] }, Box::new(told));
        }
    }

    /// Forgets these tombstones, unless their keys have other records by now. Returns their number
    /// once the removal is durable.
    ///
    /// *Requires* that no older record which they supersede is left on any node, see
    /// [`Reaping`](crate::replication::anti_entropy::Reaping).
    ///
    /// # Errors
    ///
    /// If the engine fails; some of them may be forgotten then.
    pub async fn forget(&self, tree: TreeId, tombstones: &[Listed]) -> Result<u64, ReplicaError> {
        let mut flights = Vec::new();
        for (count, (key, digest)) in (1_usize..).zip(tombstones) {
            if count.is_multiple_of(KEYS_PER_TURN) {
                tokio::task::yield_now().await;
            }
            let home = self.placement.home(key);
            if home.tree != tree {
                continue;
            }
            let (tell, told) = oneshot::channel();
            let next = |own: Option<Encoded>| {
                let is_listed = |own: &Encoded| {
                    own.digest() == *digest || Bug::LaterTombstoneReaped.is_planted()
                };
                // The node that has listed an expired value has checked all clocks.
                let gone =
                    own.as_ref().filter(|it| is_listed(it) && it.record().is_reapable(u64::MAX));
                Mark::ExpiredReaped.hit_if(|| gone.is_some_and(Encoded::has_value));
                let is_gone = gone.is_some();
                Ok((own.filter(|_| !is_gone), is_gone))
            };
            self.change(&home, key, next, |result| drop(tell.send(result)));
            flights.push(told);
        }
        let mut forgotten = 0;
        for told in flights {
            forgotten += u64::from(self.landed(told).await?);
        }
        Ok(forgotten)
    }
}
