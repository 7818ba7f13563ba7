//! Selects and lays out the counterexamples of a verdict, for all report formats.

pub(crate) mod anomalies;
pub(crate) mod context;
pub(crate) mod cycle;
pub(crate) mod explanation;
pub(crate) mod headline;
pub(crate) mod levels;
pub(crate) mod witness;
