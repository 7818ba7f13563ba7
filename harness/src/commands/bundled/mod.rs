//! The commands for the *bundled store*, schism's own key-value store, whose deliberate bugs test the harness. Two more
//! such commands, `schism node` and `schism store`, are in the crate `store-cli`.

pub(crate) mod bugs;
pub(crate) mod matrix;
pub(crate) mod scale;
pub(crate) mod selftest;
pub(crate) mod store_host;
