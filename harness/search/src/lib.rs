//! The commands that search for a failure or its cause: exploration, shrinking, bisection and crash points.
//!
//! Each generates plans (fully determined test runs), and runs them with the executor of the crate `batch`.

pub mod bisect;
pub mod crash_points;
pub mod explore;
pub mod migration;
pub mod shrink;

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
