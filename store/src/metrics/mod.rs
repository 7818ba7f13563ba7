//! The metrics of a node, declared once and shown by both `INFO` and Prometheus.
//!
//! ```text
//! Stats, Requests, Statistics, Process … -> [Metric] -> INFO          name:value, by section
//!                                                    -> GET /metrics  OpenMetrics text
//! ```
//!
//! A [`Metric`] has a name, a help text, its current readings, and its field in `INFO`. All of that
//! is declared where the counting is done, and both outputs are rendered from the same list, so
//! that they always agree. Between two readings only the counters themselves are kept. They are
//! relaxed atomics: each is exact, and a list of them is from nearly the same moment.
//!
//! Labels are few and bounded by the configuration: keyspaces, members, levels of the engine, first
//! words of errors. They are never keys, or anything else that a client can choose.
//!
//! Sources: the OpenMetrics specification, 1.0 (the text format), and Prometheus, "Metric and label
//! naming" (base units, `_total`).

mod endpoint;
mod openmetrics;
mod process;
mod requests;
pub mod stats;

pub use endpoint::{Bounds, serve};
pub(crate) use endpoint::{Readiness, serve_with};
pub use instrumentation::histogram::{Histogram, Spread};
pub use instrumentation::metric::{Field, Labels, Metric, Number, Readings, Section, Unit};
pub use openmetrics::{CONTENT_TYPE, text};
pub use process::Process;
pub use requests::{Request, Requests};
