//! The commands of the bundled store: `schism node` and `schism store`.
//!
//! The program that includes them calls [`set_host`], and then [`run_node`] or [`run_store_command`]. Its own
//! commands share [`Failure`], [`OutputGuard`] and [`AccessArguments`] with these.

mod access;
mod backup;
mod failure;
mod host;
mod keyspace;
mod members;
mod node;
mod node_config;
mod output_guard;
mod recover;
mod store_command;
mod up;

pub use access::{AccessArguments, PASSWORD_VARIABLE, has_credentials};
pub use failure::{Failure, HARNESS_FAILED, WRONG_USAGE};
pub use host::{Host, set_host};
pub use node::{
    EVENTS_VARIABLE, INSECURE_VARIABLE, NodeArguments, TRACES_VARIABLE, TestHooks,
    require_planted_bugs, run_node,
};
pub use output_guard::OutputGuard;
pub use resp::Address;
pub use store_command::{StoreArguments, run_store_command};
