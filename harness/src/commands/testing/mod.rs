//! The commands that run tests and check histories.

pub(crate) mod check;
pub(crate) mod crash_points;
pub(crate) mod explore;
pub(crate) mod merge;
pub(crate) mod run;
