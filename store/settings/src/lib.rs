//! The settings that suites and the store's configuration file share: keyspaces, consistency levels, the sync
//! mode and limits.
//!
//! They are plain data, so that the planner, the workloads and the reports can use them without the store.

mod causality;
mod keyspace;
mod level;
mod limits;
mod sync_mode;

pub use causality::Causality;
pub use keyspace::{Keyspace, Policy, Quorum};
pub use level::{Level, may_hold_all_copies, overlap};
pub use limits::Limits;
pub use sync_mode::Sync;
