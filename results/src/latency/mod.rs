//! Latency statistics: exact quantiles, histograms and their file formats.

pub(crate) mod percentile_distribution;
pub(crate) mod percentiles;
pub(crate) mod quantiles;
pub(crate) mod unmeasured;
