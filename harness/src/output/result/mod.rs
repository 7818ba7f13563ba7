//! The result of every command with a verdict.
//!
//! ```text
//! command -add-> Reporter -> BatchRecord -> batch.json, junit.xml, report.md
//!                                        -> standard output, job summary, annotations, exit code
//! ```
//!
//! A command flattens [`ResultOptions`] into its arguments, and does its work inside [`ResultOptions::report`].
//!
//! *Invariant*: the result is never better than the exit code of that work, whichever cases it has added.

mod collected;
mod options;
mod output;
mod reporter;

pub(crate) use self::collected::{CollectedFindings, SnapshotForm};
pub(crate) use self::options::{ResultOptions, record_wrong_usage};
pub(crate) use self::output::{ResultFormat, conclusion_code};
pub(crate) use self::reporter::Reporter;
