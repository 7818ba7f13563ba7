//! The commands that measure performance and coverage.

pub(crate) mod bench;
pub(crate) mod compare;
pub(crate) mod marks;
pub(crate) mod sweep;
