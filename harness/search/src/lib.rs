//! The commands that search for a failure or its cause: exploration, shrinking, bisection and crash points.
//!
//! Each draws plans, and has the executor of `batch` run them.

pub mod bisect;
pub mod crash_points;
pub mod explore;
pub mod migration;
pub mod shrink;

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
