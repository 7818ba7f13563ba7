//! Limits the cost of a search, in units that are the same on every machine.
//!
//! The search is exponential in the number of concurrent operations in the worst case, so it needs
//! a limit, and the result says when it was reached. The limits count configurations and bytes, so
//! the same history stops at the same configuration everywhere. The caller limits wall time by
//! setting a flag. That depends on the machine, but can only remove information: a key that is
//! undecided by then is `Unknown`, and a witness that is not yet minimal stays larger.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::gaps::reason::Reason;
use crate::search::Effort;

/// The limits for the search of one key.
#[derive(Clone, Debug)]
pub struct Budget {
    /// The most configurations that may be visited.
    pub configurations: usize,
    /// The most bytes that may be held by configurations, including [`crate::model::Model::weight`]
    /// of their states.
    pub bytes: usize,
    /// The caller sets this flag to stop every search soon, when the time budget is spent.
    pub stop: Option<Arc<AtomicBool>>,
}

impl Default for Budget {
    /// Ten million configurations and 256 MiB for each key.
    fn default() -> Budget {
        Budget { configurations: 10_000_000, bytes: 256 << 20, stop: None }
    }
}

impl Budget {
    /// Returns why a search that gave up within this budget is unknown.
    pub(crate) fn reason(&self) -> Reason {
        if self.is_stopped() { Reason::TimeBudget } else { Reason::SearchLimit }
    }

    /// Whether the caller has stopped the search.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.load(Ordering::Relaxed))
    }
}

/// The limit that ended a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spent {
    /// The limit of configurations.
    Configurations(usize),
    /// The limit of bytes.
    Bytes(usize),
    /// The caller stopped the search.
    Stopped,
}

impl Spent {
    /// Returns why a result that this limit has left open is unknown.
    pub(crate) fn reason(self) -> Reason {
        if self == Spent::Stopped { Reason::TimeBudget } else { Reason::SearchLimit }
    }
}

impl std::fmt::Display for Spent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Spent::Configurations(limit) => write!(f, "after {limit} configurations"),
            Spent::Bytes(limit) => write!(f, "after {limit} bytes of configurations"),
            Spent::Stopped => f.write_str("at its time limit"),
        }
    }
}

/// The part of a budget used so far.
#[derive(Default)]
pub(crate) struct Meter {
    effort: Effort,
    bytes: usize,
}

impl Meter {
    /// Charges one configuration of `bytes` to `budget`.
    pub(crate) fn take(&mut self, budget: &Budget, bytes: usize) -> Result<(), Spent> {
        self.effort.configurations += 1;
        if self.effort.configurations > budget.configurations {
            return Err(Spent::Configurations(budget.configurations));
        }
        self.hold(budget, bytes)
    }

    /// Charges `bytes` to `budget` until [`Meter::give_back`] releases them.
    pub(crate) fn hold(&mut self, budget: &Budget, bytes: usize) -> Result<(), Spent> {
        self.bytes += bytes;
        self.effort.bytes = self.effort.bytes.max(self.bytes);
        if self.bytes > budget.bytes {
            return Err(Spent::Bytes(budget.bytes));
        }
        if budget.is_stopped() { Err(Spent::Stopped) } else { Ok(()) }
    }

    /// Releases `bytes`.
    pub(crate) fn give_back(&mut self, bytes: usize) {
        self.bytes -= bytes;
    }

    /// Records that the search switched to depth-first.
    pub(crate) fn go_deep(&mut self) {
        self.effort.went_deep = true;
    }

    /// Returns what was used.
    pub(crate) fn effort(&self) -> Effort {
        self.effort
    }

    /// Returns how many bytes are currently charged.
    pub(crate) fn held(&self) -> usize {
        self.bytes
    }
}
