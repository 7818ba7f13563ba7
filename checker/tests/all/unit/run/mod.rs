//! Tests the checkers of faults, availability and other events of a run.

mod availability;
mod commands;
mod corrupt_values;
mod crashes;
mod faults;
mod notes;
mod quiescence;
mod reaping;
mod recovery;
mod scaling;
mod starvation;
