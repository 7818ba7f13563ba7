//! Checks that the notes on which a verdict may depend can be read. One that cannot may hide a violation.

use crate::finding::{Checker, Finding, Verdict};
use crate::gaps::reason::Reason;
use crate::history::History;
use crate::notes::{RunNote, decisive_error, first_error};

/// Makes a history unknown in which a note of the harness is malformed.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct MalformedNotes;

impl MalformedNotes {
    /// Returns the finding only if a note is malformed.
    pub fn find(history: &History) -> Option<Finding> {
        let error = decisive_error(history.nemesis())?;
        Some(Finding::unknown(MalformedNotes.name(), &Reason::MalformedNote.because(error)))
    }
}

impl Checker for MalformedNotes {
    fn name(&self) -> &'static str {
        "notes"
    }

    fn check(&self, history: &History) -> Finding {
        Self::find(history)
            .unwrap_or_else(|| Finding::new(self.name(), "no note is malformed".to_owned()))
    }
}

impl Finding {
    /// Makes a valid finding unknown if its checker has skipped a malformed note of this kind.
    pub(super) fn unless_malformed<N: RunNote>(self, history: &History) -> Finding {
        match first_error::<N>(history.nemesis()) {
            Some(summary) if self.verdict() == Verdict::Valid => {
                self.into_unknown(&Reason::MalformedNote.because(summary))
            }
            _ => self,
        }
    }
}
