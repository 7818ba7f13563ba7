//! Writes the result of a command as a list of test *cases*, such as one for each run or history.
//!
//! ```text
//! command -add-> Reporter -> BatchRecord -> batch.json, junit.xml, report.md
//!                                        -> standard output, job summary, annotations, exit code
//! ```
//!
//! A command flattens [`ResultOptions`] into its arguments, and does its work inside `ResultOptions::with_reporter`.
//!
//! *Invariant*: if that work returns a failing exit code, the result fails too, even if all its cases have passed.

mod collected;
mod options;
mod output;
mod reporter;

pub(crate) use self::collected::{CollectedFindings, SnapshotForm};
pub(crate) use self::options::{ResultOptions, record_wrong_usage};
pub(crate) use self::output::{ResultFormat, conclusion_exit_code};
pub(crate) use self::reporter::Reporter;
