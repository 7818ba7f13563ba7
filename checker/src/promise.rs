//! The promises that a user can select by name, independent of what the history contains.
//!
//! A user who recorded the history of another system knows what that system promises;
//! [`for_history`](crate::for_history) can only guess.

use std::fmt::{Display, Formatter};
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use crate::compat::in_promise::*;
use crate::event::Function;
use crate::history::History;
use crate::level::Level;

/// The default time within which a system must answer again after the last fault has healed.
pub(crate) const PROGRESS_WITHIN: Duration = Duration::from_secs(5);

/// A promise that a history can be checked against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "&str", try_from = "String")]
pub enum Promise {
    /// Every operation takes effect at one moment between its invocation and its completion.
    #[default]
    Linearizability,
    /// Each key has one order of its operations that agrees with the order of every process.
    Sequential,
    /// A process that sees a write also sees every write that causally precedes it.
    Causal,
    /// The session guarantees: read your writes, monotonic reads, monotonic writes, writes follow
    /// reads.
    Sessions,
    /// Elements that were added to a set stay in it: Jepsen's `set-full`.
    Set,
    /// The final reads return every acknowledged update of a counter or a set.
    Eventual,
    /// Every acknowledged write is still on the replicas at the end, unless a later write replaced
    /// it.
    LostWrites,
    /// Deleted values do not come back.
    Resurrection,
    /// All replicas hold the same data at the end.
    Convergence,
    /// How far reads were behind: a measurement, not a verdict.
    Staleness,
    /// How many operations were answered under each fault: a measurement, not a verdict.
    Service,
    /// Operations are answered again after the last fault has healed.
    Liveness,
    /// Transfers leave the total of all accounts as it is, and overdraw none.
    Bank,
    /// Transfers leave the total of all accounts as it is.
    ConstantSum,
    /// Transactions keep this isolation level.
    Isolation(Level),
    /// A read returns what was acknowledged before it began, or something newer.
    StaleReads,
    /// Values that are returned together are concurrent.
    FalseSiblings,
    /// During a partition, the side with a majority of a key's replicas answers, and no other.
    MajorityAvailability,
    /// During a partition, every side answers.
    TotalAvailability,
    /// Clients are never without an answer for longer than two seconds.
    Uninterrupted,
    /// Each record of a log has one offset, and polls return the records in order and without gaps.
    Log,
    /// Each read of a counter includes all earlier adds, and otherwise only whole adds that may have happened.
    Counter,
    /// A queue delivers every acknowledged value, and only values that were enqueued.
    AtLeastOnce,
    /// A queue delivers no value twice.
    AtMostOnce,
    /// A queue first delivers its values in the order of their enqueues.
    Fifo,
    /// No two owners hold unexpired leases on a lock at once.
    Leases,
    /// The fencing tokens of a lock are unique and increase.
    Fencing,
    /// No two clients rely on a lock at once, even if a lease has expired.
    MutualExclusion,
    /// Watches deliver each change once and in order, and revisions never go back.
    Watch,
}

impl Promise {
    /// Every promise but the isolation levels.
    const PLAIN: [Promise; 28] = [
        Promise::Linearizability,
        Promise::Sequential,
        Promise::Causal,
        Promise::Sessions,
        Promise::Set,
        Promise::Eventual,
        Promise::LostWrites,
        Promise::Resurrection,
        Promise::Convergence,
        Promise::Staleness,
        Promise::Service,
        Promise::Liveness,
        Promise::Bank,
        Promise::ConstantSum,
        Promise::StaleReads,
        Promise::FalseSiblings,
        Promise::MajorityAvailability,
        Promise::TotalAvailability,
        Promise::Uninterrupted,
        Promise::Log,
        Promise::Counter,
        Promise::AtLeastOnce,
        Promise::AtMostOnce,
        Promise::Fifo,
        Promise::Leases,
        Promise::Fencing,
        Promise::MutualExclusion,
        Promise::Watch,
    ];

    /// Returns every promise.
    pub fn all() -> impl Iterator<Item = Promise> {
        Promise::PLAIN.into_iter().chain(Level::all().map(Promise::Isolation))
    }

    /// Returns the promise's name, which is that of its checker.
    pub fn name(self) -> &'static str {
        match self {
            Promise::Linearizability => "linearizability",
            Promise::Sequential => "sequential",
            Promise::Causal => "causal",
            Promise::Sessions => "sessions",
            Promise::Set => "set",
            Promise::Eventual => "eventual",
            Promise::LostWrites => "lost-writes",
            Promise::Resurrection => "resurrection",
            Promise::Convergence => "convergence",
            Promise::Staleness => "staleness",
            Promise::Service => "service",
            Promise::Liveness => "liveness",
            Promise::Bank => "bank",
            Promise::ConstantSum => "constant-sum",
            Promise::StaleReads => "stale-reads",
            Promise::FalseSiblings => "false-siblings",
            Promise::MajorityAvailability => "majority-availability",
            Promise::TotalAvailability => "total-availability",
            Promise::Uninterrupted => "uninterrupted",
            Promise::Log => "log",
            Promise::Counter => "counter",
            Promise::AtLeastOnce => "at-least-once",
            Promise::AtMostOnce => "at-most-once",
            Promise::Fifo => "fifo",
            Promise::Leases => "leases",
            Promise::Fencing => "fencing",
            Promise::MutualExclusion => "mutual-exclusion",
            Promise::Watch => "watch",
            Promise::Isolation(level) => level.name(),
        }
    }

    /// Returns another name that is accepted, if there is one.
    pub fn alias(self) -> Option<&'static str> {
        match self {
            Promise::Linearizability => Some("linearizable"),
            Promise::LostWrites => Some("durable"),
            Promise::Resurrection => Some("deleted"),
            Promise::Convergence => Some("convergent"),
            Promise::Liveness => Some("live"),
            // `causal` is a promise of its own, which also covers plain registers.
            Promise::Isolation(level) if level != Level::CAUSAL => level.alias(),
            _ => None,
        }
    }

    /// Returns what the promise means for `history`: of transactions, `causal` is an isolation level.
    #[must_use]
    pub fn applied_to(self, history: &History) -> Promise {
        let is_level =
            self == Promise::Causal && history.ledger().functions().contains(&Function::Txn);
        if is_level { Promise::Isolation(Level::CAUSAL) } else { self }
    }

    /// Whether the property is about answers within a time, and not about their content.
    pub fn is_deadline(self) -> bool {
        matches!(
            self,
            Promise::MajorityAvailability
                | Promise::TotalAvailability
                | Promise::Liveness
                | Promise::Uninterrupted
        )
    }

    /// Whether certificates exist for the promise.
    pub fn is_certified(self) -> bool {
        !matches!(
            self,
            Promise::Eventual
                | Promise::LostWrites
                | Promise::Resurrection
                | Promise::Convergence
                | Promise::Staleness
                | Promise::Service
                | Promise::StaleReads
                | Promise::FalseSiblings
                | Promise::Log
                | Promise::Watch
                | Promise::Counter
                | Promise::AtLeastOnce
                | Promise::AtMostOnce
                | Promise::Fifo
                | Promise::Leases
                | Promise::Fencing
                | Promise::MutualExclusion
                | Promise::MajorityAvailability
                | Promise::TotalAvailability
                | Promise::Uninterrupted
        )
    }
}

/// No promise has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown property {0:?}")]
pub struct NoSuchPromise(String);

impl Display for Promise {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl From<Promise> for &'static str {
    fn from(promise: Promise) -> &'static str {
        promise.name()
    }
}

impl TryFrom<String> for Promise {
    type Error = NoSuchPromise;

    fn try_from(name: String) -> Result<Promise, NoSuchPromise> {
        name.parse()
    }
}

impl FromStr for Promise {
    type Err = NoSuchPromise;

    fn from_str(name: &str) -> Result<Promise, NoSuchPromise> {
        let found =
            Promise::all().find(|promise| promise.name() == name || promise.alias() == Some(name));
        let found = found.or_else(|| name.parse().ok().map(Promise::Isolation));
        found.ok_or_else(|| NoSuchPromise(name.to_owned()))
    }
}
