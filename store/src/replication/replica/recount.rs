//! Removes corrupt blocks from the engine while the replica works, and counts their buckets again.
//!
//! ```text
//! freeze the buckets -> mark them lost -> new actor -> outdate the summary -> replace the table -> recount -> thaw
//! ```
//!
//! The trees and counters cannot subtract records that are unreadable, so they are rebuilt for whole buckets,
//! which take no writes meanwhile. The replica becomes a new actor, because it may have lost the record that
//! holds its last dot, and would assign that dot again.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::extent::Division;
use super::listing::runs;
use super::walk::Walk;
use super::{Replica, ReplicaError, STRIPES, Step};
use crate::cluster::placement::KeyspaceId;
use crate::cluster::ring::Token;
use crate::events::Mechanism;
use crate::mark::Mark;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::range_repair::without;
use crate::replication::version::Actor;
use crate::storage::lsm::{KeyRanges, Rewrite, Tree};

/// How long the writes in flight may take to leave the frozen buckets.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Adjacent buckets of a keyspace.
pub(super) struct BucketRun {
    pub(super) keyspace: Arc<str>,
    pub(super) keyspace_id: KeyspaceId,
    pub(super) buckets: RangeInclusive<Bucket>,
}

impl BucketRun {
    pub(super) fn each(&self) -> impl Iterator<Item = Bucket> + use<> {
        (self.buckets.start().0..=self.buckets.end().0).map(Bucket)
    }
}

/// Returns the rewrite of the next corrupt table, and logs what is wrong with it.
///
/// # Errors
///
/// [`ReplicaError::CorruptDirectory`] if it would lose metadata.
pub fn next_rewrite(tree: &Tree) -> Result<Option<Rewrite<'_>>, ReplicaError> {
    let Some(rewrite) = tree.begin_rewrite()? else { return Ok(None) };
    if let Some(error) = rewrite.errors().first() {
        let (parts, lost_ranges) = (rewrite.errors().len(), rewrite.lost().len());
        tracing::error!(parts, lost_ranges, "{error}; rewriting the table");
    }
    if layout::IRREPLACEABLE.iter().any(|name| rewrite.loses(&layout::meta(name))) {
        return Err(ReplicaError::CorruptDirectory("the metadata"));
    }
    Ok(Some(rewrite))
}

impl Replica {
    /// Rewrites all tables of `tree` that are known to be corrupt, and adds the ranges that this loses to
    /// `lost`. Blocks meanwhile. After an error, buckets may stay frozen until a later call succeeds.
    pub(crate) fn remove_corruption(
        &self,
        tree: &Tree,
        lost: &mut KeyRanges,
    ) -> Result<(), ReplicaError> {
        loop {
            while let Some(rewrite) = next_rewrite(tree)? {
                let _storing = self.losses.begin_storing();
                if !rewrite.lost().is_empty() {
                    self.freeze(rewrite.lost())?;
                }
                lost.extend(rewrite.lost().iter().cloned());
                rewrite.finish()?;
            }
            match self.recount() {
                // Another table is corrupt in the same buckets.
                Err(error) if error.is_corruption() && !tree.damaged().is_empty() => {}
                result => return result,
            }
        }
    }

    /// Prepares the loss of `ranges`.
    fn freeze(&self, ranges: &KeyRanges) -> Result<(), ReplicaError> {
        let whole = |it: BucketRun| layout::bucket_range(&it.keyspace, &it.buckets);
        let buckets: KeyRanges = self.bucket_runs(ranges).into_iter().map(whole).collect();
        let lost_before = {
            let mut known = self.losses.known();
            let lost_before = self.bucket_runs(known.repair.lost());
            known.frozen.extend(buckets.iter().cloned());
            self.losses.add(&mut known, ranges, self.age());
            lost_before
        };
        self.await_flights(&buckets)?;
        let intact = without(buckets, &lost_before.into_iter().map(whole).collect());
        for run in self.bucket_runs(&intact) {
            let hashes = run
                .each()
                .map(|it| ((run.keyspace.clone(), it), self.bucket_hash(&run.keyspace, it)));
            let hashes: Vec<_> = hashes.collect();
            self.losses.known().hashes.extend(hashes);
        }
        self.actor.rcu(|it| Actor::new(it.node.clone(), it.epoch.wrapping_add(1)));
        Mark::RangeLost.hit();
        Mechanism::CorruptionFound.record(&[], None);
        self.announce_load()
    }

    /// Waits until no write to `ranges` is in flight.
    fn await_flights(&self, ranges: &KeyRanges) -> Result<(), ReplicaError> {
        let deadline = Instant::now() + DRAIN_TIMEOUT;
        for number in 0..STRIPES {
            let is_inside = |place: &[u8]| ranges.contains(&Bytes::copy_from_slice(place));
            while self.shared.stripe(number).iter().any(|flight| is_inside(&flight.place)) {
                if Instant::now() > deadline {
                    return Err(ReplicaError::Lost);
                }
                std::thread::sleep(Duration::from_millis(1));
            }
        }
        Ok(())
    }

    /// Rebuilds the hashes and counts of the frozen buckets, and thaws them.
    fn recount(&self) -> Result<(), ReplicaError> {
        let frozen = self.losses.known().frozen.clone();
        if frozen.is_empty() {
            return Ok(());
        }
        for run in self.bucket_runs(&frozen) {
            // A rewrite adds no record, so an empty bucket stays empty.
            let used: Vec<_> =
                run.each().filter(|it| self.bucket_hash(&run.keyspace, *it) != 0).collect();
            for buckets in runs(&used) {
                self.recount_run(&BucketRun { keyspace: run.keyspace.clone(), buckets, ..run })?;
            }
        }
        let mut known = self.losses.known();
        known.frozen.clear();
        // An exchange before now has compared the former hashes.
        known.repair.restart(self.age());
        Ok(())
    }

    fn recount_run(&self, run: &BucketRun) -> Result<(), ReplicaError> {
        let mut walk = Walk::over(&*self.shared.engine, &run.keyspace, &run.buckets, None);
        let mut steps = Vec::<Step>::new();
        for bucket in run.each() {
            let is_later = |step: &Step| Bucket::at(step.token) > bucket;
            while !steps.last().is_some_and(is_later)
                && let Some(page) = walk.next()?
            {
                for (key, record) in page {
                    steps.push(self.judge(&run.keyspace, &key, None, Some(&record))?);
                }
            }
            let later = steps.split_off(steps.partition_point(|it| !is_later(it)));
            self.replace_bucket(run.keyspace_id, bucket, &std::mem::replace(&mut steps, later));
        }
        Ok(())
    }

    /// Makes the trees and counters cover exactly the records of `steps` in a bucket.
    fn replace_bucket(&self, keyspace: KeyspaceId, bucket: Bucket, steps: &[Step]) {
        // Any stripe keeps the placement from changing meanwhile.
        let (shared, _stripe) = (&self.shared, self.shared.stripe(0));
        let trees = shared.trees.load();
        let division = Division::of(&trees.placement, keyspace, bucket);
        for tree in &division.trees {
            trees.add(*tree, bucket, trees.hash_in(*tree, bucket));
        }
        let counts = shared.buckets().clear(keyspace, bucket);
        shared.live.fetch_sub(counts.live.into(), Relaxed);
        shared.tombstones.fetch_sub(counts.tombstones.into(), Relaxed);
        shared.expiring.fetch_sub(counts.expiring.into(), Relaxed);
        if !division.trees.iter().any(|tree| trees.is_mine(*tree)) {
            shared.misplaced.fetch_sub((counts.live + counts.tombstones).into(), Relaxed);
        }
        for step in steps {
            shared.note(step);
        }
    }

    /// The hash of a bucket over all trees; 0 if its keyspace is gone.
    pub(super) fn bucket_hash(&self, keyspace: &str, bucket: Bucket) -> u64 {
        let trees = self.shared.trees.load();
        let home = trees.placement.homes_at(Token(0)).find(|it| *it.keyspace == *keyspace);
        let division = home.map(|it| Division::of(&trees.placement, it.keyspace_id, bucket));
        let shares = division.into_iter().flat_map(|it| it.trees);
        shares.fold(0, |hash, tree| hash ^ trees.hash_in(tree, bucket))
    }

    /// The buckets that `ranges` touch.
    pub(super) fn bucket_runs(&self, ranges: &KeyRanges) -> Vec<BucketRun> {
        let (placement, mut runs) = (self.placement.now(), Vec::new());
        for home in placement.homes_at(Token(0)) {
            let touched = ranges.iter().filter_map(|it| layout::buckets_in(&home.keyspace, it));
            runs.extend(touched.map(|buckets| BucketRun {
                keyspace: home.keyspace.clone(),
                keyspace_id: home.keyspace_id,
                buckets,
            }));
        }
        runs
    }

    /// The frozen buckets, whose hashes a summary must not vouch for.
    pub(super) fn frozen_buckets(&self) -> BTreeSet<(KeyspaceId, Bucket)> {
        let runs = self.bucket_runs(&self.losses.known().frozen);
        runs.into_iter().flat_map(|run| run.each().map(move |it| (run.keyspace_id, it))).collect()
    }
}
