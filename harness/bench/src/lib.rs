//! Benchmarks: their files ([`definition`]), the load generator ([`runner`]), and comparisons of results ([`compare`]).
//!
//! A benchmark starts its cluster as a test run does. It records no history, because recording an operation takes
//! longer than a fast server needs to execute it. To inject faults, it starts a test run that has no clients.

pub mod compare;
pub mod definition;
pub mod runner;

// Linking `harness` registers the targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
