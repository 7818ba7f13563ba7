//! Reports a command's result to the user and to CI, as a list of test cases: one for each run or checked history.
//!
//! ```text
//! command -add-> Reporter -> BatchRecord -> batch.json, junit.xml, report.md
//!                                        -> standard output, exit code, GitHub's job summary and annotations
//! ```
//!
//! A command includes [`ResultOptions`] in its clap arguments, and passes its work as a closure to
//! `ResultOptions::with_reporter`. The closure adds test cases to the [`Reporter`], and returns an exit code.
//! If that exit code is a failure, the reports show a failure too, even if all test cases have passed.

mod collected;
mod options;
mod output;
mod reporter;

pub(crate) use self::collected::{CollectedFindings, SnapshotForm};
pub(crate) use self::options::{ResultOptions, record_wrong_usage};
pub(crate) use self::output::{ResultFormat, conclusion_exit_code};
pub(crate) use self::reporter::Reporter;
