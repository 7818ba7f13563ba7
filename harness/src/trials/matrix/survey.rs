//! Executes the cells of a table: each cell is run repeatedly, in separate processes, until its
//! predictions are decided.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use checker::Verdict;

use super::tally::{Patience, Tally};
use super::{Cell, Matrix};
use crate::trials;
use crate::trials::queue::work_off;

/// The parameters of a survey.
#[derive(Clone, Debug)]
pub(crate) struct Survey {
    /// Seed of the first run of each cell. Later runs count up from it.
    pub(crate) first_seed: u64,
    /// How long each cell is tried.
    pub(crate) patience: Patience,
    /// Number of runs at the same time.
    pub(crate) jobs: usize,
    /// Directory for runs. Only those of cells that were not as predicted are kept.
    pub(crate) runs: PathBuf,
    /// Further arguments of each run.
    pub(crate) words: Vec<String>,
}

impl Survey {
    /// Runs the cells of `matrix` with these `numbers`. Calls `tell` with a line for each.
    pub(crate) fn carry_out(
        &self,
        matrix: &Matrix,
        numbers: &[usize],
        tell: impl Fn(&str),
    ) -> Result<BTreeMap<usize, Tally>> {
        let program = std::env::current_exe().context("failed to find the schism binary")?;
        let mut tallies = BTreeMap::new();
        let work = |&number: &usize| self.try_out(&program, &matrix.cells[number]);
        work_off(numbers.iter().copied(), self.jobs, work, |number, tally| {
            let Cell { row, column, .. } = &matrix.cells[number];
            tell(&format!("{}/{}  {row}, {column}: {tally}", tallies.len() + 1, numbers.len()));
            tallies.insert(number, tally);
        })?;
        // This fails if any runs were kept in the directory, which is intended.
        let _ = fs::remove_dir(&self.runs);
        Ok(tallies)
    }

    fn try_out(&self, program: &Path, cell: &Cell) -> Result<Tally> {
        let home = self.runs.join(&cell.suite.suite);
        let suite = trials::write_suite(&home, &cell.suite)?;
        let mut tally = Tally::new(&cell.predictions);
        while !tally.is_over(&self.patience) {
            let seed = self.first_seed.wrapping_add(tally.runs);
            let mut words = vec!["run".to_owned(), suite.display().to_string()];
            words.extend(["--seed".to_owned(), seed.to_string()]);
            words.extend(self.words.iter().cloned());
            let run = home.join(seed.to_string());
            tally.add(seed, &trials::carry_out(program, &words, &run)?);
        }
        if tally.verdict() == Verdict::Valid {
            // If the directory cannot be removed, it does no harm.
            let _ = fs::remove_dir_all(&home);
        }
        Ok(tally)
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let agree = match self.verdict() {
            Verdict::Valid => "as predicted",
            Verdict::Unknown => "UNKNOWN",
            Verdict::Invalid => "NOT AS PREDICTED",
        };
        write!(f, "{agree}, {} in {:.1?}", self.counted(), self.took)
    }
}
