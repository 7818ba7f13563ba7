//! Benchmarks: their files ([`definition`]), the load generator ([`runner`]), and comparisons of results ([`compare`]).
//!
//! A benchmark starts its cluster as a test run does, but records no history, which would cost more than a fast server
//! needs for an operation. Its faults are injected by a test run without workloads, alongside the load generator.

pub mod compare;
pub mod definition;
pub mod runner;

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
