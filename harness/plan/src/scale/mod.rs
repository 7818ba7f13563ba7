//! Automatic scaling: from the load of a cluster to the decision to add or remove a member.
//!
//! ```text
//! INFO of each member -parse-> LoadReport -Meter::add-> Observation -Scaler::decide-> Decision
//! ```
//!
//! These are plain values without clock and I/O. `schism scale` and runs of a suite use the same ones:
//! both ask the members, pass on the time, and carry out what is decided.

mod decision;
mod load;
mod policy;
mod report;

pub use decision::{Decision, Scaler, ScalingAction};
pub use load::{LoadSurvey, Meter, Observation};
pub use policy::{LatencyThresholds, Policy, Thresholds};
pub use report::LoadReport;
