//! The test harness: runs a suite on a real cluster, injects faults, records a history and judges it.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + Nemesis + Workers -record-> History -> Findings
//! ```
//!
//! To test your own server from `cargo test`, register a [target](targets::register), a
//! [workload](workloads::registry) and a [fault](faults::CustomFault) as needed, and use a [`Runner`].
//!
//! The modules are layers. Each imports only those above it in this table; `cargo ci tidy` checks that.
//!
//! | layer | holds |
//! |---|---|
//! | [`plan`] | every random choice of a run as plain data: suite, faults, schedule, script. No I/O, no clock |
//! | [`cluster`] | the nodes under test: processes, namespaces, network, disks, clocks |
//! | [`run`] | one run of a plan: the nemesis, clients, the recorded history, its verdict |
//! | [`targets`] | the databases under test. Earlier layers import only its registry |
//! | [`faults`] | one module for each fault. Earlier layers import only its registry |
//! | `trials` | many runs, each in a process of its own: replay, shrink, bisect, selftest, matrix, sweep, compare |
//! | [`cli`] | the `schism` command |

pub mod cli;
pub mod cluster;
mod compat;
pub mod faults;
pub mod plan;
pub mod run;
pub mod targets;
mod trials;

// Parses YAML within limits. It is in `store` only because that imports no other crate.
use store::yaml;

pub use compat::*;
pub use trials::compare::Ratio;
pub use trials::runner::{RunResult, Runner};
