//! The report formats of a single run.

pub(crate) mod annotation;
mod anomaly_text;
mod diagnostics;
pub(crate) mod files;
pub(crate) mod html;
pub(crate) mod junit;
pub(crate) mod latency_log;
pub(crate) mod markdown;
pub(crate) mod operation_row;
pub(crate) mod picture;
mod scope;
mod story;
pub(crate) mod verdict_text;
