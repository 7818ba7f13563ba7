//! Shows the progress of a run: phase, elapsed time, operations a second, and injected faults.
//!
//! On a terminal it is one line that is rewritten; elsewhere, such as in a CI log, a new line every
//! few seconds and at each phase. It goes to standard error, so that standard output has only the
//! verdict.

use std::io::{IsTerminal, Write};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::run::recorder::{Recorder, RecorderError, Tally};

/// Interval between updates on a terminal, and elsewhere.
const REWRITE: Duration = Duration::from_millis(200);
const REPEAT: Duration = Duration::from_secs(5);

/// Shows the progress of a run to the user.
pub struct Progress {
    terminal: bool,
    start: Instant,
    planned_faults: usize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    phase: String,
    faults: usize,
    recorder: Option<Recorder>,
    last: Option<(Instant, u64)>,
}

impl Progress {
    /// Creates the display for a run with `planned_faults` faults.
    pub fn new(planned_faults: usize) -> Arc<Progress> {
        Arc::new(Progress {
            terminal: std::io::stderr().is_terminal(),
            start: Instant::now(),
            planned_faults,
            state: Mutex::default(),
        })
    }

    /// Updates the line regularly, until the task is aborted.
    pub async fn show(self: Arc<Progress>) {
        let pause = if self.terminal { REWRITE } else { REPEAT };
        loop {
            tokio::time::sleep(pause).await;
            self.write_line();
        }
    }

    /// Shows the begin of a phase.
    pub fn phase(&self, name: &str) {
        name.clone_into(&mut self.lock().phase);
        self.write_line();
    }

    /// Counts an injected fault.
    pub fn fault(&self) {
        self.lock().faults += 1;
    }

    /// Sets the recorder from which operations are counted.
    pub fn follow(&self, recorder: Recorder) {
        self.lock().recorder = Some(recorder);
    }

    /// Finishes the history of a run that was stopped. *Returns* whether there is one.
    pub fn finish_history(&self) -> bool {
        let state = self.lock();
        let finished = state.recorder.as_ref().map(Recorder::finish);
        matches!(finished, Some(Ok(_) | Err(RecorderError::Finished { .. })))
    }

    /// Prints a note for the user above the progress line.
    pub fn note(&self, text: &str) {
        let text = results::printable::for_log(text, false);
        write(&format!("{}note: {text}\n", self.clear()));
    }

    /// Clears the progress line.
    pub fn done(&self) {
        write(self.clear());
    }

    fn write_line(&self) {
        let line = self.lock().line(self.start, self.planned_faults);
        let end = if self.terminal { "" } else { "\n" };
        write(&format!("{}{line}{end}", self.clear()));
    }

    fn clear(&self) -> &'static str {
        if self.terminal { "\r\x1b[2K" } else { "" }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the number of operations that have ended, whatever the result.
fn completed(tally: &Tally) -> u64 {
    tally.ok + tally.fail + tally.info
}

/// Writes to standard error. An error is ignored, because the run can continue without the display.
fn write(text: &str) {
    let _ = std::io::stderr().lock().write_all(text.as_bytes());
}

impl State {
    /// Returns the line: `  4.2 s  faults    812 ops/s  3 of 9 faults`.
    fn line(&mut self, start: Instant, planned_faults: usize) -> String {
        let now = Instant::now();
        let total = self.recorder.as_ref().map_or(0, |recorder| completed(&recorder.tally()));
        let (since, before) = self.last.unwrap_or((start, 0));
        let seconds = now.duration_since(since).as_secs_f64();
        let rate = if seconds > 0.0 { total.saturating_sub(before) as f64 / seconds } else { 0.0 };
        self.last = Some((now, total));
        let elapsed = now.duration_since(start).as_secs_f64();
        format!(
            "{elapsed:6.1} s  {:<12} {rate:8.0} ops/s {total:9} operations  {} of {planned_faults} faults",
            self.phase, self.faults
        )
    }
}
