//! Fault tests and snapshots of anomalies from `cargo test`, with an installed `schism`.
//!
//! | To | Call |
//! |---|---|
//! | inject [faults](Fault) from a test of your own | [`Suite::up`] |
//! | run a suite with its workloads and checkers | [`Suite::run`] |
//! | check a recorded history | [`History::check`] |
//! | give insta a snapshot | [`Report::outline`], [`Report::snapshot`] |
//!
//! The program is `schism` on the `PATH`, or the one in the variable `SCHISM`. The manual's page
//! `docs/guides/cargo-test.md` has a complete example.

mod cluster;
mod fault;
mod history;
mod program;
mod report;
mod suite;

pub use cluster::Cluster;
pub use fault::Fault;
pub use history::History;
pub use program::Error;
pub use report::{Report, Verdict};
pub use suite::Suite;
