//! Which of two updates of a register must win, although they did not overlap.
//!
//! Real time orders all such pairs. Every other rule orders only some of them, so it can only withdraw a
//! violation that real time has found. No rule needs a transitive closure: a value is lost as soon as one
//! acknowledged update must win over it.

use std::ops::Range;

use super::key::Act;
use crate::fault::FaultWindow;
use crate::history::History;
use crate::operation::Operation;
pub use crate::verdict::conflicts::Conflicts;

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

/// The rule for the updates of one history.
#[derive(Default)]
pub(crate) struct Precedence {
    pub(super) conflicts: Conflicts,
    /// When timestamps may have been wrong, in nanoseconds since the run began. Sorted by start, and
    /// each lasts at least as long as those before it.
    skewed: Vec<Range<u64>>,
}

impl Precedence {
    pub(crate) fn of(history: &History, conflicts: Conflicts) -> Precedence {
        let faults = if conflicts == Conflicts::WallClock { history.faults() } else { Vec::new() };
        let mut skewed: Vec<_> = faults
            .iter()
            .filter(|it| it.kind == "clock")
            .map(|it| skewed_period(it, &faults))
            .collect();
        skewed.sort_unstable_by_key(|it| it.start);
        for at in 1..skewed.len() {
            skewed[at].end = skewed[at].end.max(skewed[at - 1].end);
        }
        Precedence { conflicts, skewed }
    }

    pub(crate) fn is_real_time(&self) -> bool {
        self.conflicts == Conflicts::RealTime
    }

    /// Whether the timestamp of `update` may be wrong, under a rule that depends on it.
    pub(super) fn is_skewed(&self, update: &Act<'_>) -> bool {
        self.is_skewed_during(update.entry.began_at, update.entry.ended_at)
    }

    fn is_skewed_during(&self, began: u64, ended: u64) -> bool {
        let started = self.skewed.partition_point(|it| it.start <= ended);
        self.skewed[..started].last().is_some_and(|it| began < it.end)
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
