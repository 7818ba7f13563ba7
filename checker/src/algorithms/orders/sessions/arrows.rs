//! Builds the constraints that session guarantees place on the order of the writes of each key.
//!
//! One pass over each session adds an edge (an *arrow*) from a write to one that must come later or
//! be the same:
//!
//! ```text
//! a ──▶ b     monotonic reads, monotonic writes: from the last value read or written
//! a ──▶ written ──▶ written ──▶ b      read your writes: all earlier writes come before what is read
//! a ──▶ seen ──▶ seen ──▶ b            writes follow reads: all values read come before the write
//! a ──▶ over ──▶ over ──▶ b            real time, if it counts: all writes that ended before b began
//! ```
//!
//! The auxiliary nodes between writes replace an edge for each pair. They are needed when
//! guarantees are checked separately: without monotonic writes, the writes of a session have no
//! fixed order.
//!
//! The databases of servers add constraints across keys: a read returns the newest write that its
//! server held, and a write is newer than all that its server held. Of these, only those that
//! `causality` needs to find a cycle are added.

use crate::algorithms::orders::causality::{
    Arbitration, Overwrite, Pasts, arbitrate, uninitialized_reads,
};
use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::algorithms::orders::sorting::Cycle;
use crate::search::{Budget, Spent};

/// The context in which edges are added.
pub(crate) struct Within<'w> {
    /// All steps, causes before effects.
    pub(crate) order: Result<&'w [u32], &'w Cycle>,
    pub(crate) is_real_time: bool,
    pub(crate) budget: &'w Budget,
}

/// The reason why one write comes before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OrderReason {
    SessionGuarantee(SessionGuarantee),
    /// A compare-and-set found the first value and left the second.
    Swap,
    /// The first write was acknowledged before the second began.
    RealTime,
    /// The server of a read held the first write and returned the second.
    Held,
    /// The server that accepted the second write held the first.
    Accepted,
}

/// An edge of the constraint graph.
#[derive(Clone, Copy)]
pub(crate) struct Arrow {
    pub(crate) tail: u32,
    pub(crate) head: u32,
    /// The two steps that prove the edge. On a path over auxiliary nodes, those of its last edge
    /// count.
    pub(crate) ground: OrderReason,
    pub(crate) by: (u32, u32),
}

/// A guarantee that would place a write before the initial state: the earlier write or read, and
/// the read that returned the initial state.
#[derive(Clone, Copy)]
pub(crate) struct Fault {
    pub(crate) promise: SessionGuarantee,
    pub(crate) first: u32,
    pub(crate) read: u32,
}

/// The edges that `promises` require, and the contradictions found on the way.
pub(crate) struct Arrows<'r, 'l> {
    pub(crate) registers: &'r Registers<'l>,
    pub(crate) promises: &'r [SessionGuarantee],
    pub(crate) drawn: Vec<Arrow>,
    pub(crate) faults: Vec<Fault>,
    /// Reads of the initial state by servers that held a write of the key.
    pub(crate) bare: Vec<u32>,
    /// Edges from a write to itself: its own session had already read the value before writing it.
    pub(crate) self_edges: Vec<Arrow>,
    /// A cycle of writes, each of which follows a read of the one before it.
    pub(crate) circle: Option<Cycle>,
}

/// What a session has done to a key so far.
#[derive(Clone, Copy)]
struct Memory {
    session: u32,
    written: u32,
    /// The last read with a source, and that source.
    seen: Option<(u32, Source)>,
    /// The last read that returned a write.
    last_seen: u32,
}

const NOTHING: u32 = u32::MAX;

impl<'r, 'l> Arrows<'r, 'l> {
    /// Builds the constraints of `promises`. Returns why if a limit was reached.
    pub(crate) fn of(
        registers: &'r Registers<'l>,
        promises: &'r [SessionGuarantee],
        within: &Within<'_>,
    ) -> Result<Arrows<'r, 'l>, Spent> {
        let (drawn, faults, bare, self_edges) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let mut arrows =
            Arrows { registers, promises, drawn, faults, bare, self_edges, circle: None };
        arrows.of_sessions();
        if within.is_real_time {
            arrows.real_time();
        }
        arrows.of_databases(within)?;
        Ok(arrows)
    }

    /// Whether `promise` is being checked.
    fn has(&self, promise: SessionGuarantee) -> bool {
        self.promises.contains(&promise)
    }

    /// Adds the constraints that follow from single keys within each session.
    fn of_sessions(&mut self) {
        let registers = self.registers;
        let is_on = SessionGuarantee::ALL.map(|promise| self.has(promise));
        let nothing = Memory { session: NOTHING, written: NOTHING, seen: None, last_seen: NOTHING };
        let mut memories = vec![nothing; registers.keys.len()];
        for number in registers.sessions.iter().flatten().copied() {
            let step = registers.step(number);
            let memory = &mut memories[step.key as usize];
            if memory.session != step.session {
                *memory = Memory { session: step.session, ..nothing };
            }
            self.read(number, memory, is_on);
            self.write(number, memory, is_on);
        }
    }

    /// Adds the constraints from the databases of servers, if they lead to a contradiction.
    fn of_databases(&mut self, within: &Within<'_>) -> Result<(), Spent> {
        let follow = self.has(SessionGuarantee::WritesFollowReads);
        if follow && let Err(cycle) = within.order {
            self.circle = Some(cycle.clone());
            return Ok(());
        }
        // Monotonic writes alone say nothing about the database of a later read.
        let has_any =
            follow || self.has(SessionGuarantee::MonotonicWrites) && self.promises.len() > 1;
        if !has_any {
            return Ok(());
        }
        let pasts = Pasts::of(self.registers, self.promises, within.order.ok());
        self.bare = uninitialized_reads(&pasts, within.budget)?;
        let steps = 0..self.registers.steps.len() as u32;
        let order = within.order.map_or_else(|_| steps.collect(), <[u32]>::to_vec);
        let edges = self.drawn.iter().map(|arrow| (arrow.tail, arrow.head)).collect();
        if let Arbitration::Cyclic(overwrites) = arbitrate(&pasts, &order, edges, within.budget)? {
            for Overwrite { lost, kept, by } in overwrites {
                let ground = if by == kept { OrderReason::Accepted } else { OrderReason::Held };
                self.draw(lost, kept, ground, (by, by));
            }
        }
        Ok(())
    }

    fn draw(&mut self, tail: u32, head: u32, ground: OrderReason, by: (u32, u32)) {
        self.drawn.push(Arrow { tail, head, ground, by });
    }

    /// Returns the auxiliary node for all that a session had written up to this write.
    fn written(&self, write: u32) -> u32 {
        self.registers.steps.len() as u32 + write
    }

    /// Returns the auxiliary node for all that a session had read up to this read.
    fn seen(&self, read: u32) -> u32 {
        2 * self.registers.steps.len() as u32 + read
    }

    /// Returns the auxiliary node for the writes of a key that ended no later than this one.
    fn over(&self, write: u32) -> u32 {
        3 * self.registers.steps.len() as u32 + write
    }

    fn read(&mut self, read: u32, memory: &mut Memory, is_on: [bool; 4]) {
        let [own, reads, writes, follow] = is_on;
        let source = self.registers.step(read).reads;
        if !matches!(source, Source::Initial | Source::Of(_)) {
            return;
        }
        if own && memory.written != NOTHING {
            let (promise, first) = (SessionGuarantee::ReadYourWrites, memory.written);
            match source {
                Source::Of(write) => {
                    // With monotonic writes, the last write of the session comes after all earlier
                    // ones.
                    let tail = if writes { first } else { self.written(first) };
                    self.draw(tail, write, OrderReason::SessionGuarantee(promise), (first, read));
                }
                _ => self.faults.push(Fault { promise, first, read }),
            }
        }
        if reads && let Some((first, Source::Of(before))) = memory.seen {
            let promise = SessionGuarantee::MonotonicReads;
            match source {
                Source::Of(write) if write == before => {}
                Source::Of(write) => {
                    self.draw(before, write, OrderReason::SessionGuarantee(promise), (first, read));
                }
                _ => self.faults.push(Fault { promise, first, read }),
            }
        }
        memory.seen = Some((read, source));
        let Source::Of(write) = source else { return };
        if write == read {
            self.self_edges.push(Arrow {
                tail: write,
                head: write,
                ground: OrderReason::Swap,
                by: (read, write),
            });
        }
        if follow && self.registers.is_session_order(read, write) {
            let ground = OrderReason::SessionGuarantee(SessionGuarantee::WritesFollowReads);
            self.self_edges.push(Arrow { tail: write, head: write, ground, by: (read, write) });
        }
        if follow && !reads {
            let (ground, seen) = (
                OrderReason::SessionGuarantee(SessionGuarantee::WritesFollowReads),
                self.seen(read),
            );
            self.draw(write, seen, ground, (read, read));
            if memory.last_seen != NOTHING {
                self.draw(self.seen(memory.last_seen), seen, ground, (read, read));
            }
        }
        memory.last_seen = read;
    }

    fn write(&mut self, write: u32, memory: &mut Memory, is_on: [bool; 4]) {
        let [own, reads, writes, follow] = is_on;
        let step = *self.registers.step(write);
        if !step.writes {
            return;
        }
        if let Source::Of(found) = step.reads {
            self.draw(found, write, OrderReason::Swap, (found, write));
        }
        if follow && memory.last_seen != NOTHING {
            let ground = OrderReason::SessionGuarantee(SessionGuarantee::WritesFollowReads);
            let tail = match self.registers.step(memory.last_seen).reads {
                // With monotonic reads, the last value read is the newest.
                Source::Of(source) if reads => source,
                _ => self.seen(memory.last_seen),
            };
            if tail != write {
                self.draw(tail, write, ground, (memory.last_seen, write));
            }
        }
        if writes && memory.written != NOTHING {
            let ground = OrderReason::SessionGuarantee(SessionGuarantee::MonotonicWrites);
            self.draw(memory.written, write, ground, (memory.written, write));
        }
        if own && !writes {
            let (ground, node) = (
                OrderReason::SessionGuarantee(SessionGuarantee::ReadYourWrites),
                self.written(write),
            );
            self.draw(write, node, ground, (write, write));
            if memory.written != NOTHING {
                self.draw(self.written(memory.written), node, ground, (write, write));
            }
        }
        memory.written = write;
    }

    /// For each key, orders every write that was acknowledged before another began before that
    /// other.
    fn real_time(&mut self) {
        let registers = self.registers;
        let writes = 0..registers.steps.len() as u32;
        let writes = writes.filter(|at| registers.step(*at).writes);
        let mut begun: Vec<u32> = writes.collect();
        begun.sort_by_key(|write| registers.step(*write).key);
        let mut ended: Vec<u32> =
            begun.iter().copied().filter(|write| registers.entry(*write).is_ok()).collect();
        ended.sort_by_key(|write| (registers.step(*write).key, registers.entry(*write).completed));
        let mut next = 0;
        for write in begun {
            let key = registers.step(write).key;
            let is_earlier = |other: u32| {
                let other_key = registers.step(other).key;
                other_key < key
                    || other_key == key && registers.entry(other).precedes(registers.entry(write))
            };
            while next < ended.len() && is_earlier(ended[next]) {
                let over = self.over(ended[next]);
                self.draw(ended[next], over, OrderReason::RealTime, (ended[next], ended[next]));
                if let Some(before) = next.checked_sub(1).map(|before| ended[before])
                    && registers.step(before).key == registers.step(ended[next]).key
                {
                    self.draw(self.over(before), over, OrderReason::RealTime, (before, before));
                }
                next += 1;
            }
            if let Some(before) = next.checked_sub(1).map(|before| ended[before])
                && registers.step(before).key == key
            {
                self.draw(self.over(before), write, OrderReason::RealTime, (before, write));
            }
        }
    }

    /// Returns one short cycle for each of the first strongly connected components of writes.
    pub(crate) fn cycles(&self) -> Vec<Vec<u32>> {
        let (graph, nodes) = self.graph();
        let mut is_wanted = self.registers.few_of_each_key();
        let is_write = |node: u32| self.is_write(nodes[node as usize]);
        let cycles = graph.cycles(is_write, |node| is_wanted(nodes[node as usize]));
        let name = |cycle: Vec<u32>| cycle.into_iter().map(|node| nodes[node as usize]).collect();
        cycles.into_iter().map(name).collect()
    }

    /// Returns the graph of all nodes that have edges, and the ascending list of these nodes.
    fn graph(&self) -> (Graph, Vec<u32>) {
        let ends = self.drawn.iter().flat_map(|arrow| [arrow.tail, arrow.head]);
        let count = ends.clone().max().map_or(0, |highest| highest + 1);
        let mut place = vec![NOTHING; count as usize];
        ends.for_each(|node| place[node as usize] = 0);
        let nodes: Vec<u32> = (0..count).filter(|node| place[*node as usize] == 0).collect();
        for (at, node) in (0..).zip(&nodes) {
            place[*node as usize] = at;
        }
        let edge = |arrow: &Arrow| (place[arrow.tail as usize], place[arrow.head as usize]);
        let edges: Vec<(u32, u32)> = self.drawn.iter().map(edge).collect();
        (Graph::of(nodes.len(), &edges), nodes)
    }

    pub(crate) fn is_write(&self, node: u32) -> bool {
        (node as usize) < self.registers.steps.len()
    }

    pub(crate) fn has_fault(&self) -> bool {
        let is_sound = self.faults.is_empty() && self.bare.is_empty() && self.self_edges.is_empty();
        !is_sound || self.circle.is_some()
    }
}
