//! What checkers return: findings, their signatures, reasons for Unknown, isolation levels, and the shrinking of counterexamples.

pub(crate) mod crash_cause;
pub mod finding;
pub mod level;
pub(crate) mod obligation;
pub(crate) mod reason;
pub mod shrink;
pub(crate) mod signature;
pub(crate) mod tally;
