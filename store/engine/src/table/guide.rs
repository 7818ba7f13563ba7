//! Guide of a partition: the Bloom filter of its keys and the index of its data blocks.
//!
//! Filter and index of a whole table would be megabytes, which would stay in memory while the table is open
//! or be loaded for a single look-up. Split into partitions, they are blocks of a few KiB that can be cached
//! like any other, so memory depends on what is read and not on what is stored. A look-up in an uncached
//! partition takes one more disk read, which brings filter and index together. Source: the partitioned index
//! and filters of RocksDB. [`format`](super::format) describes the layout.

use bytes::{BufMut, Bytes};

use super::super::filter;
use super::format::{length_u32, u32_at};
use super::index::{Index, IndexBuilder};

/// Appends a guide to `out`.
pub(super) fn build(hashes: &[u64], index: &mut IndexBuilder, out: &mut Vec<u8>) {
    let begin = out.len();
    filter::build(hashes, out);
    let filter_bytes = length_u32(out.len() - begin);
    index.finish(out);
    out.put_u32_le(filter_bytes);
}

/// The guide of a partition.
#[derive(Clone, Debug)]
pub(super) struct Guide {
    payload: Bytes,
    filter_bytes: usize,
}

impl Guide {
    /// Parses a guide; `None` if it is invalid. The caller must still verify the index.
    pub(super) fn new(payload: Bytes) -> Option<Guide> {
        let index_end = payload.len().checked_sub(4)?;
        let filter_bytes = u32_at(&payload, index_end)? as usize;
        let filter = payload[..index_end].get(..filter_bytes)?;
        let is_guide = filter::is_filter(filter);
        Index::new(&payload[filter_bytes..index_end])?;
        is_guide.then_some(Guide { payload, filter_bytes })
    }

    /// The encoded guide, from which [`Guide::new`] can restore it.
    pub(super) fn payload(&self) -> Bytes {
        self.payload.clone()
    }

    /// Whether the partition may contain the key with this hash.
    pub(super) fn may_hold(&self, hash: u64) -> bool {
        filter::may_hold(&self.payload[..self.filter_bytes], hash)
    }

    /// The index of the partition's data blocks.
    pub(super) fn index(&self) -> Index<'_> {
        let index = Index::new(&self.payload[self.filter_bytes..self.payload.len() - 4]);
        index.expect("verified by Guide::new")
    }
}
