//! A cycle of dependencies between transactions, and the anomaly that it is.
//!
//! | class | edges besides the order of clients | forbidden from |
//! |---|---|---|
//! | G0 | only `ww` | read uncommitted |
//! | G1c | `wr`, and no `rw` | read committed |
//! | G-single | one `rw` | parallel snapshot isolation; without `ww`, causal; with two edges, read atomic |
//! | G-nonadjacent | several `rw`, no two in a row | snapshot isolation; without `ww`, prefix |
//! | G2-item | two `rw` in a row | serializable |
//! | G2 | likewise, with an `rw` from a predicate read | serializable |
//!
//! Source: Adya, "Weak Consistency", 1999, §3.2 and §4.1; the names with suffixes are Elle's.

use super::graph::Link;
use super::table::{Table, Txn};
use crate::AnomalyKind;
use crate::finding::DependencyKind::{self, Process, ReadWrite, RealTime, WriteRead, WriteWrite};
use crate::level::{ClientOrder, Isolation, Level};

/// The class of a cycle, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    G0,
    G1c,
    Single,
    Nonadjacent,
    G2,
}

/// A cycle with a name of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    LongFork,
    WriteSkew,
}

/// Edges between transactions, of which each begins where the one before it ends. The first begins at
/// the earliest transaction, and none is passed twice.
#[derive(Clone, Debug)]
pub(super) struct Cycle {
    links: Vec<Link>,
    shape: Option<Shape>,
    /// Whether an `rw` edge comes from a predicate read.
    has_predicate: bool,
}

impl Cycle {
    /// Builds a cycle from a shortest closed walk of a view.
    pub(super) fn of(table: &Table<'_>, mut walk: Vec<Link>) -> Cycle {
        // A walk may pass the commit of a transaction and later its start. The part between is a cycle.
        let mut left = hashbrown::HashMap::new();
        let repeated = walk.iter().enumerate().find_map(|(at, link)| {
            left.insert(link.edge.from, at);
            Some(*left.get(&link.to)?..=at)
        });
        walk = walk[repeated.expect("the walk is closed")].to_vec();
        // Edges of the order of clients that follow each other become one.
        let is_of_clients = |link: &Link| matches!(link.edge.kind, Process | RealTime);
        let other = walk.iter().position(|link| !is_of_clients(link)).unwrap_or_default();
        walk.rotate_left(other);
        walk.dedup_by(|second, first| {
            let is_joined = is_of_clients(first) && is_of_clients(second);
            if is_joined {
                first.to = second.to;
                first.edge.kind = first.edge.kind.max(second.edge.kind);
                first.edge.order = first.edge.order.max(second.edge.order);
            }
            is_joined
        });
        let earliest = (0..walk.len()).min_by_key(|at| walk[*at].edge.from).unwrap_or_default();
        walk.rotate_left(earliest);
        let kinds: Vec<DependencyKind> = walk.iter().map(|link| link.edge.kind).collect();
        let shape = match kinds[..] {
            [WriteRead, ReadWrite, WriteRead, ReadWrite]
            | [ReadWrite, WriteRead, ReadWrite, WriteRead] => Some(Shape::LongFork),
            [ReadWrite, ReadWrite] if !table.write_one_key([walk[0].to, walk[1].to]) => {
                Some(Shape::WriteSkew)
            }
            _ => None,
        };
        let has_predicate = walk.iter().any(|link| {
            link.edge.kind == ReadWrite && table.is_predicate_dependency(link.edge.from, link.to)
        });
        Cycle { links: walk, shape, has_predicate }
    }

    pub(super) fn links(&self) -> &[Link] {
        &self.links
    }

    pub(super) fn transactions(&self) -> impl Iterator<Item = Txn> {
        self.links.iter().map(|link| link.edge.from)
    }

    pub(super) fn class(&self) -> Class {
        let kinds: Vec<DependencyKind> = self.links.iter().map(|link| link.edge.kind).collect();
        let mut pairs = kinds.iter().zip(kinds.iter().cycle().skip(1));
        match kinds.iter().filter(|kind| **kind == ReadWrite).count() {
            0 if kinds.contains(&WriteRead) => Class::G1c,
            0 => Class::G0,
            1 => Class::Single,
            _ if pairs.any(|pair| pair == (&ReadWrite, &ReadWrite)) => Class::G2,
            _ => Class::Nonadjacent,
        }
    }

    /// Returns the weakest level that forbids every cycle with such edges.
    pub(super) fn forbidden_by(&self) -> Level {
        let mut edges = self.links.iter().map(|link| link.edge);
        let has_ww = edges.clone().any(|edge| edge.kind == WriteWrite);
        // A version order that is inferred from the order of clients presumes causality.
        let needs_causality = self.links.len() > 2
            || edges.any(|edge| edge.kind == ReadWrite && edge.order != ClientOrder::Any);
        let isolation = match self.class() {
            Class::G0 => Isolation::ReadUncommitted,
            Class::G1c => Isolation::ReadCommitted,
            Class::Single if has_ww => Isolation::ParallelSnapshot,
            Class::Single if needs_causality => Isolation::Causal,
            Class::Single => Isolation::ReadAtomic,
            Class::Nonadjacent if has_ww => Isolation::Snapshot,
            Class::Nonadjacent => Isolation::Prefix,
            Class::G2 => Isolation::Serializable,
        };
        let order = self.links.iter().map(|link| link.edge.order).max().unwrap_or(ClientOrder::Any);
        Level { isolation, order }
    }

    pub(super) fn shape(&self) -> Option<Shape> {
        self.shape
    }

    pub(super) fn kind(&self) -> AnomalyKind {
        match self.class() {
            Class::G0 => AnomalyKind::G0,
            Class::G1c => AnomalyKind::G1c,
            Class::Single => AnomalyKind::GSingle,
            Class::Nonadjacent => AnomalyKind::GNonadjacent,
            Class::G2 if self.has_predicate => AnomalyKind::G2,
            Class::G2 => AnomalyKind::G2Item,
        }
    }

    /// Returns the name of the anomaly: `G-single-realtime`, `G2-item (write skew)`.
    pub(super) fn name(&self) -> String {
        let class = self.kind().name();
        let order = match self.forbidden_by().order {
            ClientOrder::Any => "",
            ClientOrder::Process => "-process",
            ClientOrder::RealTime => "-realtime",
        };
        let shape = match self.shape() {
            Some(Shape::LongFork) => " (long fork)",
            Some(Shape::WriteSkew) if self.has_predicate => " (predicate write skew)",
            Some(Shape::WriteSkew) => " (write skew)",
            None => "",
        };
        format!("{class}{order}{shape}")
    }
}
