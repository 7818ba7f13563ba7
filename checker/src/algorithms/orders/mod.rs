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
//! before effects, by the `moments` at which operations seem to have taken effect. If the history
//! is linearizable, that order is sequential, which settles every model. Otherwise `causality`
//! finds out what is in the past of the stale reads, at a cost that does not depend on the number
//! of sessions. `patterns` names the violations, `telling` explains them, and `counterexample`
//! shortens them.
//!
//! `sessions` checks the session guarantees. `sequence` checks sequential consistency: of one key
//! by `coherence`, and of several by the search in `interleaving`.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", POPL 2017.

mod causality;
mod coherence;
pub(crate) mod counterexample;
pub(crate) mod graph;
pub(crate) mod interleaving;
mod moments;
mod past;
pub(crate) mod patterns;
pub(crate) mod registers;
pub(crate) mod ruling;
pub(crate) mod sequence;
pub(crate) mod sessions;
pub(crate) mod sorting;
mod telling;
