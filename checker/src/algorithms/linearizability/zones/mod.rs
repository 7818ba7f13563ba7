//! Decides in one pass, without a search, whether a register is linearizable if each value is
//! written once.
//!
//! If every value is written once, a read identifies its write. The operations on one value form a
//! *cluster*, and in any linearization they are adjacent: the write, then its reads, then the next
//! value. A compare-and-set (cas) from `a` to `b` places the cluster of `b` directly behind that of
//! `a`; clusters connected in this way form a *chain*. Two moments of a chain matter, and they
//! define its *zone*:
//!
//! ```text
//! settled  the earliest end of any of its operations: its first value had been written by then
//! wanted   the latest start of any of its operations: its last value had not been replaced yet
//!
//! forward zone    settled < wanted    |=======>    the register holds its values all that time
//! backward zone   wanted < settled    <-------|    it may shrink to a point anywhere in between
//! ```
//!
//! Some operation of chain A ended before some operation of chain B began exactly if `A.settled <
//! B.wanted`. Then all of A comes before all of B, written A → B. The initial state, in which the
//! register holds nothing, is a chain settled at moment zero, so it comes before all others.
//!
//! **Claim.** Without the operations that may be left out (below), the key is linearizable exactly
//! if
//!
//! 1. every value that a read or cas found was written by an operation that began before the read
//!    or cas ended, no two cas found the same value, and the cas form no cycle: so the operations
//!    form chains;
//! 2. within each chain, no operation began after an operation on a later value had ended;
//! 3. no two chains come before each other: A → B and B → A. (Two forward zones do if they overlap.
//!    A forward and a backward one do if the backward one lies within the forward one. Two backward
//!    ones never do.)
//!
//! *Necessary*: each violation contradicts an order that every linearization has.
//!
//! *Sufficient*: first, → has no cycles. In a cycle `A1 → … → Ak → A1`, let A1 be the chain settled
//! first. Then `A1.settled <= A(k-1).settled < Ak.wanted`, so A1 → Ak. But also Ak → A1, so two
//! chains come before each other, which contradicts 3. Now sort the chains by their *left ends*,
//! `min(settled, wanted)`. If A → B then A's left end is the smaller one: if B is backward,
//! `A.settled < B.wanted` says so; if B is forward, its left end is `B.settled`, which by 3 lies
//! after `A.wanted`. So an operation that ended before another began in another chain also comes
//! before it in this order. Within a chain, 2 says the same for the order by values, and reads of
//! one value are sorted by their start. A chain begins with a write, whatever the register held
//! before, so every read finds the value it returned. ∎
//!
//! [`Linearizable::order`] returns this order.
//!
//! **Operations that may be left out.** A read without an answer. An update without an answer,
//! unless an answered read, or an update that is kept, found its value. If there is an order
//! without them, there is one with them, because they may never have happened. Conversely, take an
//! order in which such an update did happen, and remove it. The next operation was another write,
//! because no kept operation found the value, so nothing else changes. An unanswered update that is
//! kept has no end: it settles nothing, but its start counts for `wanted`.
//!
//! **Nil.** A delete, or a write of nil, leaves what the key held initially. One such update can be
//! told apart from the initial state: let F be the first end of any operation other than a read of
//! nil. A read of nil that began before F can be assigned to the initial state, which is then
//! wanted before any other chain settled. One that began later cannot, because another chain
//! settled before it. Assigning the first kind to the initial state takes nothing from the delete,
//! so this choice loses no order. Keys with more than one such update, or with one and a cas from
//! nil, need the search.
//!
//! The sweep processes operations by their ends, so it finds the earliest prefix of the history
//! that is not linearizable. The [`Violation`] has the fewest operations that show it.
//!
//! Cost: one look-up for each value, one sort of the ends, one pass; about forty bytes an
//! operation.
//!
//! Source: Gibbons and Korach, "Testing Shared Memories", 1997, §4 (zones, unique writes); Golab,
//! Li and Shah, "Analyzing Consistency Properties for Fun and Profit", PODC 2011, §3. The treatment
//! of chains, unanswered updates and deletes is our own.

mod acts;
mod lag;
mod linearization;
pub(crate) mod numbering;
mod sweep;
mod unfit;
mod violation;
mod witness;

pub(crate) use lag::{Lag, Lags, lags};
pub use linearization::Linearizable;
pub use unfit::Unfit;
pub use violation::Violation;

use crate::ledger::Ledger;
use crate::model::FailedCas;
use acts::Acts;
use sweep::Sweep;
use witness::Scene;

/// The verdict of the zones on a key.
#[derive(Debug)]
pub enum Zoned<'l> {
    /// The key has a valid order.
    Linearizable(Linearizable<'l>),
    /// The key has no valid order.
    Broken(Violation),
}

/// Checks `entries` of `ledger`, which are the operations of one key, ascending, as those of one
/// register.
pub fn judge<'l>(
    ledger: &'l Ledger,
    entries: &'l [u32],
    failed_cas: FailedCas,
) -> Result<Zoned<'l>, Unfit> {
    let mut sweep = Sweep::new(Acts::of(ledger, entries, failed_cas)?);
    Ok(match sweep.run() {
        None => Zoned::Linearizable(Linearizable { entries, sweep }),
        Some(stop) => {
            let scene = Scene { ledger, entries, sweep: &sweep, stop };
            Zoned::Broken(Violation::of(&scene))
        }
    })
}
