//! Autoscaling of the bundled store: watches a cluster, and adds and removes nodes by a policy.
//!
//! The controller runs outside the nodes: it polls the members' load, and starts or decommissions nodes as an operator
//! would. The cluster does not depend on it, and keeps its current members if the controller exits.

mod controller;
mod decision_log;
mod policy_file;
mod starter;
pub(crate) mod survey;

pub use self::controller::ScaleController;
pub use self::decision_log::is_decision_log;
pub use self::policy_file::PolicyFile;
