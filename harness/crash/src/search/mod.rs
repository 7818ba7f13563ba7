//! Chooses the states to check, and collects the results.
//!
//! The *required* states are those of a survey, and up to a depth that the user sets; a search that does not finish
//! them is never valid. A fixed number of deeper and of random ones follows, and more until any time limit.

mod budget;
mod causes;
mod control;
mod corruption;
mod explanation;
mod fsync_errors;
mod gaps;
mod point_checker;
mod power_loss;
mod recovery;
mod repair;
mod run;
mod schedule;
mod stacks;
mod symptoms;
mod trace;
mod trial;

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Result;
use checker::Reason;
use results::known::KnownFailure;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::Model;
use serde::Serialize;

use self::causes::Causes;
use self::trial::Trial;
use crate::scratch::Scratch;
use crate::worker::Stopped;
use crate::{Report, SubjectSpec};

/// What goes wrong.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// Unsynced changes are lost.
    #[default]
    PowerLoss,
    /// The program is killed, and loses no write.
    Kill,
    /// One fsync fails.
    FsyncError,
    /// One block is corrupted.
    Corruption,
}

/// The options of a search.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub struct Options {
    /// The name in reports.
    pub suite: String,
    /// What goes wrong.
    pub fault: Fault,
    /// The guarantees of the file system.
    pub model: Model,
    /// The operations before which the program crashes, or the files that are corrupted.
    pub pattern: FilePattern,
    /// How many crash points of each kind are required.
    pub depth: usize,
    /// Whether the user has set the depth. Otherwise a slow program is only surveyed.
    pub is_depth_required: bool,
    /// How many of those must have their recovery crashed too.
    pub recovery_depth: usize,
    /// Whether a fixed number of deeper and of random states follows.
    pub has_extra_states: bool,
    /// Whether causes get call stacks.
    pub has_call_stacks: bool,
    /// Whether failures before the first acknowledgement leave the verdict valid.
    pub accepts_first_start: bool,
    /// The failures that neither end the search nor fail the job.
    pub known_failures: Vec<KnownFailure>,
    /// The gaps that are accepted.
    pub waivers: Vec<checker::Waiver>,
    /// The number of workers.
    pub jobs: usize,
    /// The largest size of a recording.
    pub limit_bytes: u64,
    /// The delay of each fsync during the workload.
    pub fsync_delay: Duration,
    /// The directory for the results.
    pub directory: PathBuf,
    /// The command that checks a saved state, without its argument.
    pub replay_command: String,
}

/// Connects a search to its user.
pub trait Monitor: Sync {
    /// Whether a signal or the time limit ends the search.
    fn is_stopped(&self) -> bool;
    /// Shows the progress, if an update is due.
    fn show_status(&self, status: &dyn Fn() -> String);
    /// Prints a line.
    fn print_note(&self, text: &str);
}

/// A search over the recordings of one program.
pub struct Search<'a> {
    options: Options,
    monitor: &'a dyn Monitor,
    scratch: Scratch,
    start: Instant,
    report: Mutex<Report>,
    /// Locked before `report`.
    causes: Mutex<Causes>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'a> Search<'a> {
    /// *Requires* a sandbox.
    pub fn new(options: Options, monitor: &'a dyn Monitor) -> Result<Search<'a>> {
        let Options { fault, model, .. } = options;
        let report = Report {
            version: 1,
            suite: options.suite.clone(),
            fault,
            model,
            known_failures: options.known_failures.clone(),
            waivers: options.waivers.clone(),
            ..Report::default()
        };
        let (scratch, start) = (Scratch::create(&options.directory)?, Instant::now());
        Ok(Search {
            options,
            monitor,
            scratch,
            start,
            report: Mutex::new(report),
            causes: Mutex::default(),
        })
    }

    fn report(&self) -> MutexGuard<'_, Report> {
        lock(&self.report)
    }

    /// Records `subject`, and checks its required states. With a `time_limit`, it goes on until that time is used up.
    pub fn run(
        &self,
        subject: &SubjectSpec,
        seed: u64,
        time_limit: Option<Duration>,
    ) -> Result<()> {
        let poll = || {
            self.monitor.show_status(&|| {
                format!("{} s  {}", self.start.elapsed().as_secs(), self.report().status())
            });
            !self.monitor.is_stopped()
        };
        let mut trial = Trial::new(self, subject, seed, time_limit, &poll);
        match trial.run() {
            Err(error) if error.is::<Stopped>() && trial.is_past_required() => {}
            Err(error) if error.is::<Stopped>() => {
                let why = "it was stopped before the required states were checked; raise --time-limit, or lower --depth";
                self.report().add_gap(Reason::TimeLimit.because(why));
            }
            // A violation counts, whatever goes wrong later.
            Err(error) if self.has_violation() => {
                self.report().has_given_up = true;
                self.monitor.print_note(&format!("stopped early: {error:#}"));
            }
            result => result?,
        }
        Ok(())
    }

    /// Whether it has found a violation that is not a known failure.
    pub fn has_violation(&self) -> bool {
        self.report().conclusion() == checker::Verdict::Invalid
    }

    /// Writes the reports.
    pub fn finish(self) -> Result<Report> {
        let mut report = self.report.into_inner().unwrap_or_else(PoisonError::into_inner);
        report.duration_ms = self.start.elapsed().as_millis() as u64;
        report.write(&self.options.directory)?;
        Ok(report)
    }
}
