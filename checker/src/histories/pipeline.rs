//! How a history records a pipeline: several commands, sent at once on keys that no other operation writes.
//!
//! ```text
//! invoke pipeline "SET a 1; MGET a b; DEL a b; GET a"
//! ok     pipeline "OK; 1 nil; 1; nil"
//! ```
//!
//! The replies end before the first error, because that command may take effect at any later time.
//! An `observe` with the same key is a pipeline of `GET`s from another client.

use crate::event::{Function, Value};
use crate::operation::Operation;

/// Stands between two commands, and between two replies.
pub(crate) const SEPARATOR: &str = "; ";

/// The one key of a pipeline that a `read-replica` returns.
pub(crate) const READ_KEY: &str = "a";

/// Returns the `f` of a pipeline.
pub(crate) fn function() -> Function {
    Function::named("pipeline")
}

/// Returns the `f` of an observation.
pub(crate) fn observe() -> Function {
    Function::named("observe")
}

/// Returns the commands of `operation`, or `None` if it is neither a pipeline nor an observation.
pub(crate) fn commands(operation: &Operation) -> Option<impl Iterator<Item = &str> + Clone> {
    let Value::Text(commands) = &operation.argument else { return None };
    (operation.f == function() || operation.f == observe()).then(|| commands.split(SEPARATOR))
}

/// Whether `operation` is a pipeline that deletes [`READ_KEY`].
pub(crate) fn deletes_read_key(operation: &Operation) -> bool {
    let deleted =
        commands(operation).into_iter().flatten().filter_map(|it| it.strip_prefix("DEL "));
    deleted.flat_map(|keys| keys.split(' ')).any(|key| key == READ_KEY)
}
