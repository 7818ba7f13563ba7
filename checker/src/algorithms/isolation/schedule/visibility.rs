//! Finds reads that miss a write which their transaction must see, given an order of commits.
//!
//! | isolation | a read must see the transactions |
//! |---|---|
//! | monotonic atomic view | that earlier reads of its transaction show |
//! | read atomic | that any read of its transaction shows, or that precede it in the order of clients |
//! | causal | that reach its transaction by a path of those relations |
//! | parallel snapshot isolation | that reach it by a path which may also have `ww` edges |
//!
//! Only a *stale* read can miss a write: one whose key is written again between its version and its
//! transaction. In a good order these are few and close to that write. So reachability is computed on
//! demand, for 128 reads in one sweep, instead of by vector clocks, which grow with the processes.
//! Unless visibility depends on the order, later rounds check only the reads that repairs have affected.

use std::collections::VecDeque;
use std::ops::Range;

use hashbrown::HashMap;
use rayon::prelude::*;
use smallvec::SmallVec;

use super::order::{ABSENT, Order};
use crate::algorithms::isolation::graph::{Node, View};
use crate::algorithms::isolation::reads_from::{KeyReads, MIN_KEYS_PER_THREAD, Read, ReadsFrom};
use crate::algorithms::isolation::table::{Table, Txn};
use crate::level::Isolation;

/// One bit for each read of a batch.
type Mask = u128;

/// How many missed writes of one read are returned. The next round finds any that are left.
const MISSES_PER_READ: usize = 32;

/// A write that a reader must see, but which commits after the version that it read.
#[derive(Clone, Copy)]
pub(super) struct Miss {
    pub(super) reader: Txn,
    /// The writer of the version that was read; `None` for the initial one.
    pub(super) source: Option<Txn>,
    pub(super) missed: Txn,
}

struct StaleRead {
    read: Read,
    /// The writes between its version and its transaction, as indexes into the commits of its key.
    newer: Range<usize>,
}

/// What a complete round has established.
pub(super) struct Checked {
    positions: Vec<u32>,
    /// For each transaction, whether one of its reads missed a write.
    has_miss: Vec<bool>,
}

impl Checked {
    /// Whether `reader`, which read the version of `source`, is known to see none of `writers`.
    fn covers(
        &self,
        reader: Txn,
        source: Option<Txn>,
        mut writers: impl Iterator<Item = Txn>,
    ) -> bool {
        let position = |txn: Txn| self.positions[txn as usize];
        let checked = source.map_or(0, position)..position(reader);
        !self.has_miss[reader as usize] && writers.all(|writer| checked.contains(&position(writer)))
    }
}

/// One pass over the stale reads of a copy of the order.
pub(super) struct Round<'a> {
    table: &'a Table<'a>,
    view: View<'a>,
    reads: &'a ReadsFrom,
    nodes: Vec<Node>,
    positions: Vec<u32>,
    /// For each key, the positions of its writers, ascending.
    commits: Vec<Vec<u32>>,
    /// Under parallel snapshot isolation, the writers whose versions each transaction replaces.
    overwritten: Vec<SmallVec<Txn, 4>>,
    /// The reads that are left, the earliest last.
    stale: Vec<StaleRead>,
    has_miss: Vec<bool>,
    /// How many nodes were visited.
    pub(super) work: usize,
}

impl<'a> Round<'a> {
    pub(super) fn of(
        table: &'a Table<'a>,
        view: View<'a>,
        reads: &'a ReadsFrom,
        order: &Order<'_>,
        previous: Option<&Checked>,
    ) -> Round<'a> {
        let (nodes, positions) = (order.vertices.clone(), order.positions.clone());
        let of_key = |key| {
            let (commits, mut stale) = stale_reads(reads, key, &positions);
            if let Some(previous) = previous {
                stale.retain(|StaleRead { read, newer }| {
                    let writers = commits[newer.clone()].iter().map(|it| nodes[*it as usize]);
                    !previous.covers(read.txn, reads.sources(read).last().copied(), writers)
                });
            }
            (commits, stale)
        };
        let (commits, stale): (Vec<_>, Vec<_>) =
            reads.keys.par_iter().with_min_len(MIN_KEYS_PER_THREAD).map(of_key).unzip();
        let mut stale: Vec<StaleRead> = stale.into_iter().flatten().collect();
        stale.sort_by_cached_key(|it| !positions[it.read.txn as usize]);
        let mut overwritten = Vec::new();
        if view.level.isolation == Isolation::ParallelSnapshot {
            overwritten.resize(table.len() as usize, SmallVec::new());
            for pair in commits.iter().flat_map(|commits| commits.windows(2)) {
                overwritten[nodes[pair[1] as usize] as usize].push(nodes[pair[0] as usize]);
            }
        }
        let (work, has_miss) = (4 * nodes.len(), vec![false; table.len() as usize]);
        Round { table, view, reads, nodes, positions, commits, overwritten, stale, has_miss, work }
    }

    /// Returns what the next round may rely on. *Requires* that all batches were taken.
    pub(super) fn finish(self) -> Option<Checked> {
        let is_visibility_fixed = self.view.level.isolation != Isolation::ParallelSnapshot;
        is_visibility_fixed
            .then_some(Checked { positions: self.positions, has_miss: self.has_miss })
    }

    /// Returns the misses of the next batch of stale reads; `None` after the last.
    pub(super) fn next_batch(&mut self) -> Option<Vec<Miss>> {
        let batch = self.stale.split_off(self.stale.len().saturating_sub(Mask::BITS as usize));
        let first = batch.iter().map(|stale| self.newer(stale)[0]).min()?;
        let masks = self.is_transitive().then(|| self.sweep(&batch, first));
        let mut misses = Vec::new();
        for (bit, stale) in batch.iter().enumerate().rev() {
            let (reader, source) =
                (stale.read.txn, self.reads.sources(&stale.read).last().copied());
            let is_visible = |position: &&u32| match &masks {
                Some(masks) => masks[(**position - first) as usize] >> bit & 1 == 1,
                None => self.sees_directly(stale.read, self.nodes[**position as usize]),
            };
            let visible = self.newer(stale).iter().rev().filter(is_visible).take(MISSES_PER_READ);
            misses.extend(visible.map(|it| Miss {
                reader,
                source,
                missed: self.nodes[*it as usize],
            }));
            self.work += stale.newer.len();
        }
        self.work += masks.map_or(0, |masks| masks.len());
        for miss in &misses {
            self.has_miss[miss.reader as usize] = true;
        }
        Some(misses)
    }

    /// Returns the transactions through which the reader sees the missed write, and the pairs among them
    /// that only the order of their writes connects.
    pub(super) fn path(&mut self, miss: Miss) -> (Vec<Txn>, Vec<(Txn, Txn)>) {
        let (mut txns, mut overwrites) = (vec![miss.reader, miss.missed], Vec::new());
        if !self.is_transitive() {
            return (txns, overwrites);
        }
        // Paths with few `ww` edges are preferred, because each may be a choice of the search.
        let (first, mut next) = (self.positions[miss.missed as usize], HashMap::new());
        let (mut queue, mut deferred) =
            (VecDeque::from([(miss.reader, miss.reader, false)]), VecDeque::new());
        while !next.contains_key(&miss.missed) {
            let edge = queue.pop_front().or_else(|| deferred.pop_front());
            let (node, to, is_overwrite) = edge.expect("the sweep found a path");
            self.work += 1;
            if self.positions[node as usize] >= first
                && next.try_insert(node, (to, is_overwrite)).is_ok()
            {
                queue.extend(self.observed(node, first).map(|from| (from, node, false)));
                deferred.extend(self.overwritten(node).map(|from| (from, node, true)));
            }
        }
        let mut node = miss.missed;
        while node != miss.reader {
            let (to, is_overwrite) = next[&node];
            txns.extend(self.view.graph.is_transaction(to).then_some(to));
            overwrites.extend(is_overwrite.then_some((node, to)));
            node = to;
        }
        (txns, overwrites)
    }

    fn is_transitive(&self) -> bool {
        self.view.level.isolation.implies(Isolation::Causal)
    }

    fn newer(&self, stale: &StaleRead) -> &[u32] {
        &self.commits[stale.read.key as usize][stale.newer.clone()]
    }

    fn sees_directly(&self, read: Read, writer: Txn) -> bool {
        let is_atomic = self.view.level.isolation == Isolation::ReadAtomic;
        let mut reads =
            self.reads.of_txn(read.txn).iter().filter(|it| is_atomic || it.step < read.step);
        reads.any(|it| self.reads.sources(it).contains(&writer))
            || is_atomic
                && self
                    .table
                    .client_order(writer, read.txn)
                    .is_some_and(|it| it <= self.view.level.order)
    }

    /// Returns, for each position from `first` on, the reads of `batch` that see the node there.
    fn sweep(&self, batch: &[StaleRead], first: u32) -> Vec<Mask> {
        let index =
            |node: Node| self.positions[node as usize].checked_sub(first).map(|it| it as usize);
        let reader =
            |stale: &StaleRead| index(stale.read.txn).expect("it follows the newer writes");
        let mut masks = vec![0; reader(&batch[0]) + 1];
        for (bit, stale) in batch.iter().enumerate() {
            masks[reader(stale)] |= 1 << bit;
        }
        // A read is followed only as far back as the oldest write that it may have missed.
        let mut ends: Vec<(u32, usize)> =
            batch.iter().map(|it| self.newer(it)[0] - first).zip(0..).collect();
        ends.sort_unstable();
        let mut active = Mask::MAX;
        for at in (0..masks.len()).rev() {
            while let Some((_, bit)) = ends.pop_if(|(end, _)| *end as usize >= at) {
                active &= !(1 << bit);
            }
            let (node, mask) = (self.nodes[first as usize + at], masks[at] & active);
            if mask != 0 {
                let earlier = self.observed(node, first).chain(self.overwritten(node));
                earlier.filter_map(index).for_each(|earlier| masks[earlier] |= mask);
            }
        }
        masks
    }

    /// Returns the nodes that `node` read from or follows in the order of clients. Those before position
    /// `first` may be left out.
    fn observed(&self, node: Node, first: u32) -> impl Iterator<Item = Node> {
        self.view.client_predecessors(node).chain(self.reads.of_txn(node).iter().flat_map(
            move |read| {
                let sources = self.reads.sources(read).iter().rev().copied();
                sources.take_while(move |source| self.positions[*source as usize] >= first)
            },
        ))
    }

    fn overwritten(&self, node: Node) -> impl Iterator<Item = Txn> {
        self.overwritten.get(node as usize).into_iter().flatten().copied()
    }
}

/// Returns the sorted positions of the writers of `key`, and its stale reads.
fn stale_reads(reads: &ReadsFrom, key: &KeyReads, positions: &[u32]) -> (Vec<u32>, Vec<StaleRead>) {
    let position = |txn: &Txn| positions[*txn as usize];
    let mut commits: Vec<u32> =
        key.writers.iter().map(position).filter(|it| *it != ABSENT).collect();
    commits.sort_unstable();
    commits.dedup();
    let stale = key.reads.iter().filter_map(|read| {
        let (source, reader) = (reads.sources(read).last().map(position), position(&read.txn));
        let start = source.map_or(0, |source| commits.partition_point(|it| *it <= source));
        let newer = || start..commits.partition_point(|it| *it < reader);
        (*commits.get(start)? < reader).then(|| StaleRead { read: *read, newer: newer() })
    });
    let stale = stale.collect();
    (commits, stale)
}
