//! Collects what all keys reveal: dependencies, anomalies, and writes in an unknown order.
//!
//! ```text
//! writer of a version -wr-> its readers -rw-> writer of a later version
//!         └───────────────────ww──────────────────────┘
//! ```
//!
//! Source: Adya, "Weak Consistency", 1999, §3.1.4 (the direct serialization graph).

use std::cell::Cell;
use std::sync::OnceLock;

use rayon::prelude::*;
use smallvec::SmallVec;

use super::ambiguity::{Ambiguity, AmbiguousList, AmbiguousRegister};
use super::graph::{Edge, Fan, Graph, Link};
use super::misread::Misread;
use super::reads_from::{KeyReads, ReadsFrom};
use super::table::{Access, Table, Txn};
use super::versions::{Succession, Version, Versions};
use crate::finding::DependencyKind;
use crate::gaps::reason::Undecided;
use crate::ledger::Datum;
use crate::level::{ClientOrder, Isolation};

/// How many keys one thread takes at a time.
const KEYS_AT_A_TIME: usize = 256;

/// A write whose place among the other writes of its key is unknown.
#[derive(Clone, Debug)]
pub(super) struct UnorderedWrite {
    pub(super) writer: Txn,
    pub(super) value: Datum,
    pub(super) readers: SmallVec<Txn, 4>,
    /// A reader that also writes the key.
    pub(super) updater: Option<Txn>,
}

impl UnorderedWrite {
    fn of(version: &Version) -> UnorderedWrite {
        let Version { value, updater, .. } = *version;
        let writer = version.writer.expect("the initial version comes first");
        UnorderedWrite { writer, value, readers: version.readers.clone(), updater }
    }

    /// Returns the readers that must precede the next write of the key under `isolation`.
    pub(super) fn readers_under(&self, isolation: Isolation) -> &[Txn] {
        if isolation == Isolation::CursorStability {
            self.updater.as_slice()
        } else {
            &self.readers
        }
    }
}

/// What the keys of a table reveal.
pub(super) struct Evidence {
    pub(super) graph: Graph,
    /// Anomalies, each with the index of its key.
    pub(super) misreads: Vec<(usize, Misread)>,
    /// For each key with several writes in an unknown order, its index and these writes.
    pub(super) unordered: Vec<(usize, Vec<UnorderedWrite>)>,
    /// Keys that cannot be called valid, by index, with the reason.
    pub(super) doubts: Vec<(usize, Undecided)>,
    /// For each key with reads that several writes could explain, its index and these reads.
    pub(super) omitted: Vec<(usize, Vec<Access>)>,
    /// What those reads leave to choose.
    pub(super) ambiguity: Ambiguity,
    /// Whether a read of a list with repeated elements may show some that were rolled back.
    pub(super) has_dirty_list: bool,
    reads_from: OnceLock<ReadsFrom>,
    /// The times that the first search estimated for the transactions.
    pub(super) clock: OnceLock<Vec<u32>>,
    /// The steps of all searches so far.
    pub(super) search_steps: Cell<usize>,
}

/// What some keys reveal.
#[derive(Default)]
struct Part {
    links: Vec<Link>,
    fans: Vec<Fan>,
    reads: Vec<KeyReads>,
    misreads: Vec<(usize, Misread)>,
    unordered: Vec<(usize, Vec<UnorderedWrite>)>,
    doubts: Vec<(usize, Undecided)>,
    omitted: Vec<(usize, Vec<Access>)>,
    registers: Vec<(usize, AmbiguousRegister)>,
    lists: Vec<(usize, AmbiguousList)>,
    has_dirty_list: bool,
}

impl Evidence {
    /// Collects the evidence of `table`. It serves every isolation, and `likely` the fastest.
    pub(super) fn of(table: &Table<'_>, likely: Isolation) -> Evidence {
        let needs_reads = (Isolation::MonotonicAtomicView..=Isolation::Causal).contains(&likely);
        let chunks = table.keys.par_chunks(KEYS_AT_A_TIME).enumerate();
        let parts = chunks.map(|(chunk, keys)| {
            let mut part = Part::default();
            for (index, key) in (chunk * KEYS_AT_A_TIME..).zip(keys) {
                let versions = Versions::of(table, key);
                part.reads.extend(needs_reads.then(|| KeyReads::of(index, key, &versions)));
                part.add(index, versions);
            }
            part
        });
        let (mut all, mut links) = (Part::default(), Vec::new());
        for part in parts.collect::<Vec<Part>>() {
            links.push(part.links);
            all.reads.extend(part.reads);
            all.fans.extend(part.fans);
            all.misreads.extend(part.misreads);
            all.unordered.extend(part.unordered);
            all.doubts.extend(part.doubts);
            all.omitted.extend(part.omitted);
            all.registers.extend(part.registers);
            all.lists.extend(part.lists);
            all.has_dirty_list |= part.has_dirty_list;
        }
        let Part { fans, reads, misreads, unordered, doubts, omitted, .. } = all;
        let graph = Graph::of(table, links, &fans);
        Evidence {
            graph,
            misreads,
            unordered,
            doubts,
            omitted,
            ambiguity: Ambiguity::of(all.registers, all.lists),
            has_dirty_list: all.has_dirty_list,
            reads_from: if needs_reads {
                ReadsFrom::of_keys(table, reads).into()
            } else {
                OnceLock::new()
            },
            clock: OnceLock::new(),
            search_steps: Cell::new(0),
        }
    }

    /// Returns the version that each read returned. Built on first use, because few checks need it.
    pub(super) fn reads_from(&self, table: &Table<'_>) -> &ReadsFrom {
        self.reads_from.get_or_init(|| ReadsFrom::of(table))
    }
}

impl Part {
    fn add(&mut self, key: usize, versions: Versions) {
        for version in &versions.all {
            if let Some(writer) = version.writer {
                for reader in &version.readers {
                    self.link(
                        Edge::new(writer, DependencyKind::WriteRead, ClientOrder::Any),
                        *reader,
                    );
                }
            }
        }
        let are_alike = |a: &Succession, b: &Succession| {
            a.earlier == b.earlier && a.basis.order() == b.basis.order()
        };
        for successions in versions.successions.chunk_by(are_alike) {
            self.add_successions(&versions, successions);
        }
        if versions.unordered.len() > 1 {
            let writes = versions.unordered.iter().map(|it| UnorderedWrite::of(&versions.all[*it]));
            self.unordered.push((key, writes.collect()));
        }
        if let Some(repeated) = versions.repeated {
            let (repeated, reads, initial) = (*repeated, versions.ambiguous, versions.all[0].value);
            let writes = versions.all[1..].iter().map(UnorderedWrite::of).collect();
            self.registers.push((key, AmbiguousRegister { initial, repeated, writes, reads }));
        }
        self.lists.extend(versions.list.map(|list| (key, *list)));
        self.has_dirty_list |= versions.may_be_dirty;
        self.misreads.extend(versions.misreads.into_iter().map(|misread| (key, misread)));
        self.doubts.extend(versions.doubt.map(|doubt| (key, doubt)));
        if !versions.omitted.is_empty() {
            self.omitted.push((key, versions.omitted));
        }
    }

    /// Adds the edges of `successions`, which share their earlier version and the order they need.
    fn add_successions(&mut self, versions: &Versions, successions: &[Succession]) {
        let (earlier, order) =
            (&versions.all[successions[0].earlier], successions[0].basis.order());
        let readers = &earlier.readers;
        let is_wide = readers.len() * successions.len() > 2 * (readers.len() + successions.len());
        // Under cursor stability, the order of clients says nothing about the versions that they read.
        let updater = earlier.updater.filter(|_| order == ClientOrder::Any);
        let mut writers = Vec::new();
        for succession in successions {
            let later = versions.all[succession.later].writer.expect("it is not the initial one");
            if let Some(from) = earlier.writer.filter(|_| succession.basis.orders_writers()) {
                let is_update = earlier.read_back_by == Some(later);
                self.link(Edge { from, kind: DependencyKind::WriteWrite, order, is_update }, later);
            }
            writers.extend(is_wide.then_some(later));
            for &from in if is_wide { updater.as_slice() } else { readers } {
                let is_update = updater == Some(from);
                self.link(Edge { from, kind: DependencyKind::ReadWrite, order, is_update }, later);
            }
        }
        if is_wide {
            // Through a single fan, a reader that is also a later writer would depend on itself.
            let (mut both, blind): (Vec<Txn>, Vec<Txn>) =
                writers.iter().partition(|later| readers.binary_search(later).is_ok());
            both.sort_unstable();
            let others =
                readers.iter().copied().filter(|reader| both.binary_search(reader).is_err());
            self.fan(readers, &blind, order);
            self.fan(&others.collect::<Vec<Txn>>(), &both, order);
            self.fan_among(&both, order);
        }
    }

    fn fan(&mut self, readers: &[Txn], writers: &[Txn], order: ClientOrder) {
        if !readers.is_empty() && !writers.is_empty() {
            self.fans.push(Fan { readers: readers.to_vec(), writers: writers.to_vec(), order });
        }
    }

    /// Adds an `rw` edge from each of `txns` to each other one, in O(n log n) space.
    fn fan_among(&mut self, txns: &[Txn], order: ClientOrder) {
        if txns.len() > 1 {
            let (left, right) = txns.split_at(txns.len() / 2);
            for (half, other) in [(left, right), (right, left)] {
                self.fan(half, other, order);
                self.fan_among(half, order);
            }
        }
    }

    fn link(&mut self, edge: Edge, to: Txn) {
        if edge.from != to {
            self.links.push(Link { to, edge });
        }
    }
}
