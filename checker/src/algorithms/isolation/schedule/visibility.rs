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
//!
//! Unless visibility depends on the order, later rounds check only the reads that repairs have affected. A
//! transaction sees nothing that follows it in any order. So a read without a miss can get one only if the
//! writer of its version has moved in front of another.

use std::collections::VecDeque;
use std::ops::Range;

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::order::Order;
use crate::algorithms::isolation::graph::{Node, View};
use crate::algorithms::isolation::reads_from::{Read, ReadsFrom};
use crate::algorithms::isolation::table::{Table, Txn};
use crate::level::{ClientOrder, Isolation};

/// The position of a node that is not in the order.
const ABSENT: u32 = u32::MAX;

/// One bit for each read of a batch.
type Mask = u128;

/// How many missed writes of one read are returned. The next round finds any that are left.
const MISSES_PER_READ: usize = 32;

/// A write that a reader must see, but which commits after the version that it read.
#[derive(Clone, Copy)]
pub(super) struct Miss {
    pub(super) read: Read,
    /// The writer of the version that was read; `None` for the initial one.
    pub(super) source: Option<Txn>,
    pub(super) missed: Txn,
}

struct StaleRead {
    read: Read,
    /// The writes between its version and its transaction, as indexes into the commits of its key.
    newer: Range<u32>,
}

/// What a complete round has established.
pub(super) struct Checked {
    positions: Vec<u32>,
    /// For each transaction, whether one of its reads missed a write.
    has_miss: Vec<bool>,
}

impl Checked {
    /// Returns for each node whether it precedes, in the order `nodes`, one that it used to follow.
    fn moved(&self, nodes: &[Node]) -> Vec<bool> {
        let (mut has_moved, mut lowest) = (vec![false; self.positions.len()], ABSENT);
        for &node in nodes.iter().rev() {
            has_moved[node as usize] = self.positions[node as usize] > lowest;
            lowest = lowest.min(self.positions[node as usize]);
        }
        has_moved
    }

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
    /// The positions that are seen directly, except through lists.
    earlier: Vec<u32>,
    /// For each position, the start and the end of its part of `earlier`. Zero until a sweep needs it.
    parts: Vec<[u32; 2]>,
    /// Whether any read at such a position shows elements of a list.
    has_lists: bool,
    /// The reads that are left, the earliest last.
    stale: Vec<StaleRead>,
    has_miss: Vec<bool>,
    /// How many nodes were visited.
    pub(super) work: usize,
}

impl<'a> Round<'a> {
    pub(super) fn of(
        table: &'a Table<'a>,
        reads: &'a ReadsFrom,
        order: &Order<'a>,
        previous: Option<&Checked>,
    ) -> Round<'a> {
        let (view, nodes) = (order.view, order.vertices().collect::<Vec<Node>>());
        let mut positions = vec![ABSENT; view.len() as usize];
        for (position, node) in (0..).zip(&nodes) {
            positions[*node as usize] = position;
        }
        let has_overwrites = view.level.isolation == Isolation::ParallelSnapshot;
        let mut round = Round {
            table,
            view,
            reads,
            commits: reads.keys.iter().map(|key| Vec::with_capacity(key.writers.len())).collect(),
            overwritten: vec![
                SmallVec::new();
                if has_overwrites { table.len() as usize } else { 0 }
            ],
            earlier: Vec::new(),
            parts: vec![[0; 2]; nodes.len()],
            has_lists: false,
            stale: Vec::new(),
            has_miss: vec![false; table.len() as usize],
            work: 4 * nodes.len(),
            nodes,
            positions,
        };
        let has_moved = previous.map_or_default(|it| it.moved(&round.nodes));
        for position in 0..round.nodes.len() {
            let node = round.nodes[position];
            for read in reads.reads.get(node) {
                let source = reads.sources(read).last().copied();
                let is_affected = |checked: &Checked| {
                    checked.has_miss[node as usize]
                        || source.is_some_and(|it| has_moved[it as usize])
                };
                if previous.is_none_or(is_affected) {
                    round.add_read(read, source, previous);
                }
            }
            round.add_writes(node, position as u32);
        }
        round.stale.reverse();
        round
    }

    /// Records `read` if it is stale. *Requires* the writes of all nodes before its transaction.
    fn add_read(&mut self, read: &Read, source: Option<Txn>, previous: Option<&Checked>) {
        let position = source.map(|source| self.positions[source as usize]);
        let commits = &self.commits[read.key as usize];
        if commits.last().copied() <= position {
            return;
        }
        let start = commits.partition_point(|it| Some(*it) <= position);
        let writers = commits[start..].iter().map(|it| self.nodes[*it as usize]);
        if !previous.is_some_and(|it| it.covers(read.txn, source, writers)) {
            self.stale.push(StaleRead { read: *read, newer: start as u32..commits.len() as u32 });
        }
    }

    /// Returns the positions that the node at `position` sees directly, except through lists.
    fn seen_from(&mut self, position: usize) -> &[u32] {
        if self.parts[position][1] == 0 {
            let (node, start) = (self.nodes[position], self.earlier.len() as u32);
            let mut add = |from: Node| self.earlier.push(self.positions[from as usize]);
            self.view.client_predecessors(node).for_each(&mut add);
            self.overwritten.get(node as usize).into_iter().flatten().copied().for_each(&mut add);
            for read in self.reads.reads.get(node) {
                match self.reads.sources(read) {
                    [source] if read.is_direct => add(*source),
                    sources => self.has_lists |= !sources.is_empty(),
                }
            }
            self.parts[position] = [start, self.earlier.len() as u32];
        }
        let [start, end] = self.parts[position];
        &self.earlier[start as usize..end as usize]
    }

    fn add_writes(&mut self, node: Node, position: u32) {
        for key in self.reads.writes.get(node) {
            let commits = &mut self.commits[*key as usize];
            if commits.last() == Some(&position) {
                continue;
            }
            if let (Some(all), Some(last)) =
                (self.overwritten.get_mut(node as usize), commits.last())
            {
                all.push(self.nodes[*last as usize]);
            }
            commits.push(position);
        }
    }

    /// Returns what the next round may rely on, if visibility is the same in every order. *Requires* that all
    /// batches were taken.
    pub(super) fn finish(self) -> Checked {
        Checked { positions: self.positions, has_miss: self.has_miss }
    }

    /// Returns the misses of the next batch of stale reads; `None` after the last.
    pub(super) fn next_batch(&mut self) -> Option<Vec<Miss>> {
        let batch = self.stale.split_off(self.stale.len().saturating_sub(Mask::BITS as usize));
        let first = batch.iter().map(|stale| self.newer(stale)[0]).min()?;
        let masks = self.is_transitive().then(|| self.sweep(&batch, first));
        let mut misses = Vec::new();
        for (bit, stale) in batch.iter().enumerate().rev() {
            let (read, source) = (stale.read, self.reads.sources(&stale.read).last().copied());
            let visible = match &masks {
                Some(masks) => {
                    self.work += stale.newer.len();
                    let is_seen = |it: &u32| masks[(it - first) as usize] >> bit & 1 == 1;
                    let newer = self.newer(stale).iter().rev().copied();
                    newer.filter(is_seen).take(MISSES_PER_READ).collect()
                }
                None => self.seen_directly(stale),
            };
            let writers = visible.into_iter().map(|it| self.nodes[it as usize]);
            misses.extend(writers.map(|missed| Miss { read, source, missed }));
        }
        self.work += masks.map_or(0, |masks| masks.len());
        for miss in &misses {
            self.has_miss[miss.read.txn as usize] = true;
        }
        Some(misses)
    }

    /// Returns the steps between transactions by which the reader sees the missed write, each with whether
    /// only the order of their writes connects them.
    pub(super) fn path(&mut self, miss: Miss) -> Vec<(Txn, Txn, bool)> {
        let reader = miss.read.txn;
        if !self.is_transitive() {
            return vec![(miss.missed, reader, false)];
        }
        // Paths with few `ww` edges are preferred, because each may be a choice of the search.
        let (first, mut next) = (self.positions[miss.missed as usize], HashMap::new());
        let (mut queue, mut deferred) =
            (VecDeque::from([(reader, reader, false)]), VecDeque::new());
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
        let (mut path, mut from, mut node) = (Vec::new(), miss.missed, miss.missed);
        while node != reader {
            let (to, is_overwrite) = next[&node];
            if self.view.graph.is_transaction(to) {
                path.push((std::mem::replace(&mut from, to), to, is_overwrite));
            }
            node = to;
        }
        path
    }

    fn is_transitive(&self) -> bool {
        self.view.level.isolation.implies(Isolation::Causal)
    }

    fn newer(&self, stale: &StaleRead) -> &[u32] {
        &self.commits[stale.read.key as usize][stale.newer.start as usize..stale.newer.end as usize]
    }

    /// Returns the positions of the latest newer writes that `stale` sees without transitivity, descending.
    /// Only the order of clients needs a scan of those writes, which are many if the read is far behind.
    fn seen_directly(&mut self, stale: &StaleRead) -> SmallVec<u32, 4> {
        let (level, read, newer) = (self.view.level, stale.read, self.newer(stale));
        let is_atomic = level.isolation == Isolation::ReadAtomic;
        let reads = self.reads.reads.get(read.txn);
        let showing = reads.iter().filter(|it| is_atomic || it.step < read.step);
        let shown = showing.flat_map(|it| self.reads.sources(it));
        let shown = shown.map(|it| self.positions[*it as usize]);
        let scanned = if is_atomic && level.order != ClientOrder::Any { newer } else { &[] };
        let precedes = |it: &u32| {
            let order = self.table.client_order(self.nodes[*it as usize], read.txn);
            order.is_some_and(|it| it <= level.order)
        };
        let preceding = scanned.iter().rev().copied().filter(precedes).take(MISSES_PER_READ);
        let mut seen: SmallVec<u32, 4> =
            shown.filter(|it| newer.binary_search(it).is_ok()).chain(preceding).collect();
        self.work += scanned.len().max(reads.len());
        seen.sort_unstable_by(|a, b| b.cmp(a));
        seen.dedup();
        seen.truncate(MISSES_PER_READ);
        seen
    }

    /// Returns, for each position from `first` on, the reads of `batch` that see the node there.
    fn sweep(&mut self, batch: &[StaleRead], first: u32) -> Vec<Mask> {
        let reader = |stale: &StaleRead| (self.positions[stale.read.txn as usize] - first) as usize;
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
            let (position, mask) = (first as usize + at, masks[at] & active);
            if mask == 0 {
                continue;
            }
            for earlier in self.seen_from(position) {
                if let Some(earlier) = earlier.checked_sub(first) {
                    masks[earlier as usize] |= mask;
                }
            }
            if self.has_lists {
                let earlier = self.observed(self.nodes[position], first);
                let indexes =
                    earlier.filter_map(|it| self.positions[it as usize].checked_sub(first));
                indexes.for_each(|earlier| masks[earlier as usize] |= mask);
            }
        }
        masks
    }

    /// Returns the nodes that `node` read from or follows in the order of clients. Those before position
    /// `first` may be left out.
    fn observed(&self, node: Node, first: u32) -> impl Iterator<Item = Node> {
        self.view.client_predecessors(node).chain(self.reads.reads.get(node).iter().flat_map(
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
