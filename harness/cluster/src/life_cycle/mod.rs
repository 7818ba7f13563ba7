//! The life cycle of all nodes, whatever their target: the first start, and the restarts by policy.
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
