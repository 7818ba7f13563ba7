//! Autoscaling of the bundled store: measures the load of a cluster, and decides whether to add or remove a member.
//!
//! ```text
//! INFO of each member -parse-> LoadReport -LoadMeter::observe-> Observation -Autoscaler::decide-> Decision
//! ```
//!
//! This module has no clock and does no I/O. Its callers (`schism scale`, and test runs that enable scaling) send each
//! member the Redis-style command `INFO`, pass in the replies and the current time, and carry out the decision.

mod decision;
mod load;
mod policy;
mod report;

pub use decision::{Autoscaler, Decision, ScalingAction};
pub use load::{LoadMeter, LoadSurvey, Observation};
pub use policy::{LatencyThresholds, Policy, Thresholds};
pub use report::LoadReport;
