//! Reruns a suite with new seeds, for `schism matrix` and `schism selftest`. If the suite is expected to violate a
//! property, the search runs until it finds the violation or times out. Otherwise it makes a fixed number of runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use plan::Plan;
use plan::suite::Suite;

use super::executor::{Cancelled, Executor};
use super::{RunOutcome, Seeds};

/// The settings that all searches of a command share.
pub struct SeedSearch {
    /// The seeds for a suite that is expected to pass. A search for a violation starts at the first of them.
    pub seeds: Seeds,
    /// How long one suite is searched for an expected violation.
    pub timeout: Duration,
    /// The parent of all run directories. A suite's runs are kept only if its result is unexpected.
    pub runs_dir: PathBuf,
    /// Executes each run in a process of its own.
    pub executor: Executor,
}

/// The results of one suite's runs so far, which decide whether its search continues.
pub trait SearchProgress {
    /// Returns the next run to make, or `None` if the search is over.
    fn next_run(&self, search: &SeedSearch) -> Option<NextRun>;

    /// Records the outcome of the run with `seed`.
    fn record(&mut self, seed: u64, outcome: &RunOutcome);

    /// Whether the results match the expectation, so that their files can be removed.
    fn is_as_expected(&self) -> bool;

    /// Whether the runs so far are enough for a result. If so, cancelling the search reports it instead of an error.
    fn is_conclusive(&self) -> bool {
        false
    }
}

/// The run that a search needs next.
pub struct NextRun {
    /// The seed of its plan.
    pub seed: u64,
    /// The name of the run's directory within the `output_dir` of [`SeedSearch::run_until_done`].
    pub directory_name: String,
}

impl SeedSearch {
    /// Runs `suite` with new seeds below `output_dir` until `progress` needs no more runs.
    pub fn run_until_done<P: SearchProgress>(
        &self,
        suite: &Suite,
        output_dir: &Path,
        mut progress: P,
    ) -> Result<P> {
        while let Some(NextRun { seed, directory_name }) = progress.next_run(self) {
            let plan = Plan::resolve(suite.clone(), seed);
            match self.executor.run_plan(&plan, &output_dir.join(directory_name)) {
                Ok(outcome) => progress.record(seed, &outcome),
                Err(error) if error.is::<Cancelled>() && progress.is_conclusive() => break,
                Err(error) => {
                    // This removes the directory only if it is empty, so the results of earlier runs are kept.
                    let _ = fs::remove_dir(output_dir);
                    return Err(error);
                }
            }
        }
        if progress.is_as_expected() {
            let _ = fs::remove_dir_all(output_dir);
        }
        Ok(progress)
    }
}
