//! What an object type declares about its operations.

use crate::operation::Operation;

/// A datatype with operations that no linearizability model describes.
pub(super) struct ObjectType {
    /// Classifies its operations, except those that are variants of [`Function`](crate::Function).
    pub(super) effects: &'static [(&'static str, Effect)],
    /// Formats an operation for reports, or returns `None` to leave it to the default format.
    pub(super) describe: fn(&Operation) -> Option<String>,
}

/// What a successful operation shows about the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// It returns data.
    Read,
    /// It stores data that a fault could lose.
    Update,
    /// It may succeed without reading or storing data.
    Neither,
}
