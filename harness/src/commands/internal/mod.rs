//! The hidden commands, which schism and its CI action start.

pub(crate) mod agent;
pub(crate) mod contain;
pub(crate) mod guest;
pub(crate) mod withhold;
