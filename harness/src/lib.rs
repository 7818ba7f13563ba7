//! A test harness for distributed systems: it runs a suite on a real cluster, injects faults, records a history
//! and checks it.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + Nemesis + Workers -record-> History -> Findings
//! ```
//!
//! To test your own server from `cargo test`, start at [`api`].

pub mod api;
mod registry;
mod runner;

// The command line.
mod command_line;
mod commands;
mod options;
mod output;

// Declared only for its features; see the manifest of the workspace.
use once_cell as _;
