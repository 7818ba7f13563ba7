//! Checkers of the run itself: availability, crashes, and whether the test exercised anything.

pub(super) mod activity;
pub(super) mod assertions;
pub(super) mod availability;
pub(super) mod commands;
pub(super) mod corrupt_values;
pub(super) mod crashes;
pub(super) mod elections;
pub(super) mod faults;
pub(super) mod liveness;
pub(super) mod malformed_notes;
mod observation;
pub(super) mod quiescence;
pub(super) mod reaping;
pub(super) mod recovery;
pub(super) mod scaling;
pub(super) mod service;
pub(super) mod starvation;
pub(super) mod uninterrupted;
