//! Tests crash consistency: records a program's file operations once, and checks the states that a crash can leave.
//!
//! ```text
//! Subject -record-> Recording -schedule-> crash points -losses-> states -Subject::check-> causes -> Report
//! ```
//!
//! A [`Subject`] is the program under test: [`Commands`], or a server of the harness. It runs in worker processes,
//! each in its own sandbox, while the [`Search`] builds states and groups their failures. This crate is internal.

mod cases;
mod commands;
mod known;
mod large_files;
mod migration;
mod mount_point;
mod report;
mod saved;
mod scratch;
mod search;
mod subject;
mod worker;

pub use commands::Commands;
pub use report::Report;
pub use saved::{SavedCause, SavedState};
pub use search::{Fault, Monitor, Options, Search};
pub use subject::{
    ACKNOWLEDGED_FILE, Check, NeedsLiveRuns, Outcome, Recorded, STATE_DIR, Steps, Subject,
    SubjectSpec, Symptom, SymptomKind, UsageError,
};
pub use worker::{WORKER_COMMAND, serve};
