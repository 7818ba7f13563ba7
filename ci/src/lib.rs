//! The checks of the project, which run in the same way locally and in CI.
//!
//! [`gate`] lists the checks that must pass, the fastest first. [`tidy`] has the rules that no
//! other tool checks, such as which crate may import which. [`mutants`] tests whether the tests of
//! the checker notice when a checker loses a condition. [`slow`] and [`nightly`] run the tests that
//! `cargo test` leaves out.

mod command;
mod edges;
pub mod gate;
mod layers;
pub mod manifest;
pub mod mutants;
pub mod nightly;
pub mod package;
mod reasons;
mod sentences;
pub mod slow;
pub mod tidy;
