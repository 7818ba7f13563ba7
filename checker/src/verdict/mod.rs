//! What checkers return: findings, their signatures and gaps, the rule for a verdict, isolation levels, and the
//! shrinking of counterexamples.

pub(crate) mod checker;
pub(crate) mod conflicts;
pub(crate) mod crash_cause;
pub mod finding;
pub(crate) mod gap;
pub mod level;
pub(crate) mod needs;
pub(crate) mod obligation;
pub(crate) mod reason;
pub(crate) mod ruling;
pub mod shrink;
pub(crate) mod signature;
pub(crate) mod tally;
pub(crate) mod waiver;
