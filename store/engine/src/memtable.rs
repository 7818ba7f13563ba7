//! Memtable: recent writes in memory, ordered by key.
//!
//! Every write first looks up the current copy of its key and then overwrites it. In a search tree, each of
//! these two look-ups would cause about a dozen cache misses. Keys are therefore found through a hash index,
//! and the ordered tree, which scans and flushes need, changes only when a new key arrives.
//!
//! ```text
//! index   hash of the key -> slot        order   key -> slot        slots   key, value, sequence
//! ```
//!
//! If two keys have the same hash, by chance or on purpose, the second one is found through the tree.
//!
//! Readers see the newest value of a key. A snapshot sees the value that was newest when it was taken: while
//! the snapshot lives, the memtable keeps overwritten values in a list of the slot. Tables on disk never hold
//! two versions of a key. Flushes and compactions can ignore snapshots, because each snapshot keeps a
//! reference to its memtables.
//!
//! ```text
//! pin -> sequence 7            k: 9 "new" -> [5 "old"]     get k = "new", get k at 7 = "old"
//! ```
//!
//! One writer at a time (the leader of a group commit) and many readers share a lock. It is held for one
//! look-up, one page of a scan, or one group of batches. (A skip list with lock-free readers would need
//! unsafe code.) Index and slots grow in small steps, because every request of the node waits for that lock.

mod index;
mod slots;

use std::collections::BTreeMap;
use std::hint::black_box;
use std::ops::Bound;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64;

use super::Found;
use super::cursor::{Cursor, EntryRef};
use super::picker::Census;
use crate::interface::{Batch, EngineError};
use index::HashIndex;
use slots::Slots;

/// Approximate memory of an entry beyond its bytes: slot, places in tree and index, two allocations.
const ENTRY_OVERHEAD_BYTES: usize = 160;
/// Number of keys that `expect` handles without allocating.
const EXPECTED: usize = 64;
/// Number of entries a cursor copies at a time while it holds the lock: initial and maximum.
const PAGE: std::ops::Range<usize> = 8..256;

/// Recent writes, ordered by key.
#[derive(Debug, Default)]
pub(super) struct Memtable {
    state: RwLock<State>,
    /// The last sequence applied to this memtable or an earlier one. Updated while the lock is held, so that
    /// a reader with the lock sees all batches up to it and none after it.
    visible: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    slots: Slots<Slot>,
    /// Index into `slots` for each key, ordered by key.
    order: BTreeMap<Arc<[u8]>, u32>,
    /// Index into `slots` by the hash of the key. If several keys have the same hash, the first one inserted.
    index: HashIndex,
    bytes: usize,
    tombstones: u64,
    /// The sequence of the first entry.
    first_sequence: Option<u64>,
    /// Sequences of the living snapshots, with the number of snapshots for each.
    pins: BTreeMap<u64, usize>,
}

#[derive(Debug)]
struct Slot {
    key: Arc<[u8]>,
    /// The first and the last batch that wrote the key in this memtable.
    first_sequence: u64,
    sequence: u64,
    value: Option<Bytes>,
    /// Overwritten versions that a snapshot may still read, oldest first.
    older: Vec<(u64, Option<Bytes>)>,
}

impl Memtable {
    /// Creates an empty memtable for writes after sequence `visible`.
    pub(super) fn after(visible: u64) -> Memtable {
        Memtable { visible: AtomicU64::new(visible), ..Memtable::default() }
    }

    /// Sets the last visible sequence after a replay, whose last batches may have had no entries.
    pub(super) fn visible_at(self, visible: u64) -> Memtable {
        Memtable { visible: AtomicU64::new(visible), ..self }
    }

    /// Applies batches, which become visible together. Returns the memory the memtable takes afterwards.
    /// *Requires* ascending sequences.
    pub(super) fn apply<'a>(&self, batches: impl Iterator<Item = (u64, &'a Batch)>) -> usize {
        let mut state = self.write();
        for (sequence, batch) in batches {
            for (key, value) in &batch.entries {
                state.put(sequence, key, value.as_deref());
            }
            self.visible.store(sequence, Ordering::Release);
        }
        state.bytes
    }

    /// The last sequence applied to this memtable or an earlier one.
    pub(super) fn visible(&self) -> u64 {
        self.visible.load(Ordering::Acquire)
    }

    /// The keys of all batches after `sequence`, each with the first batch that wrote it here; `None` if an earlier memtable may have had some of them.
    pub(super) fn keys_written_after(&self, sequence: u64) -> Option<Vec<(Bytes, u64)>> {
        let state = self.read();
        let before = state.first_sequence.map_or(self.visible(), |first| first - 1);
        let slots = state.order.values().map(|place| &state.slots[*place]);
        let later = slots.filter(|slot| slot.sequence > sequence);
        let is_covered = (before..=self.visible()).contains(&sequence);
        is_covered.then(|| {
            later.map(|slot| (Bytes::copy_from_slice(&slot.key), slot.first_sequence)).collect()
        })
    }

    pub(super) fn census(&self) -> Census {
        let state = self.read();
        Census { entries: state.order.len() as u64, tombstones: state.tombstones }
    }

    /// Applies a single entry from the replay of the log.
    pub(super) fn put(&self, sequence: u64, (key, value): EntryRef<'_>) {
        self.write().put(sequence, key, value);
        self.visible.store(sequence, Ordering::Release);
    }

    /// Returns the newest value of `key`, or `None` if this memtable has no entry for it.
    pub(super) fn get(&self, key: &[u8]) -> Option<Found> {
        self.read().find(key, xxh3_64(key)).map(|slot| slot.value.clone().into())
    }

    /// Prefetches the entries of `keys` into the CPU cache. One look-up has four cache misses, and the
    /// address of each depends on the one before. For many keys, the processor can overlap the misses of the
    /// same step if little other work separates them, so each loop here does a single step. Source: Chen,
    /// Ailamaki, Gibbons and Mowry, "Improving Hash Join Performance through Prefetching", ICDE 2004 (group
    /// prefetching).
    pub(super) fn expect(&self, keys: &[&[u8]]) {
        let hashes: SmallVec<u64, EXPECTED> = keys.iter().map(|key| xxh3_64(key)).collect();
        let state = self.read();
        let places = hashes.iter().filter_map(|hash| state.index.get(*hash));
        let places: SmallVec<u32, EXPECTED> = places.collect();
        let slots = places.iter().map(|place| &state.slots[*place]);
        let found: SmallVec<(&[u8], &[u8]), EXPECTED> =
            slots.map(|slot| (&slot.key[..], slot.value.as_deref().unwrap_or_default())).collect();
        let touched =
            |bytes: &[u8]| bytes.first().copied().unwrap_or(0) ^ bytes.last().copied().unwrap_or(0);
        black_box(found.iter().fold(0, |sum, (key, value)| sum ^ touched(key) ^ touched(value)));
    }

    /// Returns the value that `key` had at `sequence`, or `None` if it had no entry. *Requires* that the
    /// sequence is pinned, or that the memtable receives no more writes.
    pub(super) fn get_at(&self, key: &[u8], sequence: u64) -> Option<Found> {
        let state = self.read();
        let value = state.find(key, xxh3_64(key))?.at(sequence)?.clone();
        Some(value.into())
    }

    /// Keeps everything visible now readable until `unpin` is called with the returned sequence.
    pub(super) fn pin(&self) -> u64 {
        let mut state = self.write();
        let sequence = self.visible.load(Ordering::Acquire);
        *state.pins.entry(sequence).or_default() += 1;
        sequence
    }

    /// Releases one `pin` that returned `sequence`.
    pub(super) fn unpin(&self, sequence: u64) {
        let mut state = self.write();
        let pins = state.pins.get_mut(&sequence).expect("the sequence is pinned");
        *pins -= 1;
        if *pins == 0 {
            state.pins.remove(&sequence);
        }
    }

    /// Approximate memory that the memtable takes, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.read().bytes
    }

    pub(super) fn is_empty(&self) -> bool {
        self.read().order.is_empty()
    }

    /// Passes the newest version of every entry to `show`, in ascending order of keys. Used to flush a frozen
    /// memtable, which has no writers. The lock is not held while `show` writes the table, because snapshots
    /// that end meanwhile need it, and readers would queue behind them.
    pub(super) fn visit(
        self: &Arc<Self>,
        mut show: impl FnMut(EntryRef<'_>) -> Result<(), EngineError>,
    ) -> Result<(), EngineError> {
        let mut cursor = self.cursor(u64::MAX);
        cursor.seek(b"")?;
        while let Some(entry) = cursor.entry() {
            show(entry)?;
            cursor.advance()?;
        }
        Ok(())
    }

    /// Creates a cursor over the entries as of `sequence`. Has the same requirement as `get_at`.
    pub(super) fn cursor(self: &Arc<Self>, sequence: u64) -> MemtableCursor {
        MemtableCursor { memtable: self.clone(), sequence, page: Vec::new(), at: 0, is_last: true }
    }

    /// A poisoned lock is ignored: the state is valid after every statement.
    fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn find(&self, key: &[u8], hash: u64) -> Option<&Slot> {
        self.place(key, hash).map(|place| &self.slots[place])
    }

    fn place(&self, key: &[u8], hash: u64) -> Option<u32> {
        let place = self.index.get(hash)?;
        let is_it = *self.slots[place].key == *key;
        if is_it { Some(place) } else { self.order.get(key).copied() }
    }

    fn insert(&mut self, slot: Slot, hash: u64) {
        let key = slot.key.clone();
        let place = self.slots.push(slot);
        self.order.insert(key, place);
        self.index.insert(hash, place);
    }

    fn put(&mut self, sequence: u64, key: &[u8], value: Option<&[u8]>) {
        self.first_sequence.get_or_insert(sequence);
        self.bytes += value.map_or(0, <[u8]>::len);
        self.tombstones += u64::from(value.is_none());
        let hash = xxh3_64(key);
        let Some(place) = self.place(key, hash) else {
            self.bytes += key.len() + ENTRY_OVERHEAD_BYTES;
            let value = value.map(Bytes::copy_from_slice);
            let (key, older) = (key.into(), Vec::new());
            return self
                .insert(Slot { key, first_sequence: sequence, sequence, value, older }, hash);
        };
        let slot = &mut self.slots[place];
        let (before, old) = (slot.sequence, slot.value.take());
        slot.sequence = sequence;
        self.tombstones -= u64::from(old.is_none());
        if self.pins.range(before..sequence).next().is_some() {
            self.bytes += ENTRY_OVERHEAD_BYTES;
            slot.older.push((before, old));
            slot.value = value.map(Bytes::copy_from_slice);
        } else {
            self.bytes -= old.as_ref().map_or(0, Bytes::len);
            slot.value = value.map(|value| overwritten(old, value));
        }
    }
}

/// Returns the bytes `new`. Reuses the buffer of `old` if the length is equal and no other handle refers to
/// it: most values are as long as the ones they replace, and that memory is already in the CPU cache.
fn overwritten(old: Option<Bytes>, new: &[u8]) -> Bytes {
    let alike = old.filter(|old| old.len() == new.len()).map(Bytes::try_into_mut);
    let Some(Ok(mut place)) = alike else { return Bytes::copy_from_slice(new) };
    place.copy_from_slice(new);
    place.freeze()
}

impl Slot {
    /// Returns the version that was newest at `sequence`, or `None` if the key had none.
    fn at(&self, sequence: u64) -> Option<&Option<Bytes>> {
        if self.sequence <= sequence {
            return Some(&self.value);
        }
        let older = self.older.iter().rev();
        older.into_iter().find(|(at, _)| *at <= sequence).map(|(_, value)| value)
    }
}

/// Cursor over a memtable. It copies one page of handles at a time, so that it holds the lock only briefly.
pub(super) struct MemtableCursor {
    memtable: Arc<Memtable>,
    sequence: u64,
    page: Vec<(Arc<[u8]>, Option<Bytes>)>,
    /// Index of the current entry in `page`.
    at: usize,
    /// Whether no entries follow the page.
    is_last: bool,
}

impl MemtableCursor {
    fn fill(&mut self, from: Bound<&[u8]>, limit: usize) {
        let state = self.memtable.read();
        let places = state.order.range::<[u8], _>((from, Bound::Unbounded));
        let slots = places.map(|(_, place)| &state.slots[*place]);
        let known = slots
            .filter_map(|slot| Some((slot.key.clone(), slot.at(self.sequence)?.clone())))
            .take(limit);
        self.page.clear();
        self.page.extend(known);
        self.at = 0;
        self.is_last = self.page.len() < limit;
    }
}

impl Cursor for MemtableCursor {
    fn seek(&mut self, from: &[u8]) -> Result<(), EngineError> {
        self.fill(Bound::Included(from), PAGE.start);
        Ok(())
    }

    fn advance(&mut self) -> Result<(), EngineError> {
        self.at += 1;
        if self.at == self.page.len() && !self.is_last {
            let (last, _) = self.page.last().expect("a page before the last is not empty").clone();
            let limit = (self.page.len() * 2).min(PAGE.end);
            self.fill(Bound::Excluded(&last), limit);
        }
        Ok(())
    }

    fn entry(&self) -> Option<EntryRef<'_>> {
        self.page.get(self.at).map(|(key, value)| (&key[..], value.as_deref()))
    }

    fn value(&self) -> Option<Bytes> {
        self.page.get(self.at).and_then(|(_, value)| value.clone())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use test_size::quick_or_full;

    use super::*;

    fn put(table: &Memtable, sequence: u64, key: &str, value: Option<&str>) {
        table.put(sequence, (key.as_bytes(), value.map(str::as_bytes)));
    }

    fn value(text: &str) -> Found {
        Found::Value(Bytes::copy_from_slice(text.as_bytes()))
    }

    #[test]
    fn overwriting_costs_nothing_more_until_a_snapshot_needs_the_old() {
        let table = Memtable::default();
        put(&table, 1, "k", Some("value"));
        let once = table.bytes();
        put(&table, 2, "k", Some("other"));
        assert_eq!(table.bytes(), once);
        let pinned = table.pin();
        put(&table, 3, "k", None);
        assert!(table.bytes() > once);
        assert_eq!(table.get_at(b"k", pinned), Some(value("other")));
        assert_eq!(table.get(b"k"), Some(Found::Removed));
        assert_eq!(table.get(b"l"), None);
        table.unpin(pinned);
        let kept = table.bytes();
        put(&table, 4, "k", Some("1"));
        assert_eq!(table.bytes(), kept + 1, "the overwritten tombstone was freed");
    }

    #[test]
    fn a_held_value_survives_overwriting() {
        let table = Memtable::default();
        put(&table, 1, "k", Some("first"));
        let held = table.get(b"k");
        put(&table, 2, "k", Some("other"));
        assert_eq!(held, Some(value("first")));
        drop(held);
        put(&table, 3, "k", Some("third"));
        assert_eq!(table.get(b"k"), Some(value("third")));
    }

    #[test]
    fn to_expect_keys_changes_nothing_whatever_is_known_of_them() {
        let table = Memtable::default();
        let keys: Vec<Bytes> = (0..200).map(|key| format!("key{key}").into()).collect();
        for (key, sequence) in keys.iter().zip(1..150) {
            let value = [None, Some(&b""[..]), Some(&b"value"[..])][sequence as usize % 3];
            table.put(sequence, (key, value));
        }
        let known = |table: &Memtable| keys.iter().map(|key| table.get(key)).collect::<Vec<_>>();
        let (before, bytes) = (known(&table), table.bytes());
        table.expect(&keys.iter().map(|key| &key[..]).collect::<Vec<_>>());
        table.expect(&[]);
        assert_eq!((known(&table), table.bytes()), (before, bytes));
    }

    #[test]
    fn a_snapshot_comes_and_goes_while_the_memtable_is_shown() {
        let table = Arc::new(Memtable::default());
        let keys: Vec<String> = (0..1_000).map(|key| format!("key{key:04}")).collect();
        for (key, sequence) in keys.iter().zip(1..) {
            put(&table, sequence, key, Some("v"));
        }
        let mut shown = Vec::new();
        let visited = table.visit(|(key, _)| {
            table.unpin(table.pin());
            shown.push(String::from_utf8(key.to_vec()).expect("keys are ASCII"));
            Ok(())
        });
        assert!(visited.is_ok(), "{visited:?}");
        assert_eq!(shown, keys);
    }

    #[test]
    fn keys_of_one_hash_are_told_apart() {
        let mut state = State::default();
        for (place, key) in ["a", "b", "c"].into_iter().enumerate() {
            let value = Some(Bytes::from(key));
            let slot = Slot {
                first_sequence: 0,
                key: key.as_bytes().into(),
                sequence: 1,
                value,
                older: Vec::new(),
            };
            state.insert(slot, 7);
            assert_eq!(state.index.get(7), Some(0));
            assert_eq!(state.place(key.as_bytes(), 7), u32::try_from(place).ok());
        }
        assert!(state.find(b"d", 7).is_none());
        assert_eq!(state.find(b"a", 7).and_then(|slot| slot.value.clone()), Some("a".into()));
    }

    #[test]
    fn a_snapshot_does_not_know_keys_that_came_later() {
        let table = Memtable::after(6);
        let pinned = table.pin();
        assert_eq!(pinned, 6);
        put(&table, 7, "k", Some("v"));
        assert_eq!(table.get_at(b"k", pinned), None);
    }

    fn walk(mut cursor: MemtableCursor, from: &[u8]) -> Vec<(Bytes, Option<Bytes>)> {
        cursor.seek(from).unwrap();
        let mut walked = Vec::new();
        while let Some((key, value)) = cursor.entry() {
            walked.push((Bytes::copy_from_slice(key), value.map(Bytes::copy_from_slice)));
            cursor.advance().unwrap();
        }
        walked
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: quick_or_full(24, 256), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn each_snapshot_sees_what_was_there_when_it_was_taken(
            steps in prop::collection::vec((0..600_u16, prop::option::of(0..9_u8), prop::bool::weighted(0.05)), 1..900),
            from in 0..600_u16,
        ) {
            let name = |key: u16| Bytes::from(format!("{key:03}"));
            let table = Arc::new(Memtable::default());
            let mut model = BTreeMap::new();
            let mut taken = Vec::new();
            for (sequence, (key, value, pins)) in (1..).zip(steps) {
                let value = value.map(|value| Bytes::from(vec![value]));
                table.put(sequence, (&name(key), value.as_deref()));
                model.insert(name(key), value);
                if pins {
                    taken.push((table.pin(), model.clone()));
                }
            }
            taken.push((u64::MAX, model));
            for (sequence, model) in taken {
                let from = name(from);
                let expected: Vec<_> = model.range(from.clone()..).map(|(k, v)| (k.clone(), v.clone())).collect();
                prop_assert_eq!(walk(table.cursor(sequence), &from), expected);
                for (key, value) in model {
                    prop_assert_eq!(table.get_at(&key, sequence), Some(value.into()));
                }
            }
        }
    }
}
