//! What a result does not show to hold: the kinds of gaps, and their names.

pub(crate) mod gap;
pub(crate) mod reason;
