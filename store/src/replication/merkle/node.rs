//! A node of a Merkle tree with its subtree; empty subtrees are not stored.
//!
//! A write updates the hash of its bucket, and only invalidates those above, which are computed
//! again when needed. So a thousand writes between two exchanges cost a thousand XORs and the
//! hashes of one walk, not four hashes each.

use std::cell::Cell;
use std::ops::RangeInclusive;

use xxhash_rust::xxh3::xxh3_64;

use super::Bucket;
use super::span::{DEPTH, FANOUT, Span, turn};
use crate::bug::Bug;
use crate::cluster::ring::Token;

/// A node and its children. Invariant: without children its hash is zero, unless it is a bucket. So
/// trees over the same records are equal, whatever they held before.
#[derive(Clone, Debug, Default)]
pub(super) struct Node {
    /// Zero in a node with children means that the hash must be computed. (A hash that is really
    /// zero is computed each time.)
    hash: Cell<u64>,
    below: Option<Box<[Node; FANOUT]>>,
}

impl PartialEq for Node {
    fn eq(&self, other: &Node) -> bool {
        self.hash() == other.hash() && self.below == other.below
    }
}

impl Eq for Node {}

impl Node {
    pub(super) fn hash(&self) -> u64 {
        if self.hash.get() == 0 && self.below.is_some() {
            self.hash.set(hash_children(self.children()));
        }
        self.hash.get()
    }

    /// The hashes of its children; zeros if the node is empty.
    pub(super) fn children(&self) -> [u64; FANOUT] {
        self.below.as_ref().map_or([0; FANOUT], |below| below.each_ref().map(Node::hash))
    }

    /// XORs `change` into the hash of `bucket`, and invalidates the nodes on the path. `level` is
    /// that of this node.
    pub(super) fn change(&mut self, level: u8, bucket: Bucket, change: u64) {
        if level == DEPTH {
            self.hash.set(self.hash.get() ^ change);
            return;
        }
        let nth = turn(level, bucket);
        if Bug::MerkleEdge.is_planted() && nth == FANOUT - 1 {
            return;
        }
        self.hash.set(0);
        let below = self.below.get_or_insert_default();
        let child = &mut below[nth];
        child.change(level + 1, bucket, change);
        if child.is_empty() && below.iter().all(Node::is_empty) {
            self.below = None;
        }
    }

    /// Copies the buckets in `range` from the node of another tree that covers the same `span`. They must be
    /// empty here. A subtree that lies within the range is copied at once.
    pub(super) fn copy(&mut self, from: &Node, span: Span, range: &RangeInclusive<u16>) {
        if span.is_within(range) {
            *self = from.clone();
            return;
        }
        let Some(theirs) = &from.below else { return };
        let below = self.below.get_or_insert_default();
        for (nth, (ours, theirs)) in below.iter_mut().zip(theirs.iter()).enumerate() {
            let child = span.child(nth);
            if child.meets(range) {
                ours.copy(theirs, child, range);
            }
        }
        self.hash.set(0);
        if below.iter().all(Node::is_empty) {
            self.below = None;
        }
    }

    fn is_empty(&self) -> bool {
        self.hash.get() == 0 && self.below.is_none()
    }

    /// Finds the node `span` below this one, the root; `None` if it is empty.
    pub(super) fn find(&self, span: Span) -> Option<&Node> {
        let width = FANOUT.pow(u32::from(DEPTH - span.level)) as u32;
        let first = Bucket((span.index * width) as u16);
        (0..span.level).try_fold(self, |node, level| {
            node.below.as_ref().map(|below| &below[turn(level, first)])
        })
    }
}

/// The hash of a key at `token` with a record of `digest`.
pub fn hash_pair(token: Token, digest: u64) -> u64 {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&token.0.to_le_bytes());
    bytes[8..].copy_from_slice(&digest.to_le_bytes());
    xxh3_64(&bytes)
}

fn hash_children(children: [u64; FANOUT]) -> u64 {
    let mut bytes = [0; FANOUT * 8];
    for (place, child) in bytes.as_chunks_mut().0.iter_mut().zip(children) {
        *place = child.to_le_bytes();
    }
    xxh3_64(&bytes)
}
