//! Shows a status line on stderr during a run: its phase, elapsed time, operations per second, and injected faults.

pub mod signals;
pub mod status_line;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::history::recorder::{Recorder, RecorderError};
use crate::lock;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often the status is printed if stderr is not a terminal. It is also printed at the start of each phase.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// The status line of one run.
pub struct ProgressDisplay {
    start: Instant,
    planned_faults: Option<usize>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    phase: String,
    is_hidden: bool,
    injected: usize,
    recorder: Option<Recorder>,
    /// When the line was last built, and how many operations had completed by then. The rate is measured from there.
    previous_sample: Option<(Instant, u64)>,
}

impl ProgressDisplay {
    /// Creates the display for a run with `planned_faults` faults.
    pub fn new(planned_faults: usize) -> Arc<ProgressDisplay> {
        ProgressDisplay::with_fault_total(Some(planned_faults))
    }

    /// Like `new`, but accepts `None` if the number of faults is not known in advance. The line then omits the faults.
    pub fn with_fault_total(planned_faults: Option<usize>) -> Arc<ProgressDisplay> {
        Arc::new(ProgressDisplay { start: Instant::now(), planned_faults, state: Mutex::default() })
    }

    /// Updates the status line regularly, until the tokio task that runs this is aborted.
    pub async fn keep_updating(self: Arc<ProgressDisplay>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.update(LOG_INTERVAL);
        }
    }

    /// Shows at once that the phase `name` has begun.
    pub fn set_phase(&self, name: &str) {
        name.clone_into(&mut lock(&self.state).phase);
        self.update(Duration::ZERO);
    }

    /// Adds one to the number of injected faults that the line shows.
    pub fn count_fault(&self) {
        lock(&self.state).injected += 1;
    }

    /// Sets the recorder of the run's history, which provides the operation counts and is closed if the run is stopped.
    pub fn set_recorder(&self, recorder: Recorder) {
        lock(&self.state).recorder = Some(recorder);
    }

    pub(crate) fn recorder(&self) -> Option<Recorder> {
        lock(&self.state).recorder.clone()
    }

    /// Flushes and closes the history of a run that was stopped. Returns whether a complete history file exists.
    pub(crate) fn finish_history(&self) -> bool {
        let finished = self.recorder().as_ref().map(Recorder::finish);
        matches!(finished, Some(Ok(_) | Err(RecorderError::Finished { .. })))
    }

    /// Prints a note for the user above the status line.
    pub fn print_note(&self, text: &str) {
        let text = results::printable::for_log(text, /* keeps_colours */ false);
        status_line::print_above(&format!("note: {text}"));
    }

    pub(crate) fn warn(text: &str) {
        status_line::clear();
        let text = results::printable::for_log(text, /* keeps_colours */ false);
        status_line::print_above(&format!("warning: {text}"));
    }

    /// Hides the status line while another program uses the terminal.
    pub fn set_hidden(&self, is_hidden: bool) {
        lock(&self.state).is_hidden = is_hidden;
        status_line::clear();
    }

    fn update(&self, log_interval: Duration) {
        let mut state = lock(&self.state);
        if !state.is_hidden {
            status_line::update(log_interval, || state.line(self.start, self.planned_faults));
        }
    }
}

impl State {
    /// Returns the status line, such as `4.2 s  faults  812 ops/s  3410 operations  3 of 9 faults`.
    fn line(&mut self, start: Instant, planned_faults: Option<usize>) -> String {
        let now = Instant::now();
        let counts = self.recorder.as_ref().map_or_default(Recorder::counts);
        let total = counts.ok + counts.fail + counts.info; // `info` counts operations with an unknown outcome.
        let (previous_time, previous_total) = self.previous_sample.unwrap_or((start, 0));
        let seconds = now.duration_since(previous_time).as_secs_f64();
        let rate =
            if seconds > 0.0 { total.saturating_sub(previous_total) as f64 / seconds } else { 0.0 };
        self.previous_sample = Some((now, total));
        let elapsed = now.duration_since(start).as_secs_f64();
        let faults =
            planned_faults.map_or_default(|it| format!("  {} of {it} faults", self.injected));
        format!("{elapsed:6.1} s  {:<12} {rate:8.0} ops/s {total:9} operations{faults}", self.phase)
    }
}
