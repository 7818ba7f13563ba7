//! Runs a batch: several suites with several seeds, each run in a process of its own.
//!
//! ```text
//! Selection -start-> Process -conclude-> Run -save-> Record -standing-> Report
//!                              records of shards -join-^
//! ```
//!
//! The record is saved before the first run starts and whenever one starts or ends, so it is true however this process
//! ends. Unlike other commands, a batch stops its runs with SIGTERM and waits, because they may have recorded a violation.

mod directory;
mod process;
mod record;
mod scheduler;
mod selection;
mod standing;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::ValueEnum;
use results::batch::{Report, Run};

use directory::run_directory;
pub(crate) use directory::{claim, records};
pub(crate) use process::{COMMAND, judgement};
pub(crate) use record::{Ending, FORMAT, Record};
use scheduler::Scheduler;
pub(crate) use selection::{Seeds, Selection, Shard};

use crate::plan::suite::Suite;
use crate::run::signals::interrupted;

/// How often the processes, the time and the load of the machine are checked.
const POLL: Duration = Duration::from_millis(25);

/// The parameters of one call.
pub(crate) struct Batch {
    /// The suites of `selection`, by name.
    pub(crate) suites: BTreeMap<String, Member>,
    pub(crate) selection: Selection,
    /// A directory that was [claimed](claim).
    pub(crate) directory: PathBuf,
    /// Runs at the same time. `None`: as many as the machine bears.
    pub(crate) jobs: Option<usize>,
    pub(crate) time_limit: Option<Duration>,
    /// How long a run that was stopped may take to judge what it has recorded.
    pub(crate) grace: Duration,
    /// Whether to stop at the first run that is invalid, or in which the harness fails.
    pub(crate) fail_fast: bool,
    pub(crate) keep: Keep,
    /// The `schism` that carries out runs.
    pub(crate) program: PathBuf,
    /// Further arguments of each run.
    pub(crate) words: Vec<String>,
}

/// A suite of a batch.
pub(crate) struct Member {
    pub(crate) suite: Suite,
    /// Its file, unless it is embedded.
    pub(crate) file: Option<String>,
    /// The command that runs it, without `--seed`.
    pub(crate) command: String,
}

/// Which run directories stay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Keep {
    /// Those of runs that are not valid
    #[default]
    Failed,
    /// Every one
    All,
    /// None; the reports still have witnesses, and the commands that repeat the runs
    None,
}

/// What happens in a batch. A run's start or end is in the record by the time it is reported.
pub(crate) enum Event<'e> {
    /// The record exists, and so many runs are to come.
    Started(usize),
    RunStarted(&'e Run),
    RunEnded(&'e Run),
    /// No more runs start, and those under way are asked to end.
    Stopping(Ending),
    /// Some milliseconds have passed.
    Tick,
}

impl Batch {
    /// Runs the batch until it is complete or stopped, and calls `hear` with each event.
    ///
    /// # Errors
    ///
    /// If the record cannot be saved. The runs under way are killed then.
    pub(crate) fn carry_out(&self, hear: &mut dyn FnMut(Event<'_>)) -> Result<Report> {
        // Processes are killed when the thread that started them ends, so all happens on this one.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.context("failed to start the runtime")?.block_on(async {
            let mut signal = pin!(interrupted());
            // The first poll installs the handlers: without them a signal would kill this process.
            let mut is_signalled = futures_util::FutureExt::now_or_never(&mut signal).is_some();
            let mut scheduler = Scheduler::start(self, hear)?;
            loop {
                if is_signalled {
                    signal.set(interrupted());
                    scheduler.interrupt();
                }
                if let Some(report) = scheduler.step()? {
                    return Ok(report);
                }
                is_signalled = tokio::time::timeout(POLL, &mut signal).await.is_ok();
            }
        })
    }
}
