//! Starts the nodes for the first time (`launch`), and restarts exited nodes by their Docker-style restart policy
//! (`supervision`). A node that a fault has killed is *held*: its policy is suspended until the fault restarts it.
//!
//! ```text
//! waiting --its dependencies are ready--> running --it exits--> backing off --the delay ends--> running
//! running or backing off --a fault kills it--> held --the fault restarts it--> running
//! ```

mod after_start;
mod launch;
mod supervision;

pub(super) use after_start::AfterStart;
pub(super) use supervision::{Supervision, UnplannedExit};
