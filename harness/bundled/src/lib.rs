//! Connects the harness to the bundled store, the Dynamo-style database that ships with schism.
//!
//! [`BundledStore`] lets the harness start and query the store's nodes, and [`clients`] sends the workloads' operations
//! to them. [`faults`] has the faults that need the store's files, and [`explore`] generates random suites for it.
//! [`selftest`] checks that the harness finds bugs planted in the store. [`scale`] adds and removes nodes by load.

pub mod clients;
mod config;
pub mod control;
pub mod explore;
pub mod faults;
mod inspection;
pub mod keyspaces;
mod membership;
pub mod node_hooks;
pub mod scale;
pub mod selftest;
mod target;
mod validate;

pub use store::Bug;
pub use target::{BundledStore, bugs};

// Linking `harness` registers all targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
