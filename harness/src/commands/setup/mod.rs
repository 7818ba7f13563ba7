//! The commands that help to get started and to set up tools.

pub(crate) mod adapter;
pub(crate) mod doctor;
pub(crate) mod faults;
pub(crate) mod init;
pub(crate) mod manual;
pub(crate) mod schema;
pub(crate) mod suites;
pub(crate) mod targets;
pub(crate) mod workloads;
