//! A partition that splits all nodes into sides, and the operations that were decided during it.
//!
//! ```text
//!  asked  begin      settled                      recalled  end
//!    │      │░░░░░░░░░░░│══════════════════════════════│       │
//!                         ├─ counts ─┤  ├── counts ──┤
//!             ├─ under way: does not ─┤            ├─ does not ─┤
//! ```
//!
//! From `begin` until `recalled` every packet between the sides was dropped, so one side alone
//! decided each operation that was invoked and completed in between. The first half second does not
//! count, because a store may take a moment to detect the partition. Operations that another fault
//! may have affected do not count either.

use std::collections::BTreeSet;

use crate::fault::FaultWindow;
use crate::history::History;
use crate::operation::Operation;

/// How long a partition holds before its operations count, and how long after the end of another
/// fault, in nanoseconds. This is one request deadline of the nodes under test, as suites usually
/// set it.
const SETTLE: u64 = 500_000_000;

/// A partition that splits all nodes into sides.
#[derive(Clone, Debug)]
pub(crate) struct Cut {
    /// The number of the fault.
    pub(crate) fault: u64,
    /// Groups of nodes that reach each other; together they are all nodes of the history.
    pub(crate) sides: Vec<Vec<String>>,
    /// Start and end of the time in which operations count, in nanoseconds since the run began.
    settled: u64,
    recalled: u64,
    /// Times at which another fault may have affected operations: start and end, in nanoseconds.
    disturbed: Vec<(u64, u64)>,
}

impl Cut {
    /// Returns every partition of `history` that puts each node on a side, ordered by fault number.
    pub(crate) fn all(history: &History) -> Vec<Cut> {
        let faults = history.faults();
        let nodes: BTreeSet<&str> =
            history.operations().iter().filter_map(|operation| operation.node.as_deref()).collect();
        faults.iter().filter_map(|fault| Cut::of(fault, &faults, &nodes)).collect()
    }

    fn of(fault: &FaultWindow, faults: &[FaultWindow], nodes: &BTreeSet<&str>) -> Option<Cut> {
        let placed: BTreeSet<&str> = fault.sides.iter().flatten().map(String::as_str).collect();
        if fault.sides.len() < 2 || !nodes.is_subset(&placed) {
            return None;
        }
        // A scenario affects nodes only through the faults that it starts.
        let others = faults.iter().filter(|it| it.fault != fault.fault && it.kind != "scenario");
        Some(Cut {
            fault: fault.fault,
            sides: fault.sides.clone(),
            settled: fault.begin?.saturating_add(SETTLE),
            recalled: fault.recalled?,
            disturbed: others.filter_map(disturbance).collect(),
        })
    }

    /// Whether the partition began at `moment` or later, in nanoseconds since the run began.
    pub(crate) fn began_after(&self, moment: u64) -> bool {
        self.settled.saturating_sub(SETTLE) >= moment
    }

    /// Returns the index of the side that decided `operation`, or `None` if the operation began or
    /// ended outside the counted time or another fault may have affected it.
    pub(crate) fn side_of(&self, operation: &Operation) -> Option<usize> {
        let (began, ended) = (operation.began, operation.ended?);
        let within = self.settled <= began && ended <= self.recalled;
        let disturbed = self.disturbed.iter().any(|(from, to)| *from <= ended && began <= *to);
        if !within || disturbed {
            return None;
        }
        let node = operation.node.as_deref()?;
        self.sides.iter().position(|side| side.iter().any(|member| member == node))
    }
}

/// Returns from when until when a fault may have affected operations; `None` if it never took
/// effect.
fn disturbance(fault: &FaultWindow) -> Option<(u64, u64)> {
    let begin = fault.begin?;
    let end = fault.end.unwrap_or(u64::MAX);
    Some((fault.asked.unwrap_or(begin).min(begin), end.saturating_add(SETTLE)))
}
