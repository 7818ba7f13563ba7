//! The commands that `--help` hides, because only schism itself and its CI action run them.

pub(crate) mod agent;
pub(crate) mod contain;
pub(crate) mod guest;
pub(crate) mod withhold;
