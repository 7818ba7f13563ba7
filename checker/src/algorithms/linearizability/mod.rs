//! Linearizability and staleness of a single object: models, algorithms and explanations.

pub(crate) mod backjumping;
pub(crate) mod custom;
pub(crate) mod decision;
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
pub(crate) mod test_support;
pub(crate) mod window;
pub mod zones;
