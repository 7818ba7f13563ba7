//! The hash index of a memtable: finds the slot of a key by the hash of the key.
//!
//! A single table would move all its entries whenever it doubles, which takes 10 ms for a memtable full of short
//! records. So the index has many shards, which grow one by one.

use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hasher};

const SHARDS: usize = 64;

#[derive(Debug)]
pub(super) struct HashIndex([HashMap<u64, u32, BuildHasherDefault<Hashed>>; SHARDS]);

impl Default for HashIndex {
    fn default() -> HashIndex {
        HashIndex(std::array::from_fn(|_| HashMap::default()))
    }
}

impl HashIndex {
    pub(super) fn get(&self, hash: u64) -> Option<u32> {
        self.0[shard(hash)].get(&hash).copied()
    }

    /// Adds a slot, unless its hash has one already.
    pub(super) fn insert(&mut self, hash: u64, slot: u32) {
        self.0[shard(hash)].entry(hash).or_insert(slot);
    }
}

/// Uses bits from the middle of the hash, because `HashMap` uses the lowest and the highest.
fn shard(hash: u64) -> usize {
    (hash >> 32) as usize % SHARDS
}

/// Identity hasher, for keys that already are hashes.
#[derive(Debug, Default)]
struct Hashed(u64);

impl Hasher for Hashed {
    fn write_u64(&mut self, hash: u64) {
        self.0 = hash;
    }

    fn write(&mut self, _: &[u8]) {
        unreachable!("the index only hashes u64 keys");
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
