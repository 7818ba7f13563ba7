//! Records the history of a run: its clock, the operations, the harness's own observations (*notes*) and log matches.

pub mod clock;
pub mod log_patterns;
pub(crate) mod notes;
pub mod recorder;
