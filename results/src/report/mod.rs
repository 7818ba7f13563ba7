//! The report formats of a single run.

pub(crate) mod annotation;
mod anomaly_text;
mod diagnostics;
pub(crate) mod evidence;
mod evidence_phrases;
pub(crate) mod html;
pub(crate) mod junit;
pub(crate) mod latency_log;
pub(crate) mod markdown;
pub(crate) mod normalized;
pub(crate) mod operation_row;
pub(crate) mod picture;
pub(crate) mod render;
mod scope;
mod story;
pub(crate) mod verdict_text;
