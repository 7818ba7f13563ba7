//! Automatic scaling: from the load of a cluster to the decision to add or remove a member.
//!
//! ```text
//! INFO of each member -parse-> LoadReport -LoadMeter::observe-> Observation -Autoscaler::decide-> Decision
//! ```
//!
//! This module has no clock and does no I/O. Its callers, `schism scale` and runs of a suite, poll each member with the
//! command `INFO`, pass in the current time, and carry out the decision.

mod decision;
mod load;
mod policy;
mod report;

pub use decision::{Autoscaler, Decision, ScalingAction};
pub use load::{LoadMeter, LoadSurvey, Observation};
pub use policy::{LatencyThresholds, Policy, Thresholds};
pub use report::LoadReport;
