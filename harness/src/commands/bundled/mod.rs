//! The commands for the bundled store and its planted bugs. `node` and `store` are in the crate `store-cli`.

pub(crate) mod bugs;
pub(crate) mod matrix;
pub(crate) mod scale;
pub(crate) mod selftest;
pub(crate) mod store_host;
