//! The queue of a node's hints, whose keys and records are in the engine.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use indexmap::IndexSet;

use super::stored::{decode, route};
use crate::bug::Bug;
use crate::cluster::placement::{KeyLocation, KeyspaceId, Placement};
use crate::cluster::ring::{NodeId, Token};
use crate::recent::Recent;
use crate::replication::hint::{Arrival, Hint, HintId, HintQueue, Payload};
use crate::replication::layout;
use crate::replication::version::Record;
use crate::storage::engine::{Engine, EngineError};
use crate::storage::lsm::KeyRanges;

/// The number of hints that a start reads at once.
const PAGE: usize = 512;
/// The join of a key's hints is cached once it has taken so many reads.
const CACHED_HINTS_MIN: usize = 4;
/// The memory for those joins.
const CACHE_BYTES: usize = 4 << 20;

/// Where a hint is stored.
#[derive(Clone, Copy)]
pub(super) struct Stored {
    sequence: u64,
    /// The index in [`Kept::names`] of the owner for which it was taken.
    first_owner: u32,
    keyspace: KeyspaceId,
}

impl Payload for Stored {}

/// The join of some hints of one key, so that a read of a key with many need not read them all.
struct Joined {
    record: Record,
    /// The oldest of them. While it is queued no tombstone is reaped, so others may have been delivered.
    first: HintId,
    /// It includes all before this one.
    until: HintId,
}

/// The queue of a node's hints.
pub(super) struct Kept {
    pub(super) queue: HintQueue<Stored>,
    names: IndexSet<NodeId>,
    /// The number of the next hint on disk; it rises over restarts, so that hints keep their order.
    sequence: u64,
    /// The stored form of hints that the engine does not show yet, by their number.
    pub(super) in_flight: BTreeMap<u64, Bytes>,
    joined: Recent<(NodeId, Bytes), Joined>,
}

impl Kept {
    /// Loads all hints in `engine`. Also returns the storage keys of those that are unreadable or too many.
    /// `is_settled`: every acknowledged write has its copies on current replicas.
    pub(super) fn load(
        engine: &dyn Engine,
        placement: &Placement,
        limit_bytes: usize,
        is_settled: bool,
    ) -> Result<(Kept, Vec<Bytes>), EngineError> {
        let mut kept = Kept {
            queue: HintQueue::with_limit(limit_bytes),
            names: IndexSet::new(),
            sequence: 0,
            in_flight: BTreeMap::new(),
            joined: Recent::new(CACHE_BYTES),
        };
        let mut unusable = Vec::new();
        let mut from = Some(layout::hints_start());
        while let Some(start) = from {
            let page = engine.scan_range(&start, &layout::hints_end(), PAGE)?;
            from = page.resume_after.map(|last| layout::key_after(&last));
            for (place, value) in page.pairs {
                let Some((owner, sequence)) = layout::hint_place(&place) else { continue };
                if !Bug::HintNumbersReused.is_planted() {
                    kept.sequence = kept.sequence.max(sequence + 1);
                }
                if kept.load_one(placement, (owner, sequence), value, is_settled).is_none() {
                    tracing::warn!("dropped a hint for {owner}: it is unreadable or does not fit");
                    unusable.push(place);
                }
            }
        }
        Ok((kept, unusable))
    }

    fn load_one(
        &mut self,
        placement: &Placement,
        (owner, sequence): (&str, u64),
        value: Bytes,
        is_settled: bool,
    ) -> Option<HintId> {
        let bytes = counted_bytes(&value);
        let Hint { owner, key, .. } = decode(&NodeId::new(owner).ok()?, value)?;
        let KeyLocation { home, token } = placement.locate(&key);
        let first_owner = self.names.insert_full(owner.clone()).0 as u32;
        let (owner, heirs) = route(placement, home, owner, is_settled);
        let stored = Stored { sequence, first_owner, keyspace: home.keyspace_id };
        self.queue.put(Arrival { owner, token, bytes, heirs, taken: None }, stored)
    }

    /// Adds a hint that is about to be stored as `value`. Returns its id and number if it fits.
    pub(super) fn take(
        &mut self,
        (owner, heirs): (&NodeId, Option<Vec<NodeId>>),
        KeyLocation { home, token }: KeyLocation<'_>,
        value: &Bytes,
        now: Duration,
    ) -> Option<(HintId, u64)> {
        let sequence = self.sequence;
        let first_owner = self.names.insert_full(owner.clone()).0 as u32;
        let bytes = counted_bytes(value);
        let arrival = Arrival { owner: owner.clone(), token, bytes, heirs, taken: Some(now) };
        let stored = Stored { sequence, first_owner, keyspace: home.keyspace_id };
        let id = self.queue.put(arrival, stored)?;
        self.sequence += 1;
        self.in_flight.insert(sequence, value.clone());
        Some((id, sequence))
    }

    /// The storage key of a hint.
    pub(super) fn place(&self, stored: Stored) -> Bytes {
        layout::hint(self.names[stored.first_owner as usize].as_str(), stored.sequence)
    }

    /// Addresses all hints anew after the replicas of keys have changed.
    pub(super) fn readdress(&mut self, placement: &Placement) {
        self.joined.clear();
        self.queue.readdress_with(|owner, token, stored| {
            route(placement, placement.home_at(stored.keyspace, token), owner, false)
        });
    }

    /// Drops the hints that are `unwanted`, and returns their storage keys.
    pub(super) fn discard(
        &mut self,
        engine: &dyn Engine,
        unwanted: impl Fn(&Hint) -> bool,
    ) -> Vec<Bytes> {
        self.joined.clear();
        let Kept { queue, names, in_flight, .. } = self;
        let dropped = queue.discard(|_, stored| {
            let owner = &names[stored.first_owner as usize];
            let queued = in_flight.get(&stored.sequence).cloned();
            let value = queued.map_or_else(|| read_value(engine, owner, stored.sequence), Ok);
            value.ok().and_then(|it| decode(owner, it)).is_some_and(|hint| unwanted(&hint))
        });
        dropped.into_iter().map(|(_, stored)| self.place(stored)).collect()
    }

    /// Drops the hints in the `lost` ranges that `engine` no longer has, and returns their keyspaces.
    pub(super) fn discard_lost(
        &mut self,
        engine: &dyn Engine,
        lost: &KeyRanges,
    ) -> Vec<KeyspaceId> {
        self.joined.clear();
        let Kept { queue, names, in_flight, .. } = self;
        let dropped = queue.discard(|_, stored| {
            let place = layout::hint(names[stored.first_owner as usize].as_str(), stored.sequence);
            let is_durable = !in_flight.contains_key(&stored.sequence);
            is_durable && lost.contains(&place) && matches!(engine.get(&place), Ok(None))
        });
        dropped.into_iter().map(|(_, stored)| stored.keyspace).collect()
    }

    /// Reads a durable hint of `owner`.
    pub(super) fn read(
        &self,
        engine: &dyn Engine,
        owner: &NodeId,
        stored: Stored,
    ) -> Result<Hint, String> {
        let value = read_value(engine, &self.names[stored.first_owner as usize], stored.sequence)?;
        decode(owner, value).ok_or_else(|| "it cannot be decoded".to_owned())
    }

    /// The join of the durable hints of `key` for `owner`; `None` if there are none.
    pub(super) fn held(
        &mut self,
        engine: &dyn Engine,
        owner: &NodeId,
        key: &[u8],
    ) -> Result<Option<Record>, String> {
        let token = Token::of(key);
        let Some((first, _)) = self.queue.at_token(owner, token, None).next() else {
            return Ok(None);
        };
        let name = (owner.clone(), Bytes::copy_from_slice(key));
        let cached = self.joined.take(&name).filter(|it| it.first == first);
        let mut hints = if cached.is_some() { CACHED_HINTS_MIN } else { 0 };
        let (mut record, from) = cached.map(|it| (it.record, it.until)).unzip();
        let mut last = first;
        let mut first_in_flight = None;
        for (id, stored) in self.queue.at_token(owner, token, from) {
            last = id;
            let Some(stored) = stored else {
                first_in_flight.get_or_insert(id);
                continue;
            };
            let hint = Some(self.read(engine, owner, *stored)?).filter(|hint| hint.key == key);
            record = Record::join_held(record, hint.map(|hint| hint.record));
            hints += 1;
        }
        if let Some(record) = record.clone().filter(|_| hints >= CACHED_HINTS_MIN) {
            let bytes = key.len() + record.encode().len();
            let until = first_in_flight.unwrap_or(last);
            self.joined.put(name, Joined { record, first, until }, bytes);
        }
        Ok(record)
    }
}

/// The size of the key and the record in a stored hint.
fn counted_bytes(value: &[u8]) -> usize {
    value.len().saturating_sub(size_of::<u32>())
}

fn read_value(engine: &dyn Engine, first_owner: &NodeId, sequence: u64) -> Result<Bytes, String> {
    let value = engine.get(&layout::hint(first_owner.as_str(), sequence));
    value.map_err(|error| error.to_string())?.ok_or_else(|| "it is missing".to_owned())
}
