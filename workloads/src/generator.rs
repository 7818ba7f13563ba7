//! Generates the operations of a workload: seeded, and without I/O.

use checker::{Event, Function, Value};

use crate::request_error::is_read;
use crate::transactions;

/// An operation that a client is about to invoke.
#[derive(Clone, Debug, PartialEq)]
pub struct Invocation {
    /// The function to invoke.
    pub f: Function,
    /// The key as `keyspace:name`.
    pub key: String,
    /// The argument.
    pub value: Value,
}

impl Invocation {
    /// Returns the expected and the new value, if this is a compare-and-set.
    pub fn cas(&self) -> Option<[i64; 2]> {
        self.value.elements().filter(|_| self.f == Function::Cas)?.try_into().ok()
    }

    /// Returns the result of a compare-and-set that was answered: its argument, or `false` for a mismatch.
    pub fn cas_result(&self, has_swapped: bool) -> Value {
        if has_swapped { self.value.clone() } else { Value::Bool(false) }
    }

    /// Whether the operation never has an effect: a read, or a transaction of reads.
    pub fn is_read_only(&self) -> bool {
        is_read(&self.f) || self.f == Function::Txn && transactions::is_read_only(&self.value)
    }
}

/// Generates the operations of one workload, for all of its workers.
///
/// Deterministic: the same seed, with the same calls in the same order, gives the same operations.
pub trait Generator: Send {
    /// Announces the node that gets the next operation.
    fn set_next_node(&mut self, _node: &str) {}
    /// Returns the next operation for `worker` (a number from zero, stable for the whole run), or
    /// `None` when `worker` has nothing left to do.
    fn next(&mut self, worker: u32) -> Option<Invocation>;
    /// Returns the next operation for a worker whose client is [read-only](crate::Client::is_read_only).
    fn next_read(&mut self, worker: u32) -> Option<Invocation> {
        self.next(worker)
    }
    /// Receives every event of this generator's own workload, in the order recorded.
    fn observe(&mut self, _event: &Event) {}
}
