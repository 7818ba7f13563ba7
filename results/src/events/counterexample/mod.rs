//! The events around a counterexample: as lines, in lanes, and on the ring.

pub(crate) mod excerpt;
pub(crate) mod lanes;
pub(crate) mod quorums;
