//! Records *notes* ([`checker::notes`]), the events that hold the harness's own observations, and reads histories back.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use anyhow::{Context, Result};
use checker::notes::{Limits, RunNote};
use checker::{Event, Gap, History};

use crate::history::recorder::Recorder;

impl Recorder {
    pub(crate) fn record_note(&self, note: &impl RunNote) -> Result<()> {
        Ok(self.record(&mut note.to_event(0))?)
    }

    /// Records a *gap*: something that the run could not establish, such as whether a fault took effect. A gap with a
    /// `Reason` makes the verdict Unknown, unless the suite explicitly accepts (waives) it.
    pub(crate) fn record_gap(&self, gap: impl Into<Gap>) -> Result<()> {
        Ok(self.record(&mut gap_event(gap))?)
    }

    /// Lists `subject` in the report as not checked. This does not affect the verdict.
    pub(crate) fn record_unchecked(&self, subject: impl Into<String>) -> Result<()> {
        self.record_gap(Gap::scope(subject))
    }

    /// Returns the history so far. No client may be running, or the file could end in a partly written line.
    pub fn read_history(&self) -> Result<History> {
        self.flush()?;
        read_history(self.path())
    }
}

/// Returns the event for `gap`: a `Limits` note, which lists what was not checked. The recorder sets its time later.
pub(crate) fn gap_event(gap: impl Into<Gap>) -> Event {
    Limits::from(gap.into()).to_event(0)
}

/// Reads a history from a file of JSON lines.
pub fn read_history(path: &Path) -> Result<History> {
    let file = File::open(path).with_context(|| format!("failed to open {}", path.display()))?;
    History::parse(BufReader::new(file))
        .with_context(|| format!("failed to read {} as a history", path.display()))
}
