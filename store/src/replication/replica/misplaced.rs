//! Misplaced records, whose keys this node is no replica of: they were left behind when `n`, the
//! members or their weights changed. Those found at the start are counted. All are sent to the current
//! replicas by [`relocation`](crate::replication::anti_entropy), and removed only after that.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::mpsc;

use bytes::Bytes;

use super::extent::extent;
use super::walk::Walk;
use super::{Replica, ReplicaError};
use crate::bug::Bug;
use crate::cluster::placement::TreeId;
use crate::replication::merkle::Bucket;
use crate::replication::version::Record;

/// A page of removals ends with the scan that brings it to this number. They share an fsync.
const REMOVALS: u64 = 128;

impl Replica {
    /// The number of misplaced records.
    pub fn misplaced(&self) -> u64 {
        // With these bugs, the node believes that every record in the directory is its own.
        if Bug::MisplacedForgotten.is_planted() || Bug::AnyDirectory.is_planted() {
            return 0;
        }
        if self.shared.trees.load().misplaced().is_empty() {
            return 0;
        }
        let counted = self.shared.misplaced.load(Ordering::Acquire).try_into().unwrap_or(0);
        if Bug::HandedOverKept.is_planted() {
            return counted;
        }
        // The records that a change of members has left here are not counted.
        counted.max(1)
    }

    /// [`Replica::misplaced`], or 0 if all replicas of these records were declared dead. Such records
    /// must not hold up the change that gives them live replicas.
    pub(crate) fn misplaced_to_hand_over(&self) -> u64 {
        let placement = self.placement.now();
        let is_stranded =
            |tree| placement.has_tree(tree) && placement.live_replicas(tree).is_empty();
        if self.misplaced_trees().into_iter().all(is_stranded) { 0 } else { self.misplaced() }
    }

    /// The trees that have misplaced records.
    pub fn misplaced_trees(&self) -> Vec<TreeId> {
        if self.misplaced() == 0 { Vec::new() } else { self.shared.trees.load().misplaced() }
    }

    /// Frees the disk space of so many records that were handed over.
    pub(crate) fn reclaim(&self, removed: u64) {
        self.shared.engine.reclaim(removed);
    }

    /// Calls `each` with every misplaced record and its key.
    pub fn misplaced_records(
        &self,
        mut each: impl FnMut(&Bytes, Record) -> Result<(), ReplicaError>,
    ) -> Result<(), ReplicaError> {
        let placement = self.placement.now();
        let trees = self.misplaced_trees().into_iter();
        let keyspaces: BTreeSet<_> =
            trees.map(|tree| placement.tree(tree).keyspace.clone()).collect();
        for keyspace in keyspaces {
            let mut walk = Walk::everywhere(&*self.shared.engine, &keyspace, None);
            while let Some(records) = walk.next()? {
                for (key, record) in records {
                    if !placement.home(&key).is_mine {
                        each(&key, Record::decode_shared(&record)?)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Removes records of a tree that this node is no replica of, after the key `after`: one page. Returns
    /// their number once the removal is durable, and the last key; `None` instead of it if there are no more.
    /// Blocks meanwhile.
    ///
    /// *Requires* that every replica of the tree holds them, or that they are kept elsewhere.
    ///
    /// # Errors
    ///
    /// If the engine fails; some of them may be removed then.
    pub fn remove_misplaced(
        &self,
        tree: TreeId,
        after: Option<&Bytes>,
    ) -> Result<(u64, Option<Bytes>), ReplicaError> {
        assert!(!self.shared.trees.load().is_mine(tree), "tree {tree} belongs to this replica");
        if Bug::HandedOverKept.is_planted() {
            let kept = self.shared.misplaced.swap(0, Ordering::AcqRel);
            return Ok((kept.try_into().unwrap_or(0), None));
        }
        let placement = self.placement.now();
        if !placement.has_tree(tree) {
            return Ok((0, None));
        }
        let keyspace = placement.tree(tree).keyspace.clone();
        let begin = after.map_or(Bucket(0), |key| Bucket::of(key));
        let (mut removed, mut last) = (0, None);
        let (tell, told) = mpsc::channel();
        'page: for range in extent(&placement, tree, &(begin..=Bucket(u16::MAX))) {
            let mut walk = Walk::over(&*self.shared.engine, &keyspace, &range, after);
            while let Some(records) = walk.next()? {
                for (key, _) in records {
                    let home = placement.home(&key);
                    if home.tree == tree {
                        let tell = tell.clone();
                        let done = move |result| drop(tell.send(result));
                        self.change(home, &key, |_| Ok((None, ())), done);
                        removed += 1;
                        last = Some(key);
                    }
                }
                if removed >= REMOVALS {
                    break 'page;
                }
            }
        }
        drop(tell);
        self.wake();
        told.into_iter().collect::<Result<(), ReplicaError>>()?;
        Ok((removed, last.filter(|_| removed >= REMOVALS)))
    }
}
