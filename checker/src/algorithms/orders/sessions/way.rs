//! Explains why the server of a read must hold a write: the chain of guarantees from the write to
//! the read.
//!
//! The search goes backwards from the read: the write it returned, and what its session had written
//! and read; then, for each of these writes, what its session had written and read before, and so
//! on. It covers a prefix of each session, so each step is visited once. The result is the chain
//! with the fewest operations.
//!
//! Source: Dijkstra, "A Note on Two Problems in Connexion with Graphs", 1959, with edges of length
//! one and two.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hashbrown::HashMap;

use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::promises::SessionGuarantee;

/// One guarantee in the chain: a session did `first` before `second`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Link {
    pub(crate) promise: SessionGuarantee,
    /// A write that the server holds, or a read of it.
    pub(crate) first: u32,
    /// A write that the server holds, or, at the end of the chain, the read.
    pub(crate) second: u32,
}

/// A write that the server holds, with the link that implies it and the index of the place it
/// follows from.
struct Place {
    write: u32,
    link: Option<Link>,
    next: Option<usize>,
}

/// The state of the search.
struct Ways<'r, 'l> {
    registers: &'r Registers<'l>,
    places: Vec<Place>,
    queue: BinaryHeap<Reverse<(usize, usize)>>,
}

/// Returns the links from a write for which `is_goal` holds to `read`, or `None` if the guarantees
/// do not make the read's server hold one. No links mean that the read returned the write.
pub(crate) fn way(
    registers: &Registers<'_>,
    promises: &[SessionGuarantee],
    read: u32,
    is_goal: impl Fn(u32) -> bool,
) -> Option<(u32, Vec<Link>)> {
    let has = |promise| promises.contains(&promise).then_some(promise);
    let mut ways = Ways { registers, places: Vec::new(), queue: BinaryHeap::new() };
    let step = registers.step(read);
    if let Source::Of(write) = step.reads {
        ways.push(0, Place { write, link: None, next: None });
    }
    let seeds = (has(SessionGuarantee::ReadYourWrites), has(SessionGuarantee::MonotonicReads));
    ways.prefix(read, 0..step.rank - 1, seeds, (0, None));
    ways.search(promises, is_goal)
}

/// Returns the links from a write for which `is_goal` holds to `write`, or `None` if a server with
/// `write` need not hold one. *Requires* that `is_goal` is false for `write`.
pub(crate) fn way_to_write(
    registers: &Registers<'_>,
    promises: &[SessionGuarantee],
    write: u32,
    is_goal: impl Fn(u32) -> bool,
) -> Option<(u32, Vec<Link>)> {
    let mut ways = Ways { registers, places: Vec::new(), queue: BinaryHeap::new() };
    ways.push(0, Place { write, link: None, next: None });
    ways.search(promises, is_goal)
}

impl Ways<'_, '_> {
    /// Returns the shortest chain to a write for which `is_goal` holds.
    fn search(
        mut self,
        promises: &[SessionGuarantee],
        is_goal: impl Fn(u32) -> bool,
    ) -> Option<(u32, Vec<Link>)> {
        let has = |promise| promises.contains(&promise).then_some(promise);
        let hops =
            (has(SessionGuarantee::MonotonicWrites), has(SessionGuarantee::WritesFollowReads));
        let mut covered: HashMap<u32, u32> = HashMap::new();
        while let Some(Reverse((cost, at))) = self.queue.pop() {
            let write = self.places[at].write;
            if is_goal(write) {
                return Some((write, self.links(at)));
            }
            let step = self.registers.step(write);
            // The write of a compare-and-set follows its own read.
            let until = step.rank - u32::from(!matches!(step.reads, Source::Of(_)));
            let known = covered.entry(step.session).or_insert(0);
            let fresh = *known..until.max(*known);
            *known = fresh.end;
            self.prefix(write, fresh, hops, (cost, Some(at)));
        }
        None
    }

    fn push(&mut self, cost: usize, place: Place) {
        self.queue.push(Reverse((cost, self.places.len())));
        self.places.push(place);
    }

    /// Adds what the session of `second` wrote and read at `ranks`, as far as the guarantees cover
    /// it.
    fn prefix(
        &mut self,
        second: u32,
        ranks: std::ops::Range<u32>,
        (written, seen): (Option<SessionGuarantee>, Option<SessionGuarantee>),
        (cost, next): (usize, Option<usize>),
    ) {
        let registers = self.registers;
        let session = &registers.sessions[registers.step(second).session as usize];
        for first in ranks.rev().map(|rank| session[rank as usize]) {
            let step = registers.step(first);
            if let Some(promise) = written.filter(|_| step.writes && first != second) {
                let link = Some(Link { promise, first, second });
                self.push(cost + 1, Place { write: first, link, next });
            }
            if let (Some(promise), Source::Of(write)) = (seen, step.reads) {
                let link = Some(Link { promise, first, second });
                self.push(cost + 2, Place { write, link, next });
            }
        }
    }

    fn links(&self, at: usize) -> Vec<Link> {
        let places = std::iter::successors(Some(at), |at| self.places[*at].next);
        places.filter_map(|at| self.places[at].link).collect()
    }
}
