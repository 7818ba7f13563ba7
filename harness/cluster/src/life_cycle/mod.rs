//! Starts the nodes for the first time (`launch`), and restarts exited nodes by their Docker-style restart policy
//! (`supervision`). A node that a fault has killed is *held*: its policy is suspended until the fault restarts it.
//!
//! ```text
//! waiting -dependencies-> running -exit-> backing off -delay-> running
//!                            '-----kill-----'-> held -the fault's restart-> running
//! ```

mod after_start;
mod launch;
mod supervision;

pub(super) use after_start::AfterStart;
pub(super) use supervision::{Supervision, UnplannedExit};
