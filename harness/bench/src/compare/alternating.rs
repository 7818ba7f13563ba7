//! Runs a baseline (*before*) and a candidate (*after*) alternately, so that both *sides* see the same machine state.
//!
//! A *round* is one run of each side. The runs of round 1 are in `before/0001/SUITE/RUN` and `after/0001/SUITE/RUN`.

use std::path::{Path, PathBuf};

use anyhow::Result;
use batch::Seeds;
use batch::executor::Executor;
use batch::subject::RunSubject;

use super::ComparedRun;

const BEFORE: &str = "before";
const AFTER: &str = "after";
const SIDES: [&str; 2] = [BEFORE, AFTER];

/// The settings for running a baseline and a candidate in rounds, or the candidate alone.
pub struct AlternatingRuns {
    /// The suite or benchmark of the baseline. `None` if only the candidate is run.
    pub before: Option<RunSubject>,
    /// The suite or benchmark of the candidate.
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

    /// If `run` was made by alternating runs, returns the directory that holds both sides, and the round's number.
    pub(super) fn round(run: &ComparedRun) -> Option<(&Path, u64)> {
        let mut parents = run.directory.ancestors().skip(2); // Skips `RUN` and `SUITE`.
        let round = parents.next()?.file_name()?.to_str()?.parse().ok()?;
        let side = parents.next()?;
        let is_side = SIDES.iter().any(|name| side.ends_with(name));
        is_side.then_some((side.parent()?, round))
    }

    /// Whether the run in `directory` belongs to the baseline of a comparison stored at or below `root`.
    pub(super) fn is_baseline_below(directory: &Path, root: &Path) -> bool {
        let side = directory.ancestors().nth(3); // Skips `RUN`, `SUITE` and the round.
        side.is_some_and(|side| side.ends_with(BEFORE) && side != root && side.starts_with(root))
    }

    /// If the run in `directory` belongs to a candidate, returns the directory that holds both sides.
    pub(super) fn comparison_directory(directory: &Path) -> Option<&Path> {
        directory.ancestors().nth(3).filter(|side| side.ends_with(AFTER))?.parent()
    }

    /// Runs all rounds, and calls `on_round` when one has ended.
    pub fn execute(&self, mut on_round: impl FnMut()) -> Result<()> {
        let run_round = |&(round, seed): &(usize, u64)| {
            // The sides take turns to go first, because the second run may benefit from warm caches.
            let side_order = if round % 2 == 0 { [0, 1] } else { [1, 0] }; // Indices into `SIDES`.
            side_order.into_iter().try_for_each(|side: usize| {
                let Some(subject) = [self.before.as_ref(), Some(&self.after)][side] else {
                    return Ok(());
                };
                // Zero-padded, so that sorting the directories by name gives the order of the rounds.
                let directory = self.sides()[side].join(format!("{:04}", round + 1));
                self.executor.run(&subject.job(seed, directory))?.require_verdict()
            })
        };
        self.executor.for_each(self.seeds.iter().enumerate(), run_round, |_, ()| {
            on_round();
            Ok(())
        })
    }
}
