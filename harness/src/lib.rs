//! The test harness: runs a suite on a real cluster, injects faults, records a history and judges it.
//!
//! ```text
//! suite.yaml -parse-> Suite -resolve(seed)-> Plan -start-> Cluster + Nemesis + Workers -record-> History -> Findings
//! ```
//!
//! The modules are layers. Each imports only those above it in this table; `cargo ci tidy` checks that.
//!
//! | layer | holds |
//! |---|---|
//! | [`plan`] | every random choice of a run as plain data: suite, faults, schedule, script. No I/O, no clock |
//! | [`cluster`] | the nodes under test: processes, namespaces, network, disks, clocks |
//! | [`run`] | one run of a plan: the nemesis, clients, the recorded history, its verdict |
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

pub use compat::*;
pub use trials::compare::Ratio;
