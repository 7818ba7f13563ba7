//! Classifies operations by what their success shows: that the database reads, or that it stores.

use std::fmt;

use checker::{Effect, object_effect};
use checker::{Function, Value};

use crate::transactions;

/// What a successful operation shows about the database. A valid run needs such evidence from before
/// and after its faults.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum OperationKind {
    /// It returns data, as a read, a poll or a dequeue does.
    Read,
    /// It stores something that a fault could lose.
    Update,
    /// Its effect is not known, so it only shows that operations of this name work.
    Named(String),
    /// A parallel or serial driver of a test template.
    Driver,
    /// A program of a test template that runs once: a singleton driver or a final check.
    SingleCommand,
    /// An `anytime_` program of a test template, which need not use the database.
    Monitor,
}

impl OperationKind {
    /// Classifies an operation by its name and argument. Replica reads bypass the cluster, and
    /// removals may have nothing to remove, so neither has a kind.
    pub fn of(f: &Function, argument: &Value) -> Option<OperationKind> {
        // Custom operations keep the suite's spelling, such as `get`.
        match Function::named(f.name()) {
            Function::ReadReplica | Function::Delete | Function::Remove | Function::Release => None,
            Function::Read | Function::Dequeue | Function::Drain => Some(Self::Read),
            Function::Txn if transactions::is_read_only(argument) => Some(Self::Read),
            Function::Other(name) => match object_effect(&name) {
                Some(Effect::Read) => Some(Self::Read),
                Some(Effect::Update) => Some(Self::Update),
                Some(_) => None,
                None => Some(Self::Named(name)),
            },
            _ => Some(Self::Update),
        }
    }

    /// Whether an operation that completed with `reply` is evidence. A compare-and-set that found
    /// another value has stored nothing, nor has an attempt to acquire a lock that was held.
    pub fn is_confirmed_by(&self, f: &Function, reply: &Value) -> bool {
        *self != Self::Update
            || *reply != Value::Bool(false)
            || !matches!(Function::named(f.name()), Function::Cas | Function::Acquire)
    }
}

impl fmt::Display for OperationKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read => f.write_str("read"),
            Self::Update => f.write_str("update"),
            Self::Named(name) => write!(f, "`{name}`"),
            Self::Driver => f.write_str("driver"),
            Self::SingleCommand | Self::Monitor => f.write_str("test command"),
        }
    }
}
