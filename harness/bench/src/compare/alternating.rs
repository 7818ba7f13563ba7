//! Runs two suites alternately, so that both see the machine in the same state.
//!
//! ```text
//! TIME/before/0001/SUITE/RUN    TIME/after/0001/SUITE/RUN    the first round
//! ```

use std::path::{Path, PathBuf};

use anyhow::Result;
use batch::Seeds;
use batch::executor::Executor;
use batch::subject::RunSubject;

use super::ComparedRun;

/// Names of the directories of both sides.
const SIDES: [&str; 2] = ["before", "after"];

/// Two suites to run alternately, or only the second.
pub struct AlternatingRuns {
    /// The baseline, unless only the second side is run.
    pub before: Option<RunSubject>,
    /// The candidate.
    pub after: RunSubject,
    /// The seed of each round, for both sides.
    pub seeds: Seeds,
    /// Starts and stops the runs.
    pub executor: Executor,
    /// The directory for all runs.
    pub runs: PathBuf,
}

impl AlternatingRuns {
    /// Returns the directory of each side.
    pub fn sides(&self) -> [PathBuf; 2] {
        SIDES.map(|side| self.runs.join(side))
    }

    /// Returns the directory above both sides and the number of the round if `run` was made by such a comparison.
    pub(super) fn round(run: &ComparedRun) -> Option<(&Path, u64)> {
        let mut above = run.directory.ancestors().skip(2);
        let round = above.next()?.file_name()?.to_str()?.parse().ok()?;
        let side = above.next()?;
        let is_side = SIDES.iter().any(|name| side.ends_with(name));
        is_side.then_some((side.parent()?, round))
    }

    /// Whether the run in `directory` is of the first side of a comparison at or below `top`.
    pub(super) fn is_baseline_below(directory: &Path, top: &Path) -> bool {
        let side = directory.ancestors().nth(3);
        side.is_some_and(|side| side.ends_with(SIDES[0]) && side != top && side.starts_with(top))
    }

    /// Returns the directory above both sides, if the run in `directory` is of the second.
    pub(super) fn home_of_new(directory: &Path) -> Option<&Path> {
        directory.ancestors().nth(3).filter(|side| side.ends_with(SIDES[1]))?.parent()
    }

    /// Runs all rounds, and calls `on_round` when one has ended.
    pub fn execute(&self, mut on_round: impl FnMut()) -> Result<()> {
        let work = |&(round, seed): &(usize, u64)| {
            // Each side is first in every other round, because a run may profit from the one before.
            [round % 2, 1 - round % 2].into_iter().try_for_each(|side| {
                let Some(subject) = [self.before.as_ref(), Some(&self.after)][side] else {
                    return Ok(());
                };
                // Numbers of equal length, so that the runs are read in this order.
                let directory = self.sides()[side].join(format!("{:04}", round + 1));
                self.executor.run(&subject.job(seed, directory))?.require_verdict()
            })
        };
        self.executor.for_each(self.seeds.iter().enumerate(), work, |_, ()| {
            on_round();
            Ok(())
        })
    }
}
