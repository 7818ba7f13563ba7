//! The summary: the hash and counts of every bucket, stored so that a start need not read the records.
//!
//! It is written behind the records, because an entry for each write would cost throughput. A start
//! finds the keys that were written since in the replayed log, which a save before each flush keeps complete.
//!
//! ```text
//! first in the log after the save     the key's old and new record are read
//! in flight, or in the log before     its bucket is read, because the old record is not known
//! bucket divided differently now      the bucket is read
//! ```
//!
//! A tree that does not match its records would hide a difference for ever. So in any doubt the summary
//! is ignored, and all records are read: after a start that did not maintain it, a change of keyspaces, or a
//! crash during a load. A small directory has no summary.

mod format;
mod restoring;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use prost::Message;
use tokio_util::sync::CancellationToken;
use xxhash_rust::xxh3::xxh3_64;

use super::buckets::Counts;
use super::extent::Division;
use super::{Replica, ReplicaError, STRIPES, Trees};
use crate::cluster::placement::{KeyspaceId, Placement};
use crate::cluster::ring::Token;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::version::Kind;
use crate::storage::engine::{Batch, Engine};
use crate::storage::lsm::{Lsm, Tree};
use format::{BucketState, Chunk, Head, KeyspaceState, VERSION};
pub(crate) use restoring::StoredSummary;

/// A directory gets a summary at this size. Less is quickly read.
const DATA_BYTES_MIN: u64 = 8 << 20;
/// The summary is saved once so many buckets have changed, or any have after the longer interval.
const CHANGED_MAX: usize = 256;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
/// After a save, the next waits so many times as long as it took.
const PAUSE_FACTOR: u32 = 50;
/// All chunks are replaced by one when there are so many, or the later ones are as large as the first.
const CHUNKS_MAX: u64 = 1024;
const LATER_BYTES_MIN: usize = 256 << 10;
/// A stop flushes a memtable of this size, so that the next start need not replay it.
const REPLAY_BYTES_MAX: u64 = 1 << 20;

/// Keeps the summary of a replica up to date.
pub(crate) struct Summarizer {
    replica: Arc<Replica>,
    engine: Arc<Lsm>,
    /// The digest of the keyspaces with which the replica was opened.
    keyspaces: u64,
    /// Held during a save, so that saves reach the engine in their order.
    state: Mutex<Saved>,
}

/// What the engine has.
struct Saved {
    head: Head,
    /// The size of the first chunk; `None` if the next save must replace all.
    first_bytes: Option<usize>,
    later_bytes: usize,
    /// The digest of the keyspaces at the last save.
    keyspaces: u64,
    at: Instant,
}

impl Summarizer {
    /// Takes over the `stored` summary for the start `boot`. *Requires* that `replica` was opened with it.
    pub(crate) fn start(
        replica: Arc<Replica>,
        engine: Arc<Lsm>,
        stored: &StoredSummary,
        boot: u64,
    ) -> Arc<Summarizer> {
        let keyspaces = keyspaces_digest(&replica.placement.get());
        let head = Head { version: VERSION, boot, ..stored.head.unwrap_or_default() };
        let (first_bytes, later_bytes) = stored.chunk_bytes.unzip();
        let later_bytes = later_bytes.unwrap_or(0);
        let state = Saved { head, first_bytes, later_bytes, keyspaces, at: Instant::now() };
        replica.shared.is_summarized.store(stored.head.is_some(), SeqCst);
        let summarizer = Arc::new(Summarizer { replica, engine, keyspaces, state: state.into() });
        let weak = Arc::downgrade(&summarizer);
        let hook = move |_: &Tree| {
            if let Some(summarizer) = weak.upgrade() {
                summarizer.save_if_large();
            }
        };
        summarizer.engine.tree().set_flush_hook(Box::new(hook));
        summarizer.save_if_large();
        summarizer
    }

    /// Saves the changes until `shutdown`.
    pub(crate) async fn run(self: Arc<Self>, shutdown: CancellationToken) {
        let mut pause = POLL_INTERVAL;
        while shutdown.run_until_cancelled(tokio::time::sleep(pause)).await.is_some() {
            let begun = Instant::now();
            if self.is_due() {
                let summarizer = self.clone();
                tokio::task::spawn_blocking(move || summarizer.save()).await.ok();
            }
            pause = (begun.elapsed() * PAUSE_FACTOR).clamp(POLL_INTERVAL, SAVE_INTERVAL);
        }
    }

    /// Prepares a quick start, before the engine closes. Blocks meanwhile.
    pub(crate) fn finish(&self) {
        if !self.save_if_large() || self.engine.statistics().memtable_bytes < REPLAY_BYTES_MAX {
            return;
        }
        if let Err(error) = self.engine.flush() {
            tracing::debug!("failed to flush the memtable before closing: {error}");
        }
    }

    /// Replaces the whole summary, because parts of it may be lost.
    pub(crate) fn rebuild(&self) {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).first_bytes = None;
        self.save_if_large();
    }

    fn is_due(&self) -> bool {
        let shared = &self.replica.shared;
        let changed =
            if shared.is_summarized.load(SeqCst) { shared.buckets().changed() } else { 0 };
        let is_old = || self.state.try_lock().is_ok_and(|it| it.at.elapsed() >= SAVE_INTERVAL);
        changed >= CHANGED_MAX || (changed > 0 && is_old())
    }

    /// Returns whether the directory has a summary.
    fn save_if_large(&self) -> bool {
        let is_large = || {
            let sizes = self.engine.statistics();
            sizes.table_bytes.iter().sum::<u64>() + sizes.memtable_bytes >= DATA_BYTES_MIN
        };
        let is_wanted = self.replica.shared.is_summarized.load(SeqCst) || is_large();
        if is_wanted {
            self.save();
        }
        is_wanted
    }

    /// Queues the changes in the engine, without waiting for them.
    fn save(&self) {
        let mut saved = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        self.replica.shared.is_summarized.store(true, SeqCst);
        let keyspaces = keyspaces_digest(&self.replica.placement.get());
        let mut head = saved.head;
        let replaces_all = keyspaces != saved.keyspaces
            || head.next_chunk - head.first_chunk >= CHUNKS_MAX
            || saved.first_bytes.is_none_or(|it| saved.later_bytes >= it.max(LATER_BYTES_MIN));
        head.sequence = self.engine.tree().visible_sequence();
        // Only a start checks that the records match other keyspaces.
        head.keyspaces = if keyspaces == self.keyspaces { keyspaces } else { 0 };
        let chunk = self.replica.capture(replaces_all).encode_to_vec();
        head.last_sequence = self.engine.tree().visible_sequence();
        let chunk_bytes = chunk.len();
        let mut entries = Vec::new();
        if replaces_all {
            let numbers = head.first_chunk..head.next_chunk;
            entries.extend(numbers.map(|number| (layout::summary_chunk(number), None)));
            head.first_chunk = head.next_chunk;
        }
        if replaces_all || chunk_bytes > 0 {
            entries.push((layout::summary_chunk(head.next_chunk), Some(chunk.into())));
            head.next_chunk += 1;
        }
        entries.push((layout::meta(layout::SUMMARY), Some(head.encode_to_vec().into())));
        if self.engine.leave(Batch { entries }, Box::new(drop)).is_err() {
            saved.first_bytes = None;
            return;
        }
        self.engine.wake();
        let first_bytes = if replaces_all { Some(chunk_bytes) } else { saved.first_bytes };
        let later_bytes = if replaces_all { 0 } else { saved.later_bytes + chunk_bytes };
        *saved = Saved { head, first_bytes, later_bytes, keyspaces, at: Instant::now() };
    }
}

impl Replica {
    /// The state of the buckets that have changed, or of `all`. It covers every batch that is visible when
    /// this is called: such a batch is in flight, or has marked its bucket before it ceased to be.
    fn capture(&self, all: bool) -> Chunk {
        let in_flight = self.buckets_in_flight();
        let mut changed = {
            let mut buckets = self.shared.buckets();
            if all {
                buckets.mark_all_changed();
            }
            for (keyspace, bucket) in &in_flight {
                buckets.mark_changed(*keyspace, *bucket);
            }
            let changed = buckets.take_changed();
            for (keyspace, bucket) in &in_flight {
                buckets.mark_changed(*keyspace, *bucket);
            }
            changed
        };
        changed.sort_unstable_by_key(|(keyspace, bucket, _)| (*keyspace, *bucket));
        let trees = self.trees();
        let keyspaces = changed.chunk_by(|one, other| one.0 == other.0).filter_map(|changed| {
            let keyspace = changed[0].0;
            let home = trees.placement.home_at(keyspace, Token(0));
            // A dropped keyspace has no home, and no records.
            (home.keyspace_id == keyspace).then_some(())?;
            let states = changed.iter().map(|(_, bucket, counts)| BucketState {
                is_uncertain: in_flight.contains(&(keyspace, *bucket)),
                ..bucket_state(&trees, keyspace, *bucket, *counts)
            });
            let buckets = states.filter(|it| !all || it.is_uncertain || !it.hashes.is_empty());
            Some(KeyspaceState { name: home.keyspace.to_string(), buckets: buckets.collect() })
        });
        Chunk { keyspaces: keyspaces.collect() }
    }

    /// The buckets whose records may differ from what the trees cover.
    fn buckets_in_flight(&self) -> BTreeSet<(KeyspaceId, Bucket)> {
        let ids = keyspace_ids(&self.placement.get());
        let mut buckets = self.frozen_buckets();
        for number in 0..STRIPES {
            buckets.extend(self.shared.stripe(number).iter().filter_map(|flight| {
                Some((*ids.get(layout::keyspace_of(&flight.place)?)?, Bucket::at(flight.token)))
            }));
        }
        buckets
    }

    /// Leaves a trace in the log of a load or a rewrite, which bypass it. *Requires* that their records are in
    /// flight or frozen.
    pub(super) fn announce_load(&self) -> Result<(), ReplicaError> {
        if !self.shared.is_summarized.load(SeqCst) {
            return Ok(());
        }
        let (sender, results) = mpsc::channel();
        let batch = Batch { entries: vec![(layout::meta(layout::LOAD), None::<Bytes>)] };
        self.shared.engine.write(batch, Box::new(move |result| drop(sender.send(result))));
        results.into_iter().collect::<Result<(), _>>()?;
        Ok(self.shared.engine.sync()?)
    }
}

fn bucket_state(
    trees: &Trees,
    keyspace: KeyspaceId,
    bucket: Bucket,
    counts: Counts,
) -> BucketState {
    let division = Division::of(&trees.placement, keyspace, bucket);
    let mut hashes: Vec<u64> = division.trees.iter().map(|it| trees.hash_in(*it, bucket)).collect();
    if hashes.iter().all(|hash| *hash == 0) {
        hashes.clear();
    }
    let Counts { live, tombstones, expiring, earliest_secs } = counts;
    BucketState {
        bucket: bucket.0.into(),
        is_uncertain: false,
        hashes,
        division: division.digest,
        live,
        tombstones,
        expiring,
        earliest_secs: (expiring > 0).then_some(earliest_secs),
    }
}

fn keyspace_ids(placement: &Placement) -> BTreeMap<String, KeyspaceId> {
    placement.homes_at(Token(0)).map(|it| (it.keyspace.to_string(), it.keyspace_id)).collect()
}

/// A digest of the names of the keyspaces, and of the kinds of their records.
fn keyspaces_digest(placement: &Placement) -> u64 {
    let homes = placement.homes_at(Token(0));
    let kinds: Vec<_> =
        homes.map(|it| format!("{}:{}", it.keyspace, Kind::of(&it.settings))).collect();
    xxh3_64(kinds.join(",").as_bytes())
}
