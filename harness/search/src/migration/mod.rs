//! Reads the files of earlier releases as today's types. No other code of this crate knows their formats.

pub mod crash_state;
pub(crate) mod exploration;
