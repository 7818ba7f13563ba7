//! Autoscaling of the bundled store: watches a cluster, and adds and removes nodes by a policy.
//!
//! It is a controller outside the nodes: it asks the members for their load, decides, and does what an
//! operator would. Nothing depends on it. If it ends, the cluster goes on with the members it has.

mod controller;
mod decision_log;
mod policy_file;
mod starter;
pub(crate) mod survey;

pub use self::controller::ScaleController;
pub use self::decision_log::is_decision_log;
pub use self::policy_file::PolicyFile;
