//! What commands print and write: messages, help, exit codes, and the result of a command.
//!
//! This module imports neither `options` nor a command.

pub(crate) mod console;
pub(crate) mod failure;
pub(crate) mod github;
pub(crate) mod help;
pub(crate) mod invocation;
pub(crate) mod profile;
pub(crate) mod result;
pub(crate) mod snapshot;
pub(crate) mod terminal;
pub(crate) mod withhold;
