//! Time windows of a run that charts mark: its phases, and the times at which faults were in force.

use checker::{FaultWindow, History};

/// A phase of the run, such as `warm-up`, `faults` or `final reads`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Phase {
    /// Name of the phase.
    pub(crate) name: String,
    /// Begin of the phase, in nanoseconds since the run began.
    pub(crate) begin: u64,
    /// End of the phase: the begin of the next one, or the end of the run.
    pub(crate) end: u64,
}

/// Returns the time of the last event, in nanoseconds since the run began.
pub(crate) fn last_moment(history: &History) -> u64 {
    history.ended_at()
}

/// Returns the phases of a run, in order.
pub(crate) fn phases(history: &History) -> Vec<Phase> {
    let last = last_moment(history);
    let named = history.phases().into_iter();
    named.map(|(name, begin, end)| Phase { name, begin, end: end.unwrap_or(last) }).collect()
}

/// Returns the begin and end of a fault in a run that ended at `last`, or `None` if the fault never began.
pub(crate) fn in_force(fault: &FaultWindow, last: u64) -> Option<(u64, u64)> {
    let begin = fault.begin?;
    Some((begin, fault.end.unwrap_or(last).max(begin)))
}

/// Returns when a fault stopped acting. A pause or a network fault stops as soon as it is healed, but its `end` is
/// recorded only after its evidence has been collected.
pub(crate) fn true_end(fault: &FaultWindow) -> Option<u64> {
    let ends_at_once =
        ["pause", "partition", "client-partition", "port-partition", "impair", "hold"]
            .contains(&&*fault.kind);
    fault.recalled.filter(|_| ends_at_once).or(fault.end)
}

/// Returns those of `faults` that have taken effect, and were active at `time`.
pub(crate) fn active_at(time: u64, faults: &[FaultWindow]) -> impl Iterator<Item = &FaultWindow> {
    faults.iter().filter(move |fault| {
        fault.took_effect
            && fault.begin.is_some_and(|begin| begin <= time)
            && true_end(fault).is_none_or(|end| time < end)
    })
}
