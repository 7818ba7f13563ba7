//! Measures how well clients of a keyspace were served, from the history and its faults.
//!
//! ```text
//! stretch   the time in which the same faults were in force: its length and answered operations
//! outage    the longest time in which clients had requests open and got no answer
//! recovery  from the last heal until the first answer, and until every node has answered
//! ```
//!
//! Only requests to coordinators count. A rate depends on the load, which the history does not
//! contain: clients that wait for answers send less when answers are slow.

pub(crate) mod cut;
mod outage;
mod recovery;
pub(crate) mod refusal;
pub(crate) mod sides;
mod stretch;

use crate::algorithms::durability::{Act, Key};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::rounds::Rounds;
use crate::history::History;
use crate::keyspace::Keyspace;

pub(crate) use outage::Outage;
pub(crate) use recovery::Recovery;
pub(crate) use stretch::{Stretch, stretches};

/// Why nothing is measured if the events have no times.
pub(crate) const NO_TIMES: &str = "the events of the history have no times";

/// Returns all requests to coordinators for `keyspace` whose clients waited, sorted by invocation.
pub(crate) fn asked<'h>(history: &'h History, keyspace: &Keyspace) -> Vec<Act<'h>> {
    let keys = Key::all(history, keyspace);
    let mut asked: Vec<Act<'_>> =
        keys.iter().flat_map(Key::acts).filter(Act::is_coordinated).collect();
    asked.retain(|act| act.error() != Some(crate::operation::Operation::ABANDONED));
    asked.sort_unstable_by_key(|act| act.number);
    asked
}

/// Like [`asked`], without the final reads. Their rounds have pauses, in which nobody waits for an answer.
pub(crate) fn asked_by_load<'h>(history: &'h History, keyspace: &Keyspace) -> Vec<Act<'h>> {
    let rounds = Rounds::of(history);
    let mut asked = asked(history, keyspace);
    asked.retain(|act| {
        rounds.at(history.ledger().key(act.entry), act.entry.invoked as usize).is_none()
    });
    asked
}

/// Returns when the last fault had healed, in nanoseconds since the run began, or why there is no
/// such moment.
pub(crate) fn last_heal(history: &History) -> Result<u64, Undecided> {
    if !history.has_times() {
        return Err(Reason::NoRealTime.because(NO_TIMES));
    }
    let faults = history.faults();
    let begun = || faults.iter().filter(|fault| fault.begin.is_some());
    if let Some(open) = begun().find(|fault| fault.end.is_none()) {
        return Err(Reason::FaultIncomplete.because(format!(
            "fault {} ({}) never ended",
            open.name(),
            open.kind
        )));
    }
    begun()
        .filter_map(|fault| fault.end)
        .max()
        .ok_or_else(|| Reason::NotExercised.because("no fault was healed"))
}
