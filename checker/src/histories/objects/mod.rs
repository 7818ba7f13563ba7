//! Classifies and describes the operations on logs, watches and locks.

mod lock;
mod log;
mod object_type;
mod watch;

pub use self::object_type::Effect;
use self::object_type::ObjectType;
use crate::operation::Operation;

const TYPES: &[ObjectType] = &[log::TYPE, watch::TYPE, lock::TYPE];

/// Returns the effect of the operation `name`, if an object type declares it.
pub fn object_effect(name: &str) -> Option<Effect> {
    let mut effects = TYPES.iter().flat_map(|object| object.effects);
    effects.find_map(|(declared, effect)| (*declared == name).then_some(*effect))
}

/// Formats an operation of an object type, with its result if it was acknowledged: `send 7 → 3`.
pub fn object_operation(operation: &Operation) -> Option<String> {
    TYPES.iter().find_map(|object| (object.describe)(operation))
}
