//! Checkers of durability and convergence: which updates remain, and on which replicas.

pub(super) mod convergence;
pub(super) mod eventual;
pub(super) mod false_siblings;
pub(super) mod lost_writes;
mod obligations;
pub(super) mod resurrection;
pub(super) mod set_full;
