//! Which of two updates of a register must win, although they did not overlap.
//!
//! Real time orders all such pairs. Every other rule orders only some of them, so it can only withdraw a
//! violation that real time has found. No rule needs a transitive closure: a value is lost as soon as one
//! acknowledged update must win over it.

use std::ops::Range;

use super::key::{Act, Role};
use crate::fault::FaultWindow;
use crate::histories::prose::LabelledOperations;
use crate::history::History;
use crate::ledger::Datum;
use crate::operation::Operation;
pub use crate::verdict::conflicts::Conflicts;

/// Timestamps in milliseconds are common, and equal ones are a tie.
const CLOCK_RESOLUTION_NANOS: u64 = 1_000_000;

impl Conflicts {
    /// The names in suites and on the command line.
    #[doc(hidden)]
    pub const NAMES: [&str; 4] = ["real-time", "wall-clock", "logical-clock", "session"];

    /// Returns how many of `updates` in `history` need not win over others, because a clock was skewed.
    #[doc(hidden)]
    pub fn count_skewed(self, history: &History, updates: &[&Operation]) -> usize {
        let precedence = Precedence::of(history, self);
        let is_skewed =
            |it: &&&Operation| precedence.is_skewed_during(it.began, it.ended.unwrap_or(u64::MAX));
        updates.iter().filter(is_skewed).count()
    }
}

/// An update that must win over an earlier one.
#[derive(Clone, Copy)]
pub(crate) struct Winner<'h> {
    pub(crate) update: Act<'h>,
    /// The earlier update, or the read of its value, that decides this.
    pub(crate) sight: Act<'h>,
    conflicts: Conflicts,
}

impl Winner<'_> {
    /// Returns a sentence, after a space, on why it must win. *Requires* that `cast` has its operations.
    pub(crate) fn explain(&self, cast: &LabelledOperations<'_>) -> String {
        let [update, sight] =
            [self.update, self.sight].map(|it| cast.label_at(it.entry.invoked as usize));
        let (rule, why) = match self.conflicts {
            Conflicts::RealTime => return String::new(),
            Conflicts::WallClock => ("wall-clock", "no clock was skewed".to_owned()),
            Conflicts::LogicalClock => ("logical-clock", format!("its node had served {sight}")),
            Conflicts::Session => ("session", format!("its client had completed {sight}")),
        };
        format!(" Under `conflicts: {rule}`, {update} must win because {why}.")
    }
}

/// The rule for the updates of one history.
#[derive(Default)]
pub(crate) struct Precedence {
    conflicts: Conflicts,
    /// When timestamps may have been wrong, in nanoseconds since the run began.
    skewed: Vec<Range<u64>>,
}

impl Precedence {
    pub(crate) fn of(history: &History, conflicts: Conflicts) -> Precedence {
        let faults = if conflicts == Conflicts::WallClock { history.faults() } else { Vec::new() };
        let skewed = faults
            .iter()
            .filter(|it| it.kind == "clock")
            .map(|it| skewed_period(it, &faults))
            .collect();
        Precedence { conflicts, skewed }
    }

    pub(crate) fn is_real_time(&self) -> bool {
        self.conflicts == Conflicts::RealTime
    }

    /// Returns the first to be acknowledged among those `updates` that must win over `earlier`. `acts` are
    /// all operations on their key.
    pub(crate) fn first_over<'h>(
        &self,
        acts: impl Iterator<Item = Act<'h>>,
        earlier: &Act<'h>,
        updates: impl Iterator<Item = Act<'h>>,
    ) -> Option<Winner<'h>> {
        let sights: Vec<_> = acts.filter(|it| shows(it, earlier)).collect();
        let win = |later: Act<'h>| {
            let mut sights =
                sights.iter().filter(|it| it.precedes(&later) && it.node() == later.node());
            let is_of_client = |it: &&Act<'_>| it.entry.process == later.entry.process;
            let sight = match self.conflicts {
                Conflicts::RealTime => earlier,
                Conflicts::WallClock => {
                    let gap = later.entry.began_at.saturating_sub(earlier.entry.ended_at);
                    let is_exact = !self.is_skewed(earlier) && !self.is_skewed(&later);
                    (is_exact && gap >= CLOCK_RESOLUTION_NANOS).then_some(earlier)?
                }
                // Without nodes, only the client is known to be the same.
                Conflicts::LogicalClock if !later.node().is_empty() => sights.next()?,
                Conflicts::LogicalClock | Conflicts::Session => sights.find(is_of_client)?,
            };
            Some(Winner { update: later, sight: *sight, conflicts: self.conflicts })
        };
        let later = updates.filter(|it| it.is_ok() && earlier.precedes(it));
        later.filter_map(win).min_by_key(|it| it.update.end())
    }

    fn is_skewed(&self, update: &Act<'_>) -> bool {
        self.is_skewed_during(update.entry.began_at, update.entry.ended_at)
    }

    fn is_skewed_during(&self, began: u64, ended: u64) -> bool {
        self.skewed.iter().any(|it| began < it.end && it.start <= ended)
    }
}

/// A server may read its wall clock only when it starts, and so keep a skew until its next start. A clock that
/// never goes back stays ahead until the true time has caught up with it.
fn skewed_period(skew: &FaultWindow, faults: &[FaultWindow]) -> Range<u64> {
    let start = skew.asked.or(skew.begin).unwrap_or_default();
    let mut end = skew.end.unwrap_or(u64::MAX);
    let restarts = faults.iter().filter(|it| {
        it.evidence.contains_key(FaultWindow::ANSWERED_MS)
            && it.nodes.iter().any(|node| skew.nodes.contains(node))
    });
    let restarts: Vec<_> = restarts.filter_map(|it| Some(it.recalled?..it.end?)).collect();
    if restarts.iter().any(|it| it.start < end && start < it.end) {
        let later = restarts.iter().filter(|it| it.start >= end);
        end = later.map(|it| it.end).min().unwrap_or(u64::MAX);
    }
    let ahead_ms = skew.evidence.get(FaultWindow::AHEAD_MS).and_then(serde_json::Value::as_u64);
    start..end.saturating_add(ahead_ms.unwrap_or_default().saturating_mul(1_000_000))
}

/// Whether `act` is `update`, or a client's read of its value. Nil does not identify a delete.
fn shows(act: &Act<'_>, update: &Act<'_>) -> bool {
    let value = update.written().filter(|it| *it != Datum::Nil);
    act.number == update.number
        || act.role == Role::Read && value.is_some_and(|it| act.shown().contains(&it))
}
