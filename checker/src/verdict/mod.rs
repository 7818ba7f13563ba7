//! What checkers return: findings, isolation levels, and the shrinking of counterexamples.

mod compat;
pub mod finding;
pub mod level;
pub mod shrink;
pub(crate) mod tally;
