//! A test harness for distributed systems: it runs a suite on a real cluster, injects faults, records a history
//! and checks it.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + Nemesis + Workers -record-> History -> Findings
//! ```
//!
//! To test your own server from `cargo test`, start at [`api`].

pub mod api;

// The command line. No layer below imports it.
mod command_line;
mod commands;
mod options;
mod output;

// The layers of ARCHITECTURE.md. They are public for the system tests and benchmarks, and may change freely.
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod faults;
mod migration;
#[doc(hidden)]
pub mod plan;
mod registry;
#[doc(hidden)]
pub mod run;
#[doc(hidden)]
pub mod targets;
mod trials;

#[doc(hidden)]
pub use trials::compare::Ratio;

// Declared only for its features; see the manifest of the workspace.
use once_cell as _;
