//! Runs a batch: several suites with several seeds, each run in a process of its own.
//!
//! ```text
//! Selection -execute-> Exit -conclude--> Run -save-> Record -standing-> Report
//!                              records of shards -join-^
//! ```
//!
//! The record is saved before the first run starts and whenever one starts or ends, so it is true however this process
//! ends.

mod directory;
mod record;
mod selection;
mod standing;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use clap::ValueEnum;
use results::batch::{Report, Run, Status};

use directory::run_directory;
pub(crate) use directory::{claim, records};
use record::{Call, Ending};
pub(crate) use record::{FORMAT, Record};
pub(crate) use selection::{Selection, Shard};

use crate::plan::Plan;
use crate::plan::suite::Suite;
use crate::trials::executor::{Executor, Exit, Job, Stop};

/// The message of a run that has no verdict because it was stopped.
const NOT_CHECKED: &str = "The run did not finish, and was not checked.";
/// So many runs of each status keep their counterexamples in the record, which is rewritten after each run.
const DETAILED_MAX: usize = 50;

/// The parameters of one call.
pub(crate) struct Batch {
    /// The suites of `selection`, by name.
    pub(crate) suites: BTreeMap<String, Member>,
    pub(crate) selection: Selection,
    /// A directory that was [claimed](claim).
    pub(crate) directory: PathBuf,
    pub(crate) executor: Executor,
    /// Whether to stop at the first run that is invalid, or in which the harness fails.
    pub(crate) fail_fast: bool,
    pub(crate) keep: Keep,
}

/// A suite of a batch.
pub(crate) struct Member {
    pub(crate) suite: Suite,
    /// Its file, unless it is embedded.
    pub(crate) file: Option<String>,
    /// The command that runs it, without `--seed`.
    pub(crate) command: String,
}

/// Which run directories to keep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Keep {
    /// Runs that are not valid
    #[default]
    Failed,
    /// All runs
    All,
    /// None; the reports still have counterexamples, and the commands that repeat the runs
    None,
}

/// What happens in a batch. A run's start or end is in the record by the time it is reported.
pub(crate) enum Event<'e> {
    /// The record exists, and so many runs are to come.
    Started(usize),
    RunStarted(&'e Run),
    RunEnded(&'e Run),
}

impl Batch {
    /// Runs the batch until it is complete or stopped.
    ///
    /// # Errors
    ///
    /// If the record cannot be saved. Active runs are stopped then.
    pub(crate) fn execute(&self, on_event: &dyn Fn(Event<'_>)) -> Result<Report> {
        let (started, selection) = (jiff::Timestamp::now(), self.selection.clone());
        let call =
            RefCell::new(Call { started, selection, ending: Ending::Unfinished, runs: Vec::new() });
        let planned: Vec<_> = self.selection.runs().collect();
        self.save(&call.borrow())?;
        on_event(Event::Started(planned.len()));
        let tasks = planned.into_iter().map(|(suite, seed)| {
            let run = self.unfinished_run(suite, seed);
            call.borrow_mut().runs.push(run.clone());
            // The record then lists the run as not started. A lasting error is reported when the run ends.
            let _ = self.save(&call.borrow());
            on_event(Event::RunStarted(&run));
            run
        });
        let result = self.executor.for_each(
            tasks.enumerate(),
            |(_, run)| Ok(self.run(run)),
            |(index, _), exit| {
                let call = &mut *call.borrow_mut();
                conclude(&mut call.runs[index], exit, self.keep);
                self.finish_run(call, index)?;
                on_event(Event::RunEnded(&call.runs[index]));
                Ok(())
            },
        );
        for suite in self.suites.keys() {
            // This fails, as intended, if runs of the suite were kept.
            let _ = fs::remove_dir(self.directory.join(suite));
        }
        let ending = match result.err().map(anyhow::Error::downcast).transpose()? {
            None => Ending::Complete,
            Some(Stop::TimeLimit) => Ending::TimeLimit,
            Some(Stop::Failure) => Ending::FailFast,
            Some(Stop::Signal) => Ending::Interrupted,
        };
        self.save(&Call { ending, ..call.into_inner() })
    }

    /// Returns the entry of a run that starts now, which stays true if this process is killed.
    fn unfinished_run(&self, suite: &str, seed: u64) -> Run {
        let Member { file, command, .. } = &self.suites[suite];
        Run {
            message: NOT_CHECKED.to_owned(),
            file: file.clone(),
            directory: Some(run_directory(&self.directory, suite, seed)),
            ..Run::new(suite, seed, Status::CutShort, &format!("{command} --seed {seed}"))
        }
    }

    fn run(&self, Run { suite, seed, repeat, .. }: &Run) -> Result<Exit> {
        let plan = Plan::resolve(self.suites[suite].suite.clone(), *seed);
        self.executor.run(&Job::of_plan(
            &plan,
            &run_directory(&self.directory, suite, *seed),
            repeat,
        )?)
    }

    /// Saves the result of a run, and only then removes its directory.
    fn finish_run(&self, call: &mut Call, index: usize) -> Result<()> {
        let status = call.runs[index].status;
        if call.runs.iter().filter(|run| run.status == status).count() > DETAILED_MAX {
            call.runs[index].details.clear();
        }
        let unwanted = call.runs[index].directory.take_if(|_| match self.keep {
            Keep::Failed => status == Status::Valid,
            Keep::All => false,
            Keep::None => true,
        });
        self.save(call)?;
        if let Some(directory) = unwanted {
            // A directory that cannot be removed only takes space.
            let _ = fs::remove_dir_all(directory);
        }
        if self.fail_fast && matches!(status, Status::Invalid | Status::Error) {
            self.executor.stop(Stop::Failure);
        }
        Ok(())
    }

    fn save(&self, call: &Call) -> Result<Report> {
        Record { calls: vec![call.clone()], ..Record::default() }.save(&self.directory)
    }
}

/// Fills in `run` from what its process has left.
fn conclude(run: &mut Run, exit: Result<Exit>, keep: Keep) {
    match exit {
        Err(error) => (run.status, run.message) = (Status::Error, format!("The harness {error:#}")),
        Ok(Exit { status, took, results, error, .. }) => {
            (run.status, run.duration_ms) = (status, took.as_millis() as u64);
            run.exercised = results.as_ref().and_then(|(summary, _)| summary.exercised.clone());
            match (status, results) {
                (Status::Valid, _) => run.message.clear(),
                (Status::CutShort, None) => {}
                (Status::Error, _) | (_, None) => {
                    run.message = format!("The harness failed: {error}.");
                }
                (_, Some((summary, findings))) => {
                    run.explain(&summary, &findings);
                    // That of a recorded run replays its directory.
                    if keep != Keep::None {
                        run.repeat = summary.run.repeat;
                    }
                }
            }
        }
    }
}
