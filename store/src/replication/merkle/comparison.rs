//! Compares two Merkle trees: a pure value that says which hashes to fetch next, and collects the
//! buckets that differ.

use std::collections::BTreeSet;

use super::{Bucket, FANOUT, Span};

/// The other side sent a wrong number of hashes, not [`FANOUT`] for each node: its tree has another
/// shape.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("received {got} hashes for {asked} Merkle tree nodes")]
pub struct HashCountMismatch {
    /// The number of nodes whose children were requested.
    pub asked: usize,
    /// The number of hashes received.
    pub got: usize,
}

/// A walk down two trees at once: `new (asks tell)* buckets`, until [`Comparison::asks`] returns
/// nothing.
///
/// Both trees may change during the walk, because writes continue. Then the result may include a
/// bucket that no longer differs, or miss one until the next walk; both are harmless. The walk
/// always ends, because every answer takes it one level down.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Comparison {
    asks: BTreeSet<Span>,
    buckets: BTreeSet<Bucket>,
}

impl Comparison {
    /// Begins a walk down two trees with these roots.
    pub fn new(ours: u64, theirs: u64) -> Comparison {
        let asks = (ours != theirs).then_some(Span::ROOT).into_iter().collect();
        Comparison { asks, buckets: BTreeSet::new() }
    }

    /// Up to `limit` nodes whose children are needed next, all of one level, in ascending order;
    /// empty at the end of the walk.
    pub fn asks(&self, limit: usize) -> Vec<Span> {
        let level = self.asks.first().map(|span| span.level);
        let asks = self.asks.iter().take_while(|span| Some(span.level) == level);
        asks.take(limit).copied().collect()
    }

    /// Takes the hashes of the children of `spans`, in the order of the nodes. Nodes that were not
    /// requested are ignored.
    pub fn tell(
        &mut self,
        spans: &[Span],
        ours: &[u64],
        theirs: &[u64],
    ) -> Result<(), HashCountMismatch> {
        for hashes in [ours, theirs] {
            if hashes.len() != spans.len() * FANOUT {
                return Err(HashCountMismatch { asked: spans.len(), got: hashes.len() });
            }
        }
        let pairs = ours.chunks(FANOUT).zip(theirs.chunks(FANOUT));
        for (span, (ours, theirs)) in spans.iter().zip(pairs) {
            if self.asks.remove(span) {
                self.descend(*span, ours, theirs);
            }
        }
        Ok(())
    }

    fn descend(&mut self, span: Span, ours: &[u64], theirs: &[u64]) {
        for nth in (0..FANOUT).filter(|nth| ours[*nth] != theirs[*nth]) {
            let child = span.child(nth);
            self.buckets.extend(child.bucket());
            self.asks.extend(Some(child).filter(|child| child.bucket().is_none()));
        }
    }

    /// The buckets found to differ so far.
    pub fn buckets(&self) -> &BTreeSet<Bucket> {
        &self.buckets
    }

    /// Removes and returns the buckets found to differ so far.
    pub fn take_buckets(&mut self) -> BTreeSet<Bucket> {
        std::mem::take(&mut self.buckets)
    }
}
