//! Metrics, planted bugs and coverage marks, for the store and its engine.
//!
//! This crate is internal; `store` re-exports it.

pub mod bug;
pub mod histogram;
pub mod mark;
pub mod metric;
