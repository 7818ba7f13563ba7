//! The longest time in which clients had requests open and got no answer.
//!
//! ```text
//! asked      ├────x  ├─────x   ├──────ok
//! ok   ok│                            │ok
//!        idle ├──── outage ───────────┤
//! ```
//!
//! An outage begins with the last answer if a request was open then, otherwise with the next
//! invocation. It ends with the next answer, or with the last event of a client. An operation
//! without a recorded end stays open.

use crate::algorithms::durability::Act;

/// A time without an answer, in nanoseconds since the run began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outage {
    pub(crate) from: u64,
    pub(crate) to: u64,
}

/// The meaning of a client event for an outage.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Asked,
    Answered,
    Unanswered,
}

impl Outage {
    /// Returns the longest outage among the requests in `asked`, or the first of equals. `None` if
    /// there are no requests.
    pub(crate) fn longest(asked: &[Act<'_>]) -> Option<Outage> {
        let mut open = 0_usize;
        let mut from = None;
        let mut longest: Option<Outage> = None;
        for (_, step, time) in lines(asked) {
            match step {
                Step::Asked => open += 1,
                Step::Answered | Step::Unanswered => open -= 1,
            }
            let outage = Outage { from: *from.get_or_insert(time), to: time };
            if longest.is_none_or(|longest| longest.length() < outage.length()) {
                longest = Some(outage);
            }
            if step == Step::Answered {
                from = (open > 0).then_some(time);
            }
        }
        longest
    }

    /// Returns the length in nanoseconds.
    pub(crate) fn length(&self) -> u64 {
        self.to - self.from
    }
}

/// Returns the line, the meaning and the time of each event.
fn lines(asked: &[Act<'_>]) -> Vec<(u32, Step, u64)> {
    let mut lines = Vec::with_capacity(2 * asked.len());
    for act in asked {
        lines.push((act.entry.invoked, Step::Asked, act.entry.began_at));
        let step = if act.is_ok() { Step::Answered } else { Step::Unanswered };
        lines.extend(act.entry.completed_at().map(|at| (act.entry.completed, step, at)));
    }
    lines.sort_unstable();
    lines
}
