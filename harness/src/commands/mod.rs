//! The commands, grouped as in `schism --help`.
//!
//! A command parses its arguments, calls a lower layer, and prints the result. No command imports another: what
//! several of them need is in `options` or `output`.

pub(crate) mod bundled;
pub(crate) mod debugging;
pub(crate) mod internal;
pub(crate) mod live;
pub(crate) mod measuring;
pub(crate) mod setup;
pub(crate) mod testing;
