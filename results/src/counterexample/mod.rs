//! Selects and lays out the counterexamples of a verdict, for all report formats.

pub(crate) mod anomalies;
pub(crate) mod cycle;
pub(crate) mod lanes;
pub(crate) mod levels;
pub(crate) mod transaction;
pub(crate) mod witness;
