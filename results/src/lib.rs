//! Manages the directory of a run, and renders its reports.
//!
//! A run results in a [`History`](checker::History) and the [`Finding`](checker::Finding)s of its
//! checkers. This crate renders them for people and programs. It has no condition that can change a
//! verdict: the verdict is the worst one of the findings.
//!
//! ```text
//! History + Findings + RunInfo ─► Summary ─► verdict_text   terminal
//!                                        ├─► report.md      a job's summary page
//!                                        ├─► junit.xml      a CI server
//!                                        ├─► report.html    a browser, offline
//!                                        └─► summary.json   programs
//!        History + Findings ─► timeline.html   a browser, offline
//!                   History ─► LatencyLog ─► latency.hlog   HdrHistogram's tools
//! ```
//!
//! [`render_all`] writes all reports to a [`RunDirectory`]; [`render_again`] does so from the files in
//! that directory alone, and writes the same bytes. Sweeps, benchmarks and explorations have reports of their own:
//! [`sweep`], [`mod@bench`], [`explore`].

mod annotation;
mod anomalies;
pub mod batch;
pub mod bench;
pub mod browse;
mod chart;
mod compat;
mod cycle;
mod directory;
mod evidence;
pub mod explore;
mod html;
mod junit;
mod latency_log;
mod levels;
mod load;
mod markdown;
pub mod marks;
mod measured;
mod not_checked;
mod operation_row;
mod percentile_distribution;
mod percentiles;
mod picture;
mod plain;
pub mod printable;
mod quantiles;
mod quantity;
mod render;
mod run_info;
mod series;
mod shell;
mod summary;
pub mod sweep;
mod table;
mod timeline;
mod transaction;
mod under_faults;
mod verdict_text;
mod windows;
mod witness;
mod wording;

pub use annotation::{Annotation, Severity};
pub use compat::*;
pub use directory::{DirectoryError, RunDirectory, mark_as_latest, write_atomically};
pub use junit::{JunitError, junit};
pub use latency_log::{LatencyLog, LatencyLogError};
pub use load::LoadSummary;
pub use markdown::markdown;
pub use percentiles::{Latencies, Percentile, Percentiles};
pub use picture::witness_svg;
pub use plain::Style;
pub use quantiles::Quantiles;
pub use render::{RenderError, load_history, load_info, render_again, render_all};
pub use run_info::RunInfo;
pub use shell::shell_word;
pub use summary::{Counts, FunctionSummary, PhaseSummary, Summary, WorkloadSummary};
pub use timeline::{View, timeline};
pub use verdict_text::{findings_text, verdict_text};
