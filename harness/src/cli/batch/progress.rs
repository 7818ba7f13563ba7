//! Shows the progress of a batch on standard error: a line for each run that ends, and a line of totals.
//!
//! On a terminal the totals stand in the last line, which is rewritten. A log gets them when it has been silent for a
//! while, because CI systems end jobs that print nothing.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use results::batch::{Run, Status};

use crate::cli::print_error;
use crate::trials::batch::{Batch, Ending, Event, Selection, Shard};

/// Interval between two lines of totals on a terminal, and in a log.
const REWRITE: Duration = Duration::from_millis(200);
const REPEAT: Duration = Duration::from_secs(15);
/// Erases the line of the cursor.
const ERASE: &str = "\r\x1b[2K";

pub(super) struct Progress<'b> {
    batch: &'b Batch,
    is_terminal: bool,
    begun: Instant,
    written: Instant,
    planned: usize,
    started: usize,
    ended: usize,
    failed: usize,
}

impl<'b> Progress<'b> {
    pub(super) fn new(batch: &'b Batch) -> Progress<'b> {
        let (is_terminal, now) = (std::io::stderr().is_terminal(), Instant::now());
        Progress {
            batch,
            is_terminal,
            begun: now,
            written: now,
            planned: 0,
            started: 0,
            ended: 0,
            failed: 0,
        }
    }

    pub(super) fn show(&mut self, event: &Event<'_>) {
        match *event {
            Event::Started(runs) => self.introduce(runs),
            Event::RunStarted(_) => {
                self.started += 1;
                self.clear();
            }
            Event::RunEnded(run) => self.report(run),
            Event::Stopping(ending) => self
                .write(&format!("{}: runs under way judge what they have recorded", cause(ending))),
            Event::Tick => self.show_totals(),
        }
    }

    /// Erases the line of totals, so that other output begins in an empty line.
    pub(super) fn clear(&self) {
        self.rewrite("");
    }

    fn introduce(&mut self, runs: usize) {
        self.planned = runs;
        let Selection { suites, seeds, shard } = &self.batch.selection;
        let shard =
            if *shard == Shard::WHOLE { String::new() } else { format!(" in shard {shard}") };
        self.write(&format!("suites   {}", itertools::join(suites, ", ")));
        self.write(&format!("seeds    {seeds}"));
        self.write(&format!("runs     {runs}{shard}"));
        self.write(&format!("results  {}", self.batch.directory.display()));
    }

    fn report(&mut self, run: &Run) {
        self.ended += 1;
        let width = self.planned.to_string().len();
        self.write(&format!("[{:>width$}/{}] {}", self.ended, self.planned, run.line()));
        if run.status != Status::Valid {
            self.failed += 1;
            run.account(false).lines().for_each(|line| self.write(&format!("    {line}")));
        }
    }

    fn show_totals(&mut self) {
        if self.written.elapsed() < if self.is_terminal { REWRITE } else { REPEAT } {
            return;
        }
        let Progress { planned, started, ended, failed, .. } = *self;
        let (seconds, running) = (self.begun.elapsed().as_secs(), started - ended);
        let line = format!(
            "{seconds} s  {ended} of {planned} runs ended, {failed} not valid, {running} running"
        );
        if self.is_terminal {
            self.rewrite(&line);
            self.written = Instant::now();
        } else {
            self.write(&line);
        }
    }

    fn write(&mut self, line: &str) {
        self.clear();
        print_error(line);
        self.written = Instant::now();
    }

    fn rewrite(&self, line: &str) {
        if self.is_terminal {
            // The batch can go on without the display.
            let _ = write!(std::io::stderr().lock(), "{ERASE}{line}");
        }
    }
}

fn cause(ending: Ending) -> &'static str {
    match ending {
        Ending::TimeLimit => "the time limit is reached",
        Ending::FailFast => "stopping at the first failure",
        Ending::Interrupted | Ending::Complete | Ending::Unfinished => {
            "interrupted (a second signal skips this)"
        }
    }
}
