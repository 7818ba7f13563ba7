//! A test harness for distributed systems. It starts the cluster that a *suite* (a YAML file) describes, injects faults
//! while clients send requests, records those in a *history*, and checks it. A *plan* fixes all random choices.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + faults + clients -record-> History -> Findings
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

// Unused. Depending on it gives normal and test builds the same `once_cell` features, which avoids recompiling.
use once_cell as _;
