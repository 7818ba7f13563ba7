//! Writes *notes* (the harness's own observations, see [`checker::notes`]) into a run's history, and reads histories.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use anyhow::{Context, Result};
use checker::notes::{Limits, RunNote};
use checker::{Event, Gap, History};

use crate::history::recorder::Recorder;

impl Recorder {
    pub(crate) fn record_note(&self, note: &impl RunNote) -> Result<()> {
        Ok(self.record(&mut note.to_event(/* time, which the recorder sets later */ 0))?)
    }

    /// Records a *gap*: something that the run could not establish, such as whether a fault took effect. If the gap has
    /// a `Reason`, the verdict becomes Unknown. A suite can prevent that by waiving the reason.
    pub(crate) fn record_gap(&self, gap: impl Into<Gap>) -> Result<()> {
        Ok(self.record(&mut gap_event(gap))?)
    }

    /// Lists `subject` in the report as not checked. It is a gap without a `Reason`, so it does not affect the verdict.
    pub(crate) fn record_unchecked(&self, subject: impl Into<String>) -> Result<()> {
        self.record_gap(Gap::scope(subject))
    }
}

/// Returns the event that stores `gap` in a history. `Limits` is the type of note that holds gaps.
pub(crate) fn gap_event(gap: impl Into<Gap>) -> Event {
    Limits::from(gap.into()).to_event(/* time, which the recorder sets later */ 0)
}

/// Reads a history from a file of JSON lines.
pub fn read_history(path: &Path) -> Result<History> {
    let file = File::open(path).with_context(|| format!("failed to open {}", path.display()))?;
    History::parse(BufReader::new(file))
        .with_context(|| format!("failed to read {} as a history", path.display()))
}
