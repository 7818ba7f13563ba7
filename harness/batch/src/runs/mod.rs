//! Runs a batch: several suites with several seeds, each run in a child process.
//!
//! The results go to the *record*, `batch.json`, from which the JUnit and Markdown reports are built. It is saved
//! whenever a run starts or ends, so it is accurate even if this process is killed. CI jobs can each run a part (a
//! *shard*) of a batch, and `schism merge` joins their records. Other commands save their verdicts in this format too.

mod directory;
mod exploration;
mod invocation;
mod record;
mod recorder;
mod report;
mod required;
mod retry;
mod selection;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Result, ensure};
use clap::ValueEnum;
use directory::{attempt_directory, run_directory};
pub use directory::{ensure_no_results_named, find_record_files, lock_results_dir};
pub use exploration::{ExplorationShard, MergedExploration};
pub use invocation::{InvocationEnd, without_results_option};
use plan::Plan;
use plan::suite::Suite;
pub use record::BatchRecord;
pub use recorder::BatchRecorder;
use results::batch::{Run, Status};
pub use selection::{Selection, Shard};

use crate::executor::{Cancelled, Executor, Job, ProcessOutput};

const UNFINISHED_RUN_MESSAGE: &str = "The run did not finish, and was not checked.";
/// To bound the record's size, only this many runs of each status (such as invalid) keep their counterexample in it.
/// The limit is twice as high for a run that shows a new kind of failure.
const COUNTEREXAMPLES_MAX: usize = 50;
/// After this many harness errors in a row in runs on remote hosts, a host is assumed to be down.
const HOST_ERRORS_MAX: usize = 5;

/// The settings of a batch.
pub struct Batch {
    /// The suites of `selection`, by name.
    pub suites: BTreeMap<String, BatchSuite>,
    /// The suites, seeds and shard to run.
    pub selection: Selection,
    /// The results directory, which must have been locked.
    pub directory: PathBuf,
    /// Starts and stops the runs.
    pub executor: Executor,
    /// Whether to stop at the first run that is invalid, or in which the harness fails.
    pub fail_fast: bool,
    /// Which run directories remain afterwards.
    pub keep: KeepPolicy,
    /// How often a run is retried if its verdict is unknown for a reason other than the server, such as a busy machine.
    pub retries: u8,
}

/// A suite of a batch.
pub struct BatchSuite {
    /// The parsed suite.
    pub suite: Suite,
    /// Its file, or `None` if the suite is built into the program.
    pub file: Option<String>,
    /// The command that runs it, without `--seed`.
    pub command: String,
}

/// Which run directories to keep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum KeepPolicy {
    /// Runs that are not valid, including those with known failures
    #[default]
    Failed,
    /// All runs
    All,
    /// None; the reports still have counterexamples, and the commands that repeat the runs
    None,
}

/// What happens in a batch. A run's start or end is in the record by the time it is reported.
pub enum BatchEvent<'e> {
    /// The record was created. Holds the number of planned runs.
    Started(usize),
    /// A run has started. Until it ends, the record lists it as "cut short", which is right if this process is killed.
    RunStarted(&'e Run),
    /// A run has its final status.
    RunEnded(&'e Run),
}

impl Batch {
    /// Runs the batch until it is complete or stopped, and adds each run to the record. `compare_with_snapshot`
    /// compares a run with its golden file before the run's files are deleted, and may change its status. Fails, and
    /// stops the active runs, if the record cannot be saved or the remote hosts are down.
    pub fn execute(
        &self,
        recorder: &mut BatchRecorder,
        compare_with_snapshot: &dyn Fn(&mut Run) -> Result<()>,
        on_event: &dyn Fn(BatchEvent<'_>),
    ) -> Result<()> {
        recorder.invocation.selection = Some(self.selection.clone());
        recorder.save()?;
        let recorder = RefCell::new(recorder);
        let planned: Vec<_> = self.selection.runs().collect();
        on_event(BatchEvent::Started(planned.len()));
        let tasks = planned.into_iter().map(|(suite, seed)| {
            let run = self.unfinished_run(suite, seed);
            recorder.borrow_mut().add(run.clone());
            // A failed save can be ignored here. The record is saved again when the run ends, which reports errors.
            let _ = recorder.borrow().save();
            on_event(BatchEvent::RunStarted(&run));
            run
        });
        let mut host_errors = 0;
        let result = self.executor.for_each(
            tasks.enumerate(),
            |(_, run)| Ok(self.run(run)),
            |(index, _), run| {
                let recorder = &mut **recorder.borrow_mut();
                let is_host_error = run.status == Status::Error && self.is_on_hosts(&run.suite);
                host_errors = if is_host_error { host_errors + 1 } else { 0 };
                recorder.invocation.runs[index] = run;
                let compared = compare_with_snapshot(&mut recorder.invocation.runs[index]);
                self.finish_run(recorder, index).and(compared)?;
                on_event(BatchEvent::RunEnded(&recorder.invocation.runs[index]));
                ensure!(
                    host_errors < HOST_ERRORS_MAX,
                    "gave up after {HOST_ERRORS_MAX} runs in a row that did not complete on the hosts"
                );
                Ok(())
            },
        );
        for suite in self.suites.keys() {
            // Remove the suite's directory if it is empty. The call fails, as intended, if runs were kept in it.
            let _ = fs::remove_dir(self.directory.join(suite));
        }
        let cancelled: Option<Cancelled> = result.err().map(anyhow::Error::downcast).transpose()?;
        recorder.borrow_mut().invocation.ending = match cancelled {
            None => InvocationEnd::Complete,
            Some(Cancelled::TimeLimit) => InvocationEnd::TimeLimit,
            Some(Cancelled::Failure) => InvocationEnd::FailFast,
            Some(Cancelled::Signal) => InvocationEnd::Interrupted,
        };
        Ok(())
    }

    /// Returns the record's entry for a run that starts now. It says "cut short", in case this process is killed.
    fn unfinished_run(&self, suite: &str, seed: u64) -> Run {
        let BatchSuite { file, command, .. } = &self.suites[suite];
        Run {
            message: UNFINISHED_RUN_MESSAGE.to_owned(),
            file: file.clone(),
            directory: Some(run_directory(&self.directory, suite, seed)),
            ..Run::new(suite, seed, Status::CutShort, &format!("{command} --seed {seed}"))
        }
    }

    fn is_on_hosts(&self, suite: &str) -> bool {
        !self.suites[suite].suite.cluster.hosts.is_empty()
    }

    /// Executes the `unfinished` run with its retries, and returns the last attempt.
    fn run(&self, unfinished: &Run) -> Run {
        let Run { suite, seed, repeat: repro_command, .. } = unfinished;
        let plan = Plan::resolve(self.suites[suite].suite.clone(), *seed);
        let directory = run_directory(&self.directory, suite, *seed);
        let mut retried = Vec::new();
        loop {
            let output = Job::from_plan(&plan, &directory, repro_command)
                .and_then(|job| self.executor.run(&job));
            let should_retry = retried.len() < self.retries.into()
                && self.executor.stopped().is_none()
                && output.as_ref().is_ok_and(|output| self.is_transient(suite, output));
            let mut run = unfinished.clone();
            fill_in_result(&mut run, output, self.keep);
            let number = retried.len() + 1;
            if !should_retry || self.archive_attempt(&mut run, &directory, number).is_err() {
                return Run { retried, ..run };
            }
            retried.push(Run { details: String::new(), ..run });
        }
    }

    fn is_transient(&self, suite: &str, output: &ProcessOutput) -> bool {
        // The load on other machines is not measured.
        let had_light_load = output.had_light_load && !self.is_on_hosts(suite);
        let Some((summary, findings)) = &output.results else { return false };
        output.status == Status::Unknown
            && retry::is_transient(findings, &summary.faults, had_light_load)
    }

    /// Moves or removes the `directory` of `run`, which is attempt `number`, so that a retry can use it.
    fn archive_attempt(&self, run: &mut Run, directory: &Path, number: usize) -> io::Result<()> {
        if self.keep == KeepPolicy::None {
            return fs::remove_dir_all(directory).map(|()| run.directory = None);
        }
        let archived = attempt_directory(directory, number);
        fs::rename(directory, &archived).map(|()| run.directory = Some(archived))
    }

    /// Saves the result of a run, and only then removes its directory.
    fn finish_run(&self, recorder: &mut BatchRecorder, index: usize) -> Result<()> {
        let runs = &mut recorder.invocation.runs;
        let status = runs[index].status;
        let detailed = || runs.iter().filter(|run| run.status == status && !run.details.is_empty());
        let is_new =
            detailed().filter(|run| run.fingerprint == runs[index].fingerprint).count() == 1;
        if detailed().count() > if is_new { 2 * COUNTEREXAMPLES_MAX } else { COUNTEREXAMPLES_MAX } {
            runs[index].details.clear();
        }
        let unwanted = runs[index].directory.take_if(|_| match self.keep {
            KeepPolicy::Failed => status == Status::Valid,
            KeepPolicy::All => false,
            KeepPolicy::None => true,
        });
        recorder.save()?;
        if let Some(directory) = unwanted {
            // A directory that cannot be removed only takes space.
            let _ = fs::remove_dir_all(directory);
        }
        if self.fail_fast && matches!(status, Status::Invalid | Status::Error) {
            self.executor.stop(Cancelled::Failure);
        }
        Ok(())
    }
}

fn fill_in_result(run: &mut Run, output: Result<ProcessOutput>, keep: KeepPolicy) {
    let output = match output {
        Ok(output) => output,
        Err(error) => {
            (run.status, run.message) = (Status::Error, format!("The harness {error:#}"));
            return;
        }
    };
    let ProcessOutput { status, took, results, error, has_exited_with_verdict, .. } = output;
    (run.status, run.duration_ms) = (status, took.as_millis() as u64);
    let failure = format!("The harness failed: {error}.");
    match (status, results) {
        (Status::CutShort, None) => {}
        (Status::Error, _) | (_, None) => run.message = failure,
        (_, Some((summary, findings))) => {
            run.explain(&summary, &findings);
            run.apply_known_failures(&summary, &findings);
            if run.status == Status::Known && !has_exited_with_verdict {
                (run.status, run.message) = (Status::Error, failure);
            }
            // Prefer the run's own repro command, which for a VM recording replays the kept directory.
            if keep != KeepPolicy::None && status != Status::Valid {
                run.repeat = summary.run.repeat;
            }
        }
    }
}
