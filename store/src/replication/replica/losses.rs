//! The ranges that this replica has lost to corruption: refuses reads of them, and records their repair. Wraps
//! [`RangeRepair`] in locks and real time.
//!
//! The Merkle trees give a second proof of repair, which needs no quorum. A bucket that has the hash again which
//! it had before the loss has the same records. That frees the buckets of a range which held nothing of the
//! corrupt block, and repairs keys that were not written meanwhile even if only one other copy is left.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;

use super::{Replica, ReplicaError};
use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::cluster::ring::{NodeId, Token};
use crate::events::Mechanism;
use crate::mark::Mark;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::range_repair::{RangeRepair, Remaining, SourceState, without};
use crate::storage::engine::EngineError;
use crate::storage::lsm::{KeyRanges, Losses, Tree};

/// The lost ranges of a replica.
#[derive(Default)]
pub(super) struct LossState {
    /// Whether there are any, so that requests need not take the lock.
    exists: AtomicBool,
    /// Rises with each loss, before the engine shows it.
    count: AtomicU64,
    /// Held while the manifest and `known` change together.
    storing: Mutex<()>,
    known: Mutex<KnownLosses>,
}

#[derive(Default)]
pub(super) struct KnownLosses {
    pub(super) repair: RangeRepair,
    /// The hashes that buckets had before the loss.
    pub(super) hashes: BTreeMap<(Arc<str>, Bucket), u64>,
    /// The buckets that take no writes, because their hashes and counts are outdated.
    pub(super) frozen: KeyRanges,
    /// As of the last change. Until then a new loss is pending.
    remaining: Remaining,
}

/// Which of the remaining ranges a node gives up.
#[derive(Default)]
pub(crate) struct Dismissal {
    /// The unrepairable ones among these, which never had a record.
    pub(crate) unused: KeyRanges,
    /// Those of other replicas, because this node has had no misplaced records.
    pub(crate) is_foreign_empty: bool,
    /// The unrepairable ones, at the operator's request.
    pub(crate) accepts_loss: bool,
}

impl LossState {
    pub(super) fn exists(&self) -> bool {
        self.exists.load(SeqCst)
    }

    pub(super) fn known(&self) -> MutexGuard<'_, KnownLosses> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn begin_storing(&self) -> MutexGuard<'_, ()> {
        self.storing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds `ranges` that are lost by `now`. Their buckets may lack more than their former hashes tell.
    pub(super) fn add(&self, known: &mut KnownLosses, ranges: &KeyRanges, now: Duration) {
        known.repair.lose(ranges, now);
        known.remaining.pending.extend(ranges.iter().cloned());
        known.hashes.retain(|(keyspace, bucket), _| {
            !ranges.overlaps(&layout::bucket_range(keyspace, &(*bucket..=*bucket)))
        });
        self.exists.store(!known.repair.lost().is_empty(), SeqCst);
        self.count.fetch_add(1, SeqCst);
    }

    /// Refuses the storage key `place` if it is in a lost range.
    pub(super) fn check(&self, place: &[u8]) -> Result<(), ReplicaError> {
        if !self.exists() {
            return Ok(());
        }
        let (known, place) = (self.known(), Bytes::copy_from_slice(place));
        match known.repair.lost().contains(&place) {
            true if known.remaining.unrepairable.contains(&place) => {
                Err(ReplicaError::Unrepairable)
            }
            true => Err(ReplicaError::Lost),
            false => Ok(()),
        }
    }

    /// Refuses a write to a frozen bucket. *Requires* the lock of the key's stripe.
    pub(super) fn check_writable(&self, place: &[u8]) -> Result<(), ReplicaError> {
        let is_frozen =
            self.exists() && self.known().frozen.contains(&Bytes::copy_from_slice(place));
        if is_frozen { Err(ReplicaError::Lost) } else { Ok(()) }
    }
}

impl Replica {
    /// Takes the ranges that the manifest records as lost.
    pub(crate) fn start_with_losses(&self, ranges: &KeyRanges) {
        if !ranges.is_empty() {
            self.losses.add(&mut self.losses.known(), ranges, self.age());
            Mechanism::CorruptionFound.record(&[], None);
        }
    }

    /// Returns the stored record at `place` for a quorum that counts on it: an error if it may be lost.
    pub(super) fn read_intact(&self, place: &[u8]) -> Result<Option<Bytes>, ReplicaError> {
        let count = self.losses.count.load(SeqCst);
        if !Bug::CorruptRangeAbsent.is_planted() {
            self.losses.check(place)?;
        }
        match self.shared.engine.get(place) {
            Err(EngineError::Damaged { .. }) => Err(ReplicaError::Lost),
            _ if self.losses.count.load(SeqCst) != count => Err(ReplicaError::Lost),
            stored => Ok(stored?),
        }
    }

    /// Refuses `key` if its record may be lost.
    pub(crate) fn check_intact(&self, home: &Home, key: &[u8]) -> Result<(), ReplicaError> {
        if !self.has_losses() {
            return Ok(());
        }
        self.losses.check(&layout::place(&home.keyspace, Token::of(key), key))
    }

    /// The lost ranges, and the number of losses since the start.
    pub(crate) fn lost_ranges(&self) -> (KeyRanges, u64) {
        let known = self.losses.known();
        (known.repair.lost().clone(), self.losses.count.load(SeqCst))
    }

    /// Whether any range is lost.
    pub(crate) fn has_losses(&self) -> bool {
        self.losses.exists()
    }

    /// Whether a lost range waits for other replicas.
    pub(crate) fn is_repairing(&self) -> bool {
        self.has_losses() && !self.losses.known().remaining.pending.is_empty()
    }

    /// Returns the ranges that were still lost after the last [`Replica::record_repairs`].
    pub(crate) fn remaining_losses(&self) -> Remaining {
        self.losses.known().remaining.clone()
    }

    /// Notes that the requests of some member end after `deadline`.
    pub(crate) fn note_deadline(&self, deadline: Duration) {
        self.losses.known().repair.note_deadline(deadline);
    }

    /// The longest request deadline of this node, or that any member has reported.
    pub(crate) fn longest_deadline(&self) -> Duration {
        self.losses.known().repair.deadline()
    }

    /// The replicas with which an exchange is due for the sake of lost ranges.
    pub(super) fn repair_sources(&self) -> Vec<NodeId> {
        let known = self.losses.known();
        known.repair.due(known.remaining.awaited.clone(), self.age()).collect()
    }

    /// Notes a finished exchange, which `began` at this time since the start, with a replica in this `state`.
    pub(crate) fn note_source(&self, with: &NodeId, began: Duration, state: &SourceState) {
        let mut known = self.losses.known();
        if known.frozen.is_empty() {
            known.repair.exchanged(with, began, state);
        }
    }

    /// Durably counts what `source` has `lost` as lost here too, where this node has yet to catch up. Blocks
    /// meanwhile.
    pub(crate) fn inherit_losses(
        &self,
        tree: &Tree,
        source: &NodeId,
        lost: &KeyRanges,
    ) -> Result<(), EngineError> {
        let _storing = self.losses.begin_storing();
        let (placement, repair) = (self.placement.now(), self.losses.known().repair.clone());
        let is_incomplete = |home: &_| self.answers(home).is_err();
        let inherited = repair.inheritable(&placement, (source, lost), is_incomplete);
        // They are from an incomplete state, and would end the loss of ranges that both nodes have lost.
        self.losses.known().hashes.clear();
        if inherited.is_empty() {
            return Ok(());
        }
        let ranges = inherited.len();
        tracing::warn!(
            ranges,
            "{source} has lost keys to corruption that this node has yet to fetch"
        );
        self.losses.add(&mut self.losses.known(), &inherited, self.age());
        store(tree, &tree.losses().ranges | &inherited)
    }

    /// Durably ends the loss of the ranges that are repaired or dismissed. Returns whether that has ended the
    /// last one. Blocks meanwhile.
    pub(crate) fn record_repairs(
        &self,
        tree: &Tree,
        dismissal: &Dismissal,
    ) -> Result<bool, EngineError> {
        let _storing = self.losses.begin_storing();
        let (mut repair, hashes) = {
            let known = self.losses.known();
            if !self.has_losses() || !known.frozen.is_empty() {
                return Ok(false);
            }
            (known.repair.clone(), known.hashes.clone())
        };
        let (same, hashes): (BTreeMap<_, _>, _) = hashes
            .into_iter()
            .partition(|((keyspace, bucket), hash)| self.bucket_hash(keyspace, *bucket) == *hash);
        let range =
            |(keyspace, it): (Arc<str>, Bucket)| layout::bucket_range(&keyspace, &(it..=it));
        let restored = same.into_keys().map(range).collect();
        repair.narrow_to(without(repair.lost().clone(), &restored));
        let mut remaining = repair.remaining(&self.placement.now());
        remaining.unrepairable = without(remaining.unrepairable, &dismissal.unused);
        if dismissal.is_foreign_empty {
            remaining.foreign.clear();
        }
        if dismissal.accepts_loss && remaining.pending.is_empty() {
            remaining.unrepairable.clear();
        }
        let lost = &(&remaining.pending | &remaining.unrepairable) | &remaining.foreign;
        store(tree, lost.clone())?;
        let (mut known, is_over) = (self.losses.known(), lost.is_empty());
        known.repair.narrow_to(lost);
        (known.remaining, known.hashes) =
            (remaining, if is_over { BTreeMap::new() } else { hashes });
        self.losses.exists.store(!is_over, SeqCst);
        Mark::RangeRepaired.hit_if(|| is_over);
        Ok(is_over)
    }
}

/// Makes the manifest record these `ranges` as lost.
fn store(tree: &Tree, ranges: KeyRanges) -> Result<(), EngineError> {
    let stored = tree.losses();
    if stored.ranges == ranges { Ok(()) } else { tree.set_losses(Losses { ranges, ..*stored }) }
}
