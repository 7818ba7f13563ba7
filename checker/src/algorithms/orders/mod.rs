//! Consistency models without real time: session guarantees, causal consistency, sequential
//! consistency.
//!
//! Linearizability requires an order that respects real time. The models here require less. They
//! only refer to *sessions* (a session is a process: the operations of one client in their order)
//! and to which write each read returned. If every value was written once, a read identifies its
//! write. Both relations together form a graph, in which each model forbids certain patterns:
//!
//! ```text
//!            sequential consistency            one order of everything, each session in its own
//!              /                \
//!   causal convergence      coherence          causes before effects, and      one order of the
//!             |              (per key)         writes in one order             writes of each key
//!    causal consistency
//!             |
//!    session guarantees                        read your writes, monotonic reads, monotonic writes,
//!                                              writes follow reads
//! ```
//!
//! `registers` builds the graph of operations, sessions and sources. `sorting` sorts it with causes
//! before effects. `clocks` walks over that order once with vector clocks, and `causality` derives
//! from each read the order of the writes in its past. `patterns` finds violations in the result,
//! and `telling` explains them. To save time, graphs are built only for `stretches` of the order
//! that can contain a cycle. `interleaving` searches for one order of all operations.
//!
//! `sessions` checks the session guarantees.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", POPL 2017.

mod causality;
mod clocks;
pub(crate) mod graph;
mod interleaving;
mod past;
pub(crate) mod patterns;
pub(crate) mod registers;
pub(crate) mod ruling;
pub(crate) mod sequence;
pub(crate) mod sessions;
mod sorting;
pub(crate) mod stretches;
mod telling;
pub(crate) mod writers;

use crate::keyspace::Keyspace;
use crate::ledger::Ledger;

/// Returns the steps of all registers, as lines of their invocations from one, with causes before
/// effects. Empty if the causes form a cycle.
pub(crate) fn causes_first(ledger: &Ledger) -> Vec<usize> {
    let registers = registers::Registers::of(ledger, &Keyspace::all());
    let order = sorting::causal_order(&registers).unwrap_or_default();
    order.into_iter().map(|step| registers.entry(step).invoked as usize + 1).collect()
}
