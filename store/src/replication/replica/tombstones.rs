//! Finds the tombstones and expired values that may be reaped, for all trees of a keyspace in one scan.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::walk::Walk;
use super::{Listed, Page, Replica, ReplicaError};
use crate::cluster::placement::TreeId;
use crate::replication::version::{Acceptor, Record};

/// The tombstones in a part of a keyspace.
#[derive(Default)]
pub(crate) struct Tombstones {
    /// Keys of one tree each, few enough for one message.
    pub(crate) pages: Vec<(TreeId, Vec<Listed>)>,
    /// Keys under consensus that a proposal must first turn into undisputed tombstones.
    pub(crate) undecided: Vec<Bytes>,
    /// The key after which the scan continues; `None` at the end of the keyspace.
    pub(crate) resume_after: Option<Bytes>,
}

impl Replica {
    /// Lists tombstones of a tree that may be forgotten some day, after the key `after`, with their
    /// digests. Reads every record of the keyspace from there on.
    ///
    /// # Errors
    ///
    /// If the engine fails, or a record cannot be read.
    pub async fn list_tombstones(
        &self,
        tree: TreeId,
        after: Option<&Bytes>,
    ) -> Result<Page, ReplicaError> {
        let mut found = self.find_tombstones(&[tree].into(), after, 1, 0).await?;
        let keys = found.pages.pop().map(|(_, keys)| keys).unwrap_or_default();
        Ok(Page { keys, more: found.resume_after.is_some() })
    }

    /// Scans from the key `after` until it has as many tombstones as `full_pages` pages hold.
    /// *Requires* `trees` of one keyspace and one placement.
    pub(crate) async fn find_tombstones(
        &self,
        trees: &BTreeSet<TreeId>,
        after: Option<&Bytes>,
        full_pages: usize,
        slowest_clock_ms: u64,
    ) -> Result<Tombstones, ReplicaError> {
        let placement = self.placement.now();
        let Some(first) = trees.first().filter(|tree| placement.has_tree(**tree)) else {
            return Ok(Tombstones::default());
        };
        let keyspace = placement.tree(*first).keyspace.clone();
        let mut pages: Vec<(TreeId, Vec<Listed>)> = Vec::new();
        // The index and the fill of each tree's last page.
        let mut open: BTreeMap<TreeId, (usize, Fill)> = BTreeMap::new();
        let (mut total, mut last, mut undecided) = (Fill::default(), None, Vec::new());
        let mut walk = Walk::everywhere(&*self.shared.engine, &keyspace, after);
        while let Some(records) = walk.next()? {
            for (key, encoded) in records {
                let record = Record::decode_shared(&encoded)?;
                let is_reapable = record.is_reapable(slowest_clock_ms);
                let is_dead = |it: Acceptor| it.item.is_none_or(|it| !it.is_live(slowest_clock_ms));
                if !is_reapable && !record.into_acceptor().is_some_and(is_dead) {
                    continue;
                }
                let tree = placement.home(&key).tree;
                // The tree may not include a record in flight yet, and a comparison would miss it.
                if !trees.contains(&tree) || self.shared.is_flying(&keyspace, &key) {
                    continue;
                }
                if total.reaches(full_pages) {
                    return Ok(Tombstones { pages, undecided, resume_after: last });
                }
                total.add(&key);
                last = Some(key.clone());
                if !is_reapable {
                    undecided.push(key);
                    continue;
                }
                let (index, fill) = open.entry(tree).or_insert_with(|| {
                    pages.push((tree, Vec::new()));
                    (pages.len() - 1, Fill::default())
                });
                pages[*index].1.push((key.clone(), xxh3_64(&encoded)));
                fill.add(&key);
                if fill.reaches(1) {
                    open.remove(&tree);
                }
            }
            tokio::task::yield_now().await;
        }
        Ok(Tombstones { pages, undecided, resume_after: None })
    }
}

/// The number and the total size of some keys.
#[derive(Default)]
struct Fill {
    keys: usize,
    bytes: usize,
}

impl Fill {
    fn add(&mut self, key: &[u8]) {
        self.keys += 1;
        self.bytes += key.len();
    }

    fn reaches(&self, pages: usize) -> bool {
        self.keys >= pages * Page::KEYS_MAX || self.bytes >= pages * Page::KEY_BYTES
    }
}
