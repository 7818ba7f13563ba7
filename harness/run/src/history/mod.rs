//! Records a run's history: client operations, the harness's own observations (*notes*), and matches in server logs.

pub mod clock;
pub mod log_patterns;
pub(crate) mod notes;
pub mod recorder;
