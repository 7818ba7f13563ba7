//! Finds out which writes are in the past of a read, without vector clocks.
//!
//! Every timeout starts a new session, so a vector clock can be as long as the history. But few
//! questions about the past need an answer. If steps are sorted with causes first, a read can only
//! have missed a write of its key that lies between its source and itself:
//!
//! ```text
//! order   … w1 … w2 … r …        r returned w1: is w2 in its past?
//!                ╰────╯          the window of the question
//! ```
//!
//! `pasts` is the graph in which these questions are asked, and `lanes` answers 64 of them in one
//! pass over their windows. `overwritten` finds the reads that are wrong in every order of the
//! writes, and `arbitration` finds an order of the writes in which no read is wrong.
//!
//! The cost is linear in the number of steps, times a 64th of the number of overwritten versions
//! whose reads are outstanding at one moment. No algorithm is linear in every case, because these
//! checks can detect triangles in a graph.
//!
//! Source: Bouajjani et al., POPL 2017, §4 (bad patterns); Møldrup and Pavlogiannis, "AWDIT", PLDI
//! 2025 (the lower bound).

mod arbitration;
mod lanes;
mod overwritten;
mod pasts;

pub(super) use arbitration::{Arbitration, Overwrite, arbitrate};
pub(super) use overwritten::{overwriting_writes, overwritten_reads, uninitialized_reads};
pub(super) use pasts::Pasts;

/// At most this many anomalies of each name are explained.
pub(super) const EXPLAINED: usize = 8;
