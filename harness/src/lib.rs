//! A test harness for distributed systems: it runs a suite on a real cluster, injects faults, records a history
//! and checks it.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + Nemesis + Workers -record-> History -> Findings
//! ```
//!
//! To test your own server from `cargo test`, start at [`api`].

pub mod api;

// The layers of ARCHITECTURE.md. Their public items keep compiling, but are not documented.
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod cluster;
mod compat;
#[doc(hidden)]
pub mod faults;
#[doc(hidden)]
pub mod plan;
#[doc(hidden)]
pub mod run;
#[doc(hidden)]
pub mod targets;
mod trials;

#[doc(hidden)]
pub use compat::*;
#[doc(hidden)]
pub use trials::compare::Ratio;
#[doc(hidden)]
pub use trials::runner::{RunResult, Runner};
