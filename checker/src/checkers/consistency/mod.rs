//! Checkers of consistency models: whether the results that clients saw have a legal order.

pub(super) mod bank;
pub(super) mod causal;
mod initial_counterexample;
mod initial_string;
pub(super) mod initial_value;
pub(super) mod linearizability;
pub(super) mod pipelines;
pub(super) mod sequential;
pub(super) mod sessions;
mod sources;
pub(super) mod stale_reads;
pub(super) mod staleness;
pub(super) mod transactions;
