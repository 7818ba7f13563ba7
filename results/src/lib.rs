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

#[doc(hidden)]
pub mod artifact;
pub mod batch;
pub mod bench;
pub mod browse;
mod bundle;
mod chart;
mod counterexample;
mod directory;
pub mod events;
pub mod explore;
mod faults;
pub mod known;
mod latency;
pub mod marks;
#[doc(hidden)]
pub mod migration;
mod render;
mod report;
mod run;
mod snapshot;
pub mod sweep;
mod text;
mod timeline;

pub use bundle::{Bundle, CrashBundle};
#[doc(hidden)]
pub use counterexample::context::{KeyContext, Losses};
pub use directory::{DirectoryError, RunDirectory, mark_as_latest, write_atomically, write_report};
pub use latency::percentiles::{Latencies, Percentile, Percentiles};
pub use latency::quantiles::{Quantiles, median, quantile};
pub use render::{load_findings, load_info, render_again, render_all, render_with_known};
pub use report::annotation::{Annotation, Severity};
pub use report::files::{RenderError, load_history};
pub use report::junit::{JunitError, junit, junit_of_findings};
pub use report::latency_log::{LatencyLog, LatencyLogError};
pub use report::markdown::markdown;
pub use report::picture::counterexample_svg;
pub use report::verdict_text::{brief_verdict_text, findings_text, verdict_text};
pub use run::command::CommandResult;
pub use run::exercised::Exercised;
pub use run::load::LoadSummary;
pub use run::run_info::RunInfo;
pub use run::summary::{Counts, FunctionSummary, PhaseSummary, Summary, WorkloadSummary};
pub use run::symptom::{ActiveFault, Symptom};
pub use snapshot::Snapshot;
pub use snapshot::normalized::NormalizedFindings;
pub use text::UPGRADE_HELP;
pub use text::columns::align_columns;
pub use text::gaps;
pub use text::plain::Style;
pub use text::printable;
pub use text::shell::shell_word;
pub use timeline::{View, timeline};
