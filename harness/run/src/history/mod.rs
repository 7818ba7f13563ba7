//! The history of a run: its clock, and how operations, notes and log matches are recorded.

pub mod clock;
pub mod log_patterns;
pub(crate) mod notes;
pub mod recorder;
