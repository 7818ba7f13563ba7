//! Cache of table blocks, shared by all tables of an engine.
//!
//! A block is stored decompressed, after its checksum was verified; its key is the table number and the
//! offset in the table. Guides (filter and index of a partition) have a second cache of this type, so that
//! two limits bound the memory whatever the size of the data. Table numbers are never reused, so blocks of
//! removed tables are simply evicted over time.
//!
//! Eviction uses a clock with a small queue for new blocks, as in S3-FIFO: blocks of a scan pass through that
//! queue and do not evict blocks that are read repeatedly. Source: Yang et al., "FIFO Queues are All You Need
//! for Cache Eviction", SOSP 2023.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::Bytes;
use quick_cache::Weighter;
use quick_cache::sync::Cache;

/// Memory a cached block takes beyond its bytes: key, handle, allocation, queue entry.
const OVERHEAD_BYTES: u64 = 128;
/// Typical size of a block, used to estimate how many the cache will hold.
const BLOCK_BYTES_USUAL: u64 = 4096;

/// Table number and offset of a block in that table.
type Address = (u64, u64);

/// Cache of blocks with a limit on their total size.
#[derive(Debug)]
pub(crate) struct BlockCache {
    blocks: Cache<Address, Bytes, Weight>,
    capacity_bytes: u64,
    /// Relaxed counters: they order nothing, and a reader may see a slightly old value.
    hits: AtomicU64,
    misses: AtomicU64,
}

#[derive(Clone, Debug)]
struct Weight;

impl Weighter<Address, Bytes> for Weight {
    fn weight(&self, _: &Address, block: &Bytes) -> u64 {
        block.len() as u64 + OVERHEAD_BYTES
    }
}

impl BlockCache {
    /// Creates a cache of at most `capacity_bytes`. With a capacity of 0 it stores nothing.
    pub(crate) fn new(capacity_bytes: u64) -> BlockCache {
        let blocks = usize::try_from(capacity_bytes / BLOCK_BYTES_USUAL).unwrap_or(usize::MAX);
        BlockCache {
            blocks: Cache::with_weighter(blocks.clamp(16, 1 << 20), capacity_bytes, Weight),
            capacity_bytes,
            hits: AtomicU64::new(0),
            misses: AtomicU64::new(0),
        }
    }

    /// Returns the block at `offset` of `table` if it is cached. Counts a hit or a miss.
    pub(super) fn get(&self, table: u64, offset: u64) -> Option<Bytes> {
        let block = self.blocks.get(&(table, offset));
        let counter = if block.is_some() { &self.hits } else { &self.misses };
        counter.fetch_add(1, Relaxed);
        block
    }

    /// Caches a block. *Requires* that its checksum was verified.
    pub(super) fn insert(&self, table: u64, offset: u64, block: Bytes) {
        if self.capacity_bytes > 0 {
            self.blocks.insert((table, offset), block);
        }
    }

    /// Removes the block at `offset` of `table` from the cache.
    pub(super) fn remove(&self, table: u64, offset: u64) {
        self.blocks.remove(&(table, offset));
    }

    /// Whether `bytes` more fit without evicting anything. A quarter of the capacity is left for blocks that
    /// reads bring in: the cache is sharded, and one shard is full before all are.
    pub(super) fn has_room(&self, bytes: u64) -> bool {
        self.bytes() + bytes + OVERHEAD_BYTES <= self.capacity_bytes / 4 * 3
    }

    /// Number of look-ups that found their block, since the engine was opened.
    pub(crate) fn hits(&self) -> u64 {
        self.hits.load(Relaxed)
    }

    /// Number of look-ups that did not find their block, since the engine was opened.
    pub(crate) fn misses(&self) -> u64 {
        self.misses.load(Relaxed)
    }

    /// Bytes of the cached blocks, including the overhead of each.
    pub(crate) fn bytes(&self) -> u64 {
        self.blocks.weight()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_is_found_under_its_table_and_offset_only() {
        let cache = BlockCache::new(1 << 20);
        cache.insert(1, 8, Bytes::from_static(b"block"));
        assert_eq!(cache.get(1, 8), Some(Bytes::from_static(b"block")));
        assert_eq!(cache.get(2, 8), None);
        assert_eq!(cache.get(1, 9), None);
        assert_eq!((cache.hits(), cache.misses()), (1, 2));
    }

    #[test]
    fn it_never_holds_more_than_it_may() {
        for capacity in [0, 1, 10_000, 1 << 20] {
            let cache = BlockCache::new(capacity);
            for offset in 0..2000 {
                cache.insert(
                    offset % 3,
                    offset,
                    Bytes::from(vec![0; (offset * 7 % 5000) as usize]),
                );
                assert!(cache.bytes() <= capacity, "{} of {capacity}", cache.bytes());
            }
        }
    }

    #[test]
    fn without_room_it_keeps_nothing() {
        let cache = BlockCache::new(0);
        cache.insert(1, 8, Bytes::new());
        assert_eq!(cache.get(1, 8), None);
    }

    #[test]
    fn with_room_it_keeps_most_of_what_fits() {
        let cache = BlockCache::new(4 << 20);
        for offset in 0..2000 {
            cache.insert(1, offset, Bytes::from(vec![0; 4096]));
        }
        let kept = cache.bytes() as f64 / f64::from(4 << 20);
        assert!(kept > 0.8, "only {kept:.2} of it is used");
    }
}
