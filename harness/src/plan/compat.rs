//! What the public API of earlier releases makes the planner import from later layers and from the store.
//!
//! Public fields of suites and plans have the enums of all faults, and the store's types. The planner uses the enums
//! only through the traits in `plan::fault`.

use results::marks::Marks;
pub(crate) use store::{Bug, Keyspace, Level, Policy as ConflictPolicy, Sync};

use super::targets::Capability;
pub(super) use crate::faults::registry::data as fault_types;

/// Any target may declare that it runs `schism node`, by a capability.
pub(super) fn is_sandboxed(capabilities: &[Capability]) -> bool {
    !capabilities.contains(&Capability::Instrumented)
}

pub(super) fn recorded_marks(capabilities: &[Capability], text: &str) -> Marks {
    if is_sandboxed(capabilities) {
        Marks::new()
    } else {
        crate::targets::bundled::parse_marks(text)
    }
}
