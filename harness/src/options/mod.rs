//! The options that several commands share, and the reading of the inputs that they name.
//!
//! This module may import `output`, but no command.

pub(crate) mod check;
pub(crate) mod compose;
pub(crate) mod crash_sandbox;
pub(crate) mod execution;
pub(crate) mod input;
pub(crate) mod preflight;
pub(crate) mod reproduction;
pub(crate) mod search;
pub(crate) mod single_run;
pub(crate) mod variables;
pub(crate) mod waive;
