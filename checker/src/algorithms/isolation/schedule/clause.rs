//! Literals and clauses about the order of vertices, and about the writes that ambiguous reads saw.

use std::ops::Not;

use smallvec::SmallVec;

use super::visibility::Miss;
use crate::algorithms::isolation::graph::{Link, Vertex};
use crate::algorithms::isolation::table::Txn;

/// What a variable states.
#[derive(Clone, Copy)]
pub(super) enum Meaning {
    /// The first vertex comes before the second.
    Before(Vertex, Vertex),
    /// The transaction fills the slot.
    Fills(Slot, Txn),
}

/// A place that one of several writers fills. Keys are named by their index in the evidence.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Slot {
    /// The source of an ambiguous read of a register, by the index of that read.
    Read { register: u32, read: u32 },
    /// The transaction whose appends to a list start at this position.
    Element { list: u32, position: u32 },
}

/// A variable or its negation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Literal(u32);

impl Literal {
    pub(super) fn of(variable: usize) -> Literal {
        Literal(2 * variable as u32)
    }

    pub(super) fn variable(self) -> usize {
        self.0 as usize / 2
    }

    pub(super) fn is_negated(self) -> bool {
        self.0 & 1 == 1
    }
}

impl Not for Literal {
    type Output = Literal;

    fn not(self) -> Literal {
        Literal(self.0 ^ 1)
    }
}

pub(super) type Literals = SmallVec<Literal, 4>;

/// Literals of which one holds in every execution. The first two are watched.
pub(super) struct Clause {
    pub(super) literals: Literals,
    pub(super) origin: Origin,
}

/// Why a clause holds.
pub(super) enum Origin {
    /// The level demands it of these transactions, and of those that its literals name.
    Rule(SmallVec<Txn, 3>),
    /// One of the candidates fills the slot.
    Candidates(Slot),
    /// A read would otherwise miss a write. The transactions that make the write visible are looked up
    /// only for a proof.
    Miss(Miss),
    /// The negated literals would close a cycle with these transactions and edges.
    Cycle(Box<(Vec<Txn>, Vec<Link>)>),
    /// It follows from the clauses with these numbers.
    Learned(Box<[u32]>),
}

impl Clause {
    /// Returns roughly the memory that the clause takes.
    pub(super) fn bytes(&self) -> usize {
        let origin = match &self.origin {
            Origin::Cycle(cycle) => 96 + 4 * cycle.0.len() + 12 * cycle.1.len(),
            Origin::Learned(premises) => 16 + 4 * premises.len(),
            _ => 0,
        };
        size_of::<Clause>() + 4 * self.literals.len() + origin
    }
}
