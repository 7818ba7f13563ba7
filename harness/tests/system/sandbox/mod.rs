//! Tests the namespaces of a run, through a helper program that enters them.

mod leaks;
mod probe;
pub(crate) mod program;
mod scenarios;
