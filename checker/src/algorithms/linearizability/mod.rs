//! Linearizability and staleness of a single object: models, algorithms and explanations.

pub(crate) mod custom;
pub(crate) mod explanation;
pub(crate) mod fifo;
pub(crate) mod grow_only;
pub(crate) mod guided;
pub mod model;
pub(crate) mod naming;
pub(crate) mod origin;
pub mod pbs;
pub mod search;
pub(crate) mod set_pattern;
pub mod zones;
