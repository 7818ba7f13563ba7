//! Connects the harness to the bundled store, the Dynamo-style database that ships with schism.
//!
//! [`BundledStore`] is the store as a target, and [`clients`] has its driver. The crate also holds the [`faults`] that need
//! the store's files, the generator of its suites for [`explore`], the [`selftest`] with planted bugs, and the
//! autoscaler ([`scale`]).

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

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
