//! Checks the session guarantees: whether some order of the versions of each key satisfies them for
//! every session.
//!
//! Replies contain no versions. So the guarantees hold exactly if there is an order of the writes
//! of each key, and for each read a database as `causality` defines it, such that every read
//! returned the newest write of its key in its database, and writes are in the order in which their
//! session wrote them (monotonic writes) or read them (writes follow reads). If there are none, no
//! order of versions in the store can explain the replies. `arrows` computes which write must come
//! before which; an order exists exactly if no two writes are on a common cycle. The initial state
//! comes before every write, so a guarantee that would place a write before it is broken at once.
//!
//! Across keys, the guarantees combine in the databases:
//!
//! ```text
//! session 1   x ← 1 ── y ← 2                       a server with y ← 2 has x ← 1    (monotonic writes)
//! session 2             └──▶ y → 2 ── x → nothing  after reading 2, servers have it (monotonic reads)
//! ```
//!
//! *Assumptions* about the order of versions: a compare-and-set comes after the value it found; no
//! write follows itself; and, only if requested, a write that was acknowledged before another of
//! its key began comes before it. This is right for stores that order versions by a clock or a
//! quorum, but not if their clocks are skewed: a lost update is then reported as a broken
//! guarantee, which is how its session sees it. Writes of different keys commute: each key has its
//! own order.
//!
//! *Limits*: some violations of one guarantee are visible only if another one holds. A server that
//! holds y ← 2 without x ← 1 is noticed only by a session that must see both. So without monotonic
//! reads or read your writes, nothing is reported across keys, except what writes that follow reads
//! imply about each other. Conflicting orders of two keys are not found if each key alone has an
//! order (that is causal convergence), and reads with an unknown source are ignored.
//!
//! *Cost*: if the causal order is sequential, all guarantees hold, and one pass shows this.
//! Otherwise the guarantees are checked together, and after a contradiction also one by one.
//!
//! Source: Terry et al., 1994; Brzeziński, Sobaniec and Wawrzyniak, 2004.

use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::sessions::arrows::{Arrows, Within};
use crate::algorithms::orders::sessions::blame::Blame;
use crate::algorithms::orders::sessions::promises::SessionGuarantee;
use crate::algorithms::orders::sorting::{causal_order, is_sequential};
use crate::finding::Anomaly;
use crate::search::{Budget, Spent};

/// Returns the broken guarantees, the first violation for each key. Each guarantee is reported
/// alone if it is broken by itself, otherwise the set that cannot hold together.
pub(crate) fn broken(
    registers: &Registers<'_>,
    promises: &[SessionGuarantee],
    is_real_time: bool,
    budget: &Budget,
) -> Result<Vec<Anomaly>, Spent> {
    let order = causal_order(registers);
    if let Ok(order) = &order
        && is_sequential(registers, order)
        && (!is_real_time || agrees_with_time(registers, order))
    {
        return Ok(Vec::new());
    }
    let within = Within { order: order.as_deref(), is_real_time, budget };
    let together = Arrows::of(registers, promises, &within)?;
    let cycles = together.cycles();
    if !together.has_fault() && cycles.is_empty() {
        return Ok(Vec::new());
    }
    let mut blame = Blame::of(registers);
    // Contradictions that need no guarantee are reported first, so that no guarantee is blamed for
    // them.
    for alone in std::iter::once(&[][..]).chain(promises.chunks(1)) {
        let arrows = Arrows::of(registers, alone, &within)?;
        blame.tell(&arrows, &arrows.cycles());
    }
    blame.tell(&together, &cycles);
    Ok(blame.into_anomalies())
}

/// Whether `order` respects real time between the writes of each key.
fn agrees_with_time(registers: &Registers<'_>, order: &[u32]) -> bool {
    let mut first_over = vec![u32::MAX; registers.keys.len()];
    order.iter().rev().filter(|step| registers.step(**step).writes).all(|write| {
        let entry = registers.entry(*write);
        let over = &mut first_over[registers.step(*write).key as usize];
        let is_in_time = entry.invoked < *over;
        if entry.is_ok() {
            *over = entry.completed.min(*over);
        }
        is_in_time
    })
}
