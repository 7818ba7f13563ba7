//! What checkers return: findings, their signatures, waivers, the rule for a verdict, isolation and consistency
//! levels, and the shrinking of counterexamples.

pub(crate) mod checker;
pub(crate) mod conflicts;
pub(crate) mod crash_cause;
pub mod finding;
pub mod level;
pub(crate) mod needs;
pub(crate) mod obligation;
pub(crate) mod ruling;
pub mod shrink;
pub(crate) mod signature;
pub(crate) mod tally;
pub(crate) mod waiver;
