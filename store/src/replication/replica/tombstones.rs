//! Finds the tombstones and expired values that may be reaped, for all trees of a keyspace together.
//! Only buckets that have some are read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::extent::Division;
use super::listing::runs;
use super::walk::Walk;
use super::{Listed, Page, Replica, ReplicaError};
use crate::cluster::placement::{Home, Placement, TreeId};
use crate::cluster::ring::Token;
use crate::replication::merkle::Bucket;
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
    /// digests.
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
        let keys = found.pages.pop().map_or_default(|(_, keys)| keys);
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
        let Some(keyspace) = keyspace_of(&placement, trees) else {
            return Ok(Tombstones::default());
        };
        let mut due = self.due_buckets(&placement, trees, slowest_clock_ms);
        let resumed = after.map(|key| Bucket::of(key));
        due.retain(|bucket| Some(*bucket) >= resumed);
        let mut found = Collector::default();
        for run in runs(&due) {
            let buckets = || (run.start().0..=run.end().0).map(Bucket);
            buckets().for_each(|it| self.shared.buckets().begin_reading(keyspace.keyspace_id, it));
            let mut earliest_ms = BTreeMap::<Bucket, u64>::new();
            let mut walk = Walk::over(&*self.shared.engine, &keyspace.keyspace, &run, after);
            while let Some(records) = walk.next()? {
                for (key, encoded) in records {
                    let record = Record::decode_shared(&encoded)?;
                    if let Some(ms) = record.lifetime().expires_ms {
                        let earliest = earliest_ms.entry(Bucket::of(&key)).or_insert(ms);
                        *earliest = ms.min(*earliest);
                    }
                    let is_reapable = record.is_reapable(slowest_clock_ms);
                    let is_dead =
                        |it: Acceptor| it.item.is_none_or(|it| !it.is_live(slowest_clock_ms));
                    if !is_reapable && !record.into_acceptor().is_some_and(is_dead) {
                        continue;
                    }
                    let tree = placement.home(&key).tree;
                    // The tree may not include a record in flight yet, and a comparison would miss it.
                    if !trees.contains(&tree) || self.shared.is_flying(&keyspace.keyspace, &key) {
                        continue;
                    }
                    if found.total.reaches(full_pages) {
                        return Ok(found.tombstones);
                    }
                    found.add(tree, key, is_reapable.then(|| xxh3_64(&encoded)));
                }
                tokio::task::yield_now().await;
            }
            for bucket in buckets().filter(|bucket| Some(*bucket) != resumed) {
                let earliest_ms = earliest_ms.get(&bucket).copied();
                self.shared.buckets().end_reading(keyspace.keyspace_id, bucket, earliest_ms);
            }
        }
        Ok(Tombstones { resume_after: None, ..found.tombstones })
    }

    /// Whether these trees of one keyspace may have something to reap, by this node's clock.
    pub(crate) fn has_due_buckets(&self, trees: &BTreeSet<TreeId>) -> bool {
        self.tombstones() + self.expiring() > 0
            && !self.due_buckets(&self.placement.now(), trees, self.now_ms()).is_empty()
    }

    fn due_buckets(
        &self,
        placement: &Placement,
        trees: &BTreeSet<TreeId>,
        now_ms: u64,
    ) -> Vec<Bucket> {
        let Some(keyspace) = keyspace_of(placement, trees).map(|home| home.keyspace_id) else {
            return Vec::new();
        };
        let mut due = self.shared.buckets().due(keyspace, now_ms);
        due.retain(|it| {
            Division::of(placement, keyspace, *it).trees.iter().any(|it| trees.contains(it))
        });
        due
    }
}

/// A home in the keyspace of `trees`; `None` if they are of another placement.
fn keyspace_of<'a>(placement: &'a Placement, trees: &BTreeSet<TreeId>) -> Option<&'a Arc<Home>> {
    let tree = placement.tree(*trees.first().filter(|tree| placement.has_tree(**tree))?);
    placement.homes_at(Token(0)).find(|home| home.keyspace == tree.keyspace)
}

/// Sorts tombstones into pages.
#[derive(Default)]
struct Collector {
    tombstones: Tombstones,
    /// The index and the fill of each tree's last page.
    open: BTreeMap<TreeId, (usize, Fill)>,
    total: Fill,
}

impl Collector {
    /// Adds a key, without a `digest` if it is undecided.
    fn add(&mut self, tree: TreeId, key: Bytes, digest: Option<u64>) {
        let Tombstones { pages, undecided, resume_after } = &mut self.tombstones;
        self.total.add(&key);
        *resume_after = Some(key.clone());
        let Some(digest) = digest else { return undecided.push(key) };
        let (index, fill) = self.open.entry(tree).or_insert_with(|| {
            pages.push((tree, Vec::new()));
            (pages.len() - 1, Fill::default())
        });
        fill.add(&key);
        pages[*index].1.push((key, digest));
        if fill.reaches(1) {
            self.open.remove(&tree);
        }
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
