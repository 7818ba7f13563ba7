//! The Merkle trees of this node's records, one for each keyspace and replica set with records
//! here.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::{ReplicaError, Step};
use crate::cluster::placement::{Home, Placement, TreeId};
use crate::cluster::ring::Token;
use crate::replication::merkle::{Bucket, FANOUT, MerkleTree, Span};

/// The Merkle trees of this node's records.
pub struct Trees {
    /// Assigns keys to trees.
    pub(super) placement: Arc<Placement>,
    // One lock for each tree: a write holds it while it updates the few hashes on the path to the
    // root.
    slots: Vec<Slot>,
    /// The number of the first tree.
    first: TreeId,
}

struct Slot {
    /// Whether this node is a replica of these keys. If not, its records of them are misplaced.
    is_mine: bool,
    tree: OnceLock<Mutex<MerkleTree>>,
}

impl Slot {
    fn change(&self, change: impl FnOnce(&mut MerkleTree)) {
        let tree = self.tree.get_or_init(Mutex::default);
        change(&mut tree.lock().unwrap_or_else(PoisonError::into_inner));
    }
}

/// The trees that have the records of a bucket, and the hash of the bucket in each.
pub(super) type Shares = BTreeMap<TreeId, u64>;

impl Trees {
    /// Empty trees.
    pub(super) fn new(placement: Arc<Placement>) -> Trees {
        let slot = |(_, tree): (TreeId, &crate::cluster::placement::Tree)| Slot {
            is_mine: tree.replicas.contains(placement.me()),
            tree: OnceLock::new(),
        };
        let slots = placement.trees().map(slot).collect();
        let first = placement.trees().next().map_or(0, |(id, _)| id);
        Trees { placement, slots, first }
    }

    /// Trees of the same records for another placement. Most buckets move as a whole. Those in which
    /// the keys of a virtual node end are divided anew between the trees: `shares` tells how.
    pub(super) fn after(
        &self,
        placement: Arc<Placement>,
        mut shares: impl FnMut(&Home, Bucket) -> Result<Shares, ReplicaError>,
    ) -> Result<Trees, ReplicaError> {
        let next = Trees::new(placement);
        let cuts = Trees::cuts([&self.placement, &next.placement]);
        for home in Trees::kept_keyspaces(&self.placement, &next.placement) {
            for bucket in &cuts {
                for (tree, hash) in shares(home, *bucket)? {
                    next.slot(tree).change(|tree| tree.add(*bucket, hash));
                }
            }
            for range in between(&cuts) {
                let start = Bucket(*range.start()).start();
                let [from, to] = [&self.placement, &next.placement]
                    .map(|placement| placement.home_at(home.keyspace_id, start).tree);
                self.with(from, |from| next.slot(to).change(|tree| tree.copy(from, &range)));
            }
        }
        Ok(next)
    }

    /// A home of each keyspace that both placements have. The others are empty.
    pub(super) fn kept_keyspaces<'a>(
        before: &'a Placement,
        after: &'a Placement,
    ) -> impl Iterator<Item = &'a Arc<Home>> {
        after
            .homes_at(Token(0))
            .filter(|home| *before.keyspace_for(&home.keyspace) == *home.keyspace)
    }

    /// The buckets that contain a virtual node. All keys of any other have the same replicas.
    pub(super) fn cuts(placements: [&Placement; 2]) -> BTreeSet<Bucket> {
        placements.into_iter().flat_map(Placement::tokens).map(Bucket::at).collect()
    }

    fn slot(&self, tree: TreeId) -> &Slot {
        &self.slots[tree - self.first]
    }

    /// Notes a write. *Returns* whether this node is a replica of the key.
    pub(super) fn note(&self, step: &Step) -> bool {
        let mut tree = step.tree;
        if !self.placement.has_tree(tree) {
            // The write began with an earlier placement.
            tree = self.placement.home_at(step.keyspace, step.token).tree;
        }
        let slot = self.slot(tree);
        slot.change(|tree| tree.update(step.token, step.before, step.after));
        slot.is_mine
    }

    /// Whether this node is a replica of the keys of a tree.
    pub(super) fn is_mine(&self, tree: TreeId) -> bool {
        self.placement.has_tree(tree) && self.slot(tree).is_mine
    }

    /// Trees that have records here although this node is no replica of them.
    pub(super) fn misplaced(&self) -> Vec<TreeId> {
        let others = (self.first..).zip(&self.slots).filter(|(_, slot)| !slot.is_mine);
        let has_records = |tree: &TreeId| self.root(*tree).is_some_and(|root| root != 0);
        others.map(|(id, _)| id).filter(has_records).collect()
    }

    /// Reads one tree; `None` if the placement has changed, or this node is no replica of the tree and
    /// has no record of it.
    fn with<T>(&self, tree: TreeId, look: impl FnOnce(&MerkleTree) -> T) -> Option<T> {
        let slot = self.slots.get(tree.checked_sub(self.first)?)?;
        let tree =
            if slot.is_mine { slot.tree.get_or_init(Mutex::default) } else { slot.tree.get()? };
        Some(look(&tree.lock().unwrap_or_else(PoisonError::into_inner)))
    }

    /// The hash of a bucket in one tree.
    pub(super) fn hash_in(&self, tree: TreeId, bucket: Bucket) -> u64 {
        self.with(tree, |tree| tree.hash_at(bucket)).unwrap_or(0)
    }

    /// Adds records with this hash to a bucket of a tree.
    pub(super) fn add(&self, tree: TreeId, bucket: Bucket, hash: u64) {
        self.slot(tree).change(|tree| tree.add(bucket, hash));
    }

    /// The hash of a bucket over all these trees.
    pub(super) fn hash_at(&self, bucket: Bucket, trees: &BTreeSet<TreeId>) -> u64 {
        let hashes = trees.iter().filter_map(|id| self.with(*id, |tree| tree.hash_at(bucket)));
        hashes.fold(0, |all, hash| all ^ hash)
    }

    /// See [`MerkleTree::children`]; `None` if this node has no such tree.
    pub fn children(&self, tree: TreeId, span: Span) -> Option<[u64; FANOUT]> {
        self.with(tree, |tree| tree.children(span))
    }

    /// The root of a tree; `None` if this node has no such tree.
    pub fn root(&self, tree: TreeId) -> Option<u64> {
        self.with(tree, MerkleTree::root)
    }
}

/// The ranges of buckets between these ones.
fn between(cuts: &BTreeSet<Bucket>) -> Vec<RangeInclusive<u16>> {
    let ends = cuts.iter().map(|bucket| usize::from(bucket.0)).chain([Bucket::COUNT]);
    let starts = [0].into_iter().chain(cuts.iter().map(|bucket| usize::from(bucket.0) + 1));
    let ranges = starts.zip(ends).filter(|(start, end)| start < end);
    ranges.map(|(start, end)| start as u16..=(end - 1) as u16).collect()
}
