//! The commands, grouped as in `schism --help`.
//!
//! A command parses its arguments, calls a library crate, and prints the result. No command imports another one. Code
//! that several commands need belongs in `crate::options` or `crate::output`.

pub(crate) mod bundled;
pub(crate) mod debugging;
pub(crate) mod internal;
pub(crate) mod live;
pub(crate) mod measuring;
pub(crate) mod setup;
pub(crate) mod testing;
