//! Reads a stored summary, and builds the trees and counters from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;
use prost::Message;

use super::format::{BucketState, Chunk, Head, VERSION};
use super::{keyspace_ids, keyspaces_digest};
use crate::cluster::placement::{KeyspaceId, Placement};
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::replication::replica::buckets::Counts;
use crate::replication::replica::extent::Division;
use crate::replication::replica::listing::runs;
use crate::replication::replica::walk::Walk;
use crate::replication::replica::{Replica, ReplicaError};
use crate::storage::engine::Engine;
use crate::storage::lsm::Lsm;

/// What is known of each keyspace, by its name.
type States = BTreeMap<String, StoredKeyspace>;

#[derive(Default)]
struct StoredKeyspace {
    buckets: BTreeMap<Bucket, BucketState>,
    /// The keys that were written since, each with the record that `buckets` counts.
    overwritten: Vec<(Bytes, Option<Bytes>)>,
}

/// The summary that a start has found.
#[derive(Default)]
pub(crate) struct StoredSummary {
    /// Kept even if it is outdated, so that its chunks can be removed.
    pub(super) head: Option<Head>,
    /// `None` if it cannot be used, or has been.
    states: Option<States>,
    /// The sizes of the first chunk and of all later ones, if they can be used.
    pub(super) chunk_bytes: Option<(usize, usize)>,
}

impl StoredSummary {
    /// Reads the summary in `engine`, which nothing may have written to since it was opened. It is used only
    /// if it is from the start `last_boot`, and for the keyspaces of `placement`.
    pub(crate) fn read(
        engine: &Lsm,
        placement: &Placement,
        last_boot: Option<u64>,
    ) -> StoredSummary {
        let stored = engine.get(&layout::meta(layout::SUMMARY)).ok().flatten();
        let head = stored.and_then(|it| Head::decode(it).ok());
        let current = head.filter(|head| {
            head.version == VERSION
                && Some(head.boot) == last_boot
                && head.keyspaces == keyspaces_digest(placement)
        });
        let read = current.and_then(|head| read_states(engine, &head));
        let ids = keyspace_ids(placement);
        let read = read.filter(|(states, _)| states.keys().all(|name| ids.contains_key(name)));
        if head.is_some() && read.is_none() {
            tracing::info!("the summary of the records is outdated: reading all of them");
        }
        let (states, chunk_bytes) = read.unzip();
        StoredSummary { head, states, chunk_bytes }
    }
}

/// Reads all chunks, and finds what was written since.
fn read_states(engine: &Lsm, head: &Head) -> Option<(States, (usize, usize))> {
    let later_keys = engine.tree().keys_written_after(head.sequence)?;
    if later_keys.iter().any(|(place, _)| *place == layout::meta(layout::LOAD)) {
        return None;
    }
    let mut states = States::new();
    let mut sizes = Vec::new();
    for number in head.first_chunk..head.next_chunk {
        let stored = engine.get(&layout::summary_chunk(number)).ok()??;
        sizes.push(stored.len());
        for keyspace in Chunk::decode(stored).ok()?.keyspaces {
            let buckets = &mut states.entry(keyspace.name).or_default().buckets;
            for state in keyspace.buckets {
                buckets.insert(Bucket(state.bucket.try_into().ok()?), state);
            }
        }
    }
    for (place, first_sequence) in later_keys {
        let Some(keyspace) = layout::keyspace_of(&place) else { continue };
        let (bucket, key) = layout::data_key(keyspace, &place)?;
        let stored = states.entry(keyspace.to_owned()).or_default();
        if first_sequence > head.last_sequence {
            stored.overwritten.push((key, engine.tree().get_before_memtable(&place).ok()?));
        } else {
            stored.buckets.entry(bucket).or_default().is_uncertain = true;
        }
    }
    let (first_bytes, later) = sizes.split_first()?;
    Some((states, (*first_bytes, later.iter().sum())))
}

impl Replica {
    /// Builds the trees and counters from `summary`, or from all records if that cannot be used.
    pub(in crate::replication::replica) fn restore(
        &self,
        summary: &mut StoredSummary,
    ) -> Result<(), ReplicaError> {
        let chunk_bytes = summary.chunk_bytes.take();
        let Some(states) = summary.states.take() else { return self.plant() };
        let ids = keyspace_ids(&self.placement.get());
        for (name, StoredKeyspace { buckets, overwritten }) in states {
            let keyspace = ids[&name];
            let mut unknown = BTreeSet::new();
            for (bucket, state) in buckets {
                if state.is_uncertain || !self.restore_bucket(keyspace, bucket, &state) {
                    self.shared.buckets().mark_changed(keyspace, bucket);
                    unknown.insert(bucket);
                }
            }
            for (key, old) in overwritten {
                if !unknown.contains(&Bucket::of(&key)) {
                    let new = self.shared.engine.get(&layout::data(&name, &key))?;
                    self.shared.note(&self.judge(&name, &key, old.as_ref(), new.as_ref())?);
                }
            }
            for run in runs(&Vec::from_iter(unknown)) {
                self.count_records(&name, Walk::over(&*self.shared.engine, &name, &run, None))?;
            }
        }
        summary.chunk_bytes = chunk_bytes;
        Ok(())
    }

    /// Returns false, and changes nothing, if the bucket is divided differently between trees now.
    fn restore_bucket(&self, keyspace: KeyspaceId, bucket: Bucket, state: &BucketState) -> bool {
        let trees = self.shared.trees.load();
        let division = Division::of(&trees.placement, keyspace, bucket);
        if state.hashes.is_empty() {
            return true;
        }
        if division.digest != state.division {
            return false;
        }
        for (tree, hash) in division.trees.iter().zip(&state.hashes).filter(|(_, it)| **it != 0) {
            trees.add(*tree, bucket, *hash);
        }
        let BucketState { live, tombstones, expiring, .. } = *state;
        let earliest_secs = state.earliest_secs.unwrap_or(Counts::EMPTY.earliest_secs);
        let counts = Counts { live, tombstones, expiring, earliest_secs };
        self.shared.buckets().restore(keyspace, bucket, counts);
        self.shared.live.fetch_add(live.into(), Relaxed);
        self.shared.tombstones.fetch_add(tombstones.into(), Relaxed);
        self.shared.expiring.fetch_add(expiring.into(), Relaxed);
        if !division.trees.iter().any(|tree| trees.is_mine(*tree)) {
            self.shared.misplaced.fetch_add((live + tombstones).into(), Relaxed);
        }
        true
    }
}
