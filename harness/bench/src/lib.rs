//! Benchmarks: their files, the load generator that runs them, and the comparison of two builds.
//!
//! A benchmark shares only the cluster with a run, because a history would cost more than a fast server needs for an
//! operation. Its faults are a run without workloads beside the generator.

pub mod compare;
pub mod definition;
pub mod runner;

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
