//! Converts files that earlier releases of schism saved to the current types. Only this module knows the old formats.

pub mod crash_state;
pub(crate) mod exploration;
