//! Generates operations for keys that are read, overwritten and deleted.
//!
//! Values written to a key are unique and ascend from one, so that a read identifies the write it
//! saw. Only nil has several writers, because every delete writes it.

use checker::{Event, Function, Gap, History, Keyspace, OperationRef, Reason, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::generator::{Generator, Invocation};
use crate::keys::ActiveKeys;

/// The beginning of the error with which a client declines an operation that it does not support.
const NOT_SUPPORTED: &str = "error 10:";
/// Fewer failures without a success may be chance.
const FAILURES_MIN: usize = 5;

pub(crate) struct Overwriting {
    pub(crate) rng: ChaCha8Rng,
    pub(crate) keys: ActiveKeys,
    /// Updates with unknown outcome on a key before it is retired; no limit if `None`.
    pub(crate) infos_per_key: Option<u64>,
    pub(crate) read_ratio: f64,
    pub(crate) delete_ratio: f64,
    /// False once the client has declined a delete.
    pub(crate) can_delete: bool,
}

impl Generator for Overwriting {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        // Without deletes no random number is drawn for them, so that existing seeds keep their
        // operations.
        let (f, value) = if key.ends_life {
            (Function::Delete, Value::Nil)
        } else if self.rng.random_bool(self.read_ratio) {
            (Function::Read, Value::Nil)
        } else if self.delete_ratio > 0.0 && self.rng.random_bool(self.delete_ratio) {
            (Function::Delete, Value::Nil)
        } else {
            (Function::Write, Value::Int(key.next_value()))
        };
        let (f, value) = match f {
            Function::Delete if !self.can_delete => (Function::Write, Value::Int(key.next_value())),
            _ => (f, value),
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }

    fn observe(&mut self, event: &Event) {
        self.can_delete &= event.f != Function::Delete || !is_declined(event.error.as_deref());
        if let Some(limit) = self.infos_per_key {
            self.keys.count_info(event, limit);
        }
    }
}

fn is_declined(error: Option<&str>) -> bool {
    error.is_some_and(|it| it.starts_with(NOT_SUPPORTED))
}

/// Returns a gap for deletes, if `keyspace` got some and none succeeded.
pub(crate) fn unchecked_deletes(keyspace: &str, history: &History) -> Option<Gap> {
    let keys = Keyspace::from(keyspace);
    let deletes = history
        .operation_refs()
        .filter(|it| *it.f() == Function::Delete && it.key().is_some_and(|key| keys.covers(key)));
    let last = deletes.clone().next_back().filter(|_| !deletes.clone().any(OperationRef::is_ok))?;
    let error = last.error();
    // One or two may just have met a fault.
    if !is_declined(error) && deletes.count() < FAILURES_MIN {
        return Some(Gap::scope(format!("{keyspace}: deletes, because too few were sent")));
    }
    let detail = format!("no delete of {keyspace} succeeded ({})", error.unwrap_or("no reply"));
    Some(Reason::OperationUnused.because(detail).into())
}
