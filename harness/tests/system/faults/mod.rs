//! Tests faults on real processes.

mod crash_states;
mod crashes;
pub(crate) mod custom;
pub(crate) mod disk;
mod effects;
mod external;
mod pairs;
mod rate;
mod reconfigure;
mod skew;
mod wipes;
pub(crate) mod yaml_targets;
