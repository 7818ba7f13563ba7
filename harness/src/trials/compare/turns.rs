//! Runs two suites alternately, so that both see the machine in the same state.
//!
//! ```text
//! TIME/before/0001/SUITE/RUN    TIME/after/0001/SUITE/RUN    the first round
//! ```

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::Run;
use crate::trials::execute;

/// Names of the directories of both sides.
const SIDES: [&str; 2] = ["before", "after"];

/// Two suites to run alternately.
pub(crate) struct Turns {
    /// `run` or `bench`.
    pub(crate) command: &'static str,
    pub(crate) suites: [String; 2],
    pub(crate) rounds: u64,
    /// Seed of the first round. Both sides have the same in each round.
    pub(crate) first_seed: u64,
    /// Further options for each run.
    pub(crate) words: Vec<String>,
    /// The directory for all runs, which must not exist yet.
    pub(crate) runs: PathBuf,
}

impl Turns {
    /// Returns the directory of each side.
    pub(crate) fn sides(&self) -> [PathBuf; 2] {
        SIDES.map(|side| self.runs.join(side))
    }

    /// Returns the directory above both sides and the number of the round if `run` was made by such a comparison.
    pub(super) fn round(run: &Run) -> Option<(&Path, u64)> {
        let mut above = run.directory.ancestors().skip(2);
        let round = above.next()?.file_name()?.to_str()?.parse().ok()?;
        let side = above.next()?;
        let is_side = SIDES.iter().any(|name| side.ends_with(name));
        is_side.then_some((side.parent()?, round))
    }

    /// Carries out all rounds, and calls `hear` with the number of each.
    pub(crate) fn carry_out(&self, mut hear: impl FnMut(u64)) -> Result<()> {
        let program = std::env::current_exe()?;
        let sides = self.sides();
        for round in 0..self.rounds {
            // Each side is first in every other round, because a run may profit from the one before.
            let first = (round % 2) as usize;
            for side in [first, 1 - first] {
                self.run(&program, side, round, &sides[side])?;
            }
            hear(round + 1);
        }
        Ok(())
    }

    fn run(&self, program: &Path, side: usize, round: u64, runs: &Path) -> Result<()> {
        let seed = self.first_seed.wrapping_add(round).to_string();
        let mut words =
            vec![self.command.to_owned(), self.suites[side].clone(), "--seed".to_owned(), seed];
        words.extend(self.words.iter().cloned());
        // Numbers of equal length, so that the runs are read in this order.
        execute(program, &words, &runs.join(format!("{:04}", round + 1)))?;
        Ok(())
    }
}
