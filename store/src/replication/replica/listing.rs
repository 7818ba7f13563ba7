//! Lists the keys in some buckets of a Merkle tree with the digests of their records. Two replicas
//! compare these lists after their trees have shown which buckets differ.

use std::ops::RangeInclusive;

use bytes::{Bytes, BytesMut};
use xxhash_rust::xxh3::xxh3_64;

use super::extent::extent;
use super::walk::Walk;
use super::{Replica, ReplicaError};
use crate::background::give_way;
use crate::cluster::placement::TreeId;
use crate::peer::message::Copies;
use crate::replication::merkle::Bucket;

/// The size of a page of records, short enough not to delay the other messages of a connection.
const COPY_BYTES: usize = 256 << 10;
/// The maximum number of records on a page.
const COPY_KEYS: usize = 4096;

/// A key of a tree, and the digest of its record.
pub type Listed = (Bytes, u64);

/// Some keys of some buckets, ascending by bucket, then by key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Page {
    /// The keys.
    pub keys: Vec<Listed>,
    /// Whether there are more keys after the last of these.
    pub more: bool,
}

impl Page {
    /// The maximum number of keys on a page.
    pub const KEYS_MAX: usize = 512;
    /// A page ends with the key that brings its keys to this many bytes.
    pub(super) const KEY_BYTES: usize = 256 << 10;
}

impl Replica {
    /// Lists keys of these buckets of a tree, after the key `after`, with the digests of their
    /// records.
    ///
    /// *Requires* ascending buckets. Reads only the records of these buckets. They include records
    /// of other trees, unless every node of the cluster is a replica of every key of the keyspace.
    pub async fn list(
        &self,
        tree: TreeId,
        buckets: &[Bucket],
        after: Option<&Bytes>,
    ) -> Result<Page, ReplicaError> {
        let placement = self.placement.now();
        if !placement.has_tree(tree) {
            return Ok(Page::default());
        }
        let keyspace = placement.tree(tree).keyspace.clone();
        let begin = after.map_or(Bucket(0), |key| Bucket::of(key));
        let buckets = &buckets[buckets.partition_point(|bucket| *bucket < begin)..];
        let (mut keys, mut bytes): (Vec<Listed>, _) = (Vec::new(), 0);
        for run in runs(buckets) {
            let mut walk = Walk::over(&*self.shared.engine, &keyspace, &run, after);
            while let Some(page) = walk.next()? {
                for (key, record) in page {
                    if placement.home(&key).tree != tree {
                        continue;
                    }
                    if keys.len() == Page::KEYS_MAX || bytes >= Page::KEY_BYTES {
                        return Ok(Page { keys, more: true });
                    }
                    bytes += key.len();
                    keys.push((key, xxh3_64(&record)));
                }
                tokio::task::yield_now().await;
            }
        }
        Ok(Page { keys, more: false })
    }
}

impl Replica {
    /// The records of some buckets of a tree, after the key `after`: one page, without its checksum.
    /// Reads as much as hundreds of requests, so it should not run on their thread.
    pub fn copies(
        &self,
        tree: TreeId,
        buckets: RangeInclusive<Bucket>,
        after: Option<&Bytes>,
    ) -> Result<Copies, ReplicaError> {
        let placement = self.placement.now();
        let mut page = Gathered::default();
        if !placement.has_tree(tree) {
            return Ok(page.finish(false));
        }
        let keyspace = placement.tree(tree).keyspace.clone();
        let begin = after.map_or(*buckets.start(), |key| Bucket::of(key).max(*buckets.start()));
        for range in extent(&placement, tree, &(begin..=*buckets.end())) {
            let mut walk = Walk::over(&*self.shared.engine, &keyspace, &range, after);
            while let Some(records) = walk.next()? {
                for (key, record) in records {
                    give_way();
                    if placement.home(&key).tree != tree {
                        continue;
                    }
                    if page.is_full() {
                        return Ok(page.finish(true));
                    }
                    page.push(&key, &record);
                }
                walk.expect(page.room());
            }
        }
        Ok(page.finish(false))
    }
}

/// A page of records in one piece of memory. The thread that sends it then has one to free, and need not
/// wait for those that allocate meanwhile.
#[derive(Default)]
struct Gathered {
    bytes: BytesMut,
    /// The lengths of each key and its record.
    lengths: Vec<(usize, usize)>,
}

impl Gathered {
    fn push(&mut self, key: &[u8], record: &[u8]) {
        self.bytes.extend_from_slice(key);
        self.bytes.extend_from_slice(record);
        self.lengths.push((key.len(), record.len()));
    }

    fn is_full(&self) -> bool {
        self.bytes.len() >= COPY_BYTES || self.lengths.len() >= COPY_KEYS
    }

    /// About how many records there is room for. More would be read in vain.
    fn room(&self) -> usize {
        let average = self.bytes.len() / self.lengths.len().max(1) + 1;
        COPY_BYTES.saturating_sub(self.bytes.len()) / average + 1
    }

    fn finish(self, more: bool) -> Copies {
        let mut bytes = self.bytes.freeze();
        let pairs = self
            .lengths
            .iter()
            .map(|(key, record)| (bytes.split_to(*key), bytes.split_to(*record)));
        let (keys, records) = pairs.unzip();
        Copies { keys, records, more, checksum: 0 }
    }
}

/// Groups adjacent buckets: each group is one range on disk.
pub(super) fn runs(buckets: &[Bucket]) -> impl Iterator<Item = RangeInclusive<Bucket>> {
    let follows = |one: &Bucket, other: &Bucket| u32::from(one.0) + 1 == u32::from(other.0);
    buckets.chunk_by(follows).map(|run| run[0]..=run[run.len() - 1])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_are_one_run() {
        let runs = |buckets: &[u16]| -> Vec<(u16, u16)> {
            let buckets: Vec<Bucket> = buckets.iter().copied().map(Bucket).collect();
            runs(&buckets).map(|run| (run.start().0, run.end().0)).collect()
        };
        assert_eq!(runs(&[]), []);
        assert_eq!(runs(&[0, 1, 2, 7, 9, 65534, 65535]), [(0, 2), (7, 7), (9, 9), (65534, 65535)]);
    }
}
