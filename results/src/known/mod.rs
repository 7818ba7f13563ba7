//! Known failures: anomalies and crash causes that a test lists, so that they do not fail its job.
//!
//! ```text
//! findings + entries -match-> KnownOutcome -merge-> the conclusion of a job
//! ```
//!
//! *Invariant*: an entry never changes a verdict. It changes only the *conclusion*, which is the verdict on
//! everything that is not listed. `docs/guides/known-failures.md` says what an entry cannot tell apart.

mod entry;
pub(crate) mod message;
pub(crate) mod outcome;
pub(crate) mod recheck;
mod suggestion;

pub use entry::{EntryError, KnownFailure};
pub use outcome::{KnownOutcome, Occurrences};
pub use recheck::find_hidden_anomalies;
pub use suggestion::{CauseSuggestion, SUGGESTION_HEADING, suggest};
