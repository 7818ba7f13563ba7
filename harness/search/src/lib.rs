//! Searches for a failure or its cause: `explore` tries random suites, `shrink` minimizes a failing run, `bisect` finds
//! the first version that fails, and `crash_points` checks recovery from crashes at many points of a run.
//!
//! Each generates plans (fully determined test runs), and runs them with the executor of the crate `batch`.

pub mod bisect;
pub mod crash_points;
pub mod explore;
pub mod migration;
pub mod shrink;

// Linking `harness` registers the targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
