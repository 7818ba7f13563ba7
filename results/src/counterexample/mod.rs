//! Selects and lays out the counterexamples of a verdict, for all report formats.

pub(crate) mod anomalies;
pub(crate) mod context;
pub(crate) mod cycle;
pub(crate) mod excerpt;
pub(crate) mod headline;
pub(crate) mod lanes;
pub(crate) mod levels;
pub(crate) mod meanings;
pub(crate) mod quorums;
pub(crate) mod transaction;
pub(crate) mod witness;
