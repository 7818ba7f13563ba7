//! Executes the cells of a table: each cell is run repeatedly, in separate processes, until its
//! predictions are decided.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use checker::Verdict;

use super::tally::{Patience, Tally};
use super::{Cell, Matrix};
use crate::plan::Plan;
use crate::trials::executor::{Executor, Stop};
use crate::trials::{Seeds, write_yaml};

/// The parameters of a survey.
#[derive(Clone, Debug)]
pub(crate) struct Survey {
    /// The seeds that test a property that should hold. The search for a violation continues past them.
    pub(crate) seeds: Seeds,
    /// How long each cell is searched for a predicted violation.
    pub(crate) timeout: Duration,
    /// Directory for runs. Only those of cells that were not as predicted are kept.
    pub(crate) runs: PathBuf,
    pub(crate) executor: Executor,
}

impl Survey {
    /// Runs the cells of `matrix` with these `numbers`, and calls `print` with a line for each. Returns the results
    /// so far, and whether all cells were run.
    pub(crate) fn execute(
        &self,
        matrix: &Matrix,
        numbers: &[usize],
        print: impl Fn(&str),
    ) -> (BTreeMap<usize, Tally>, Result<()>) {
        let mut tallies = BTreeMap::new();
        let work = |&number: &usize| self.run_cell(&matrix.cells[number]);
        let result = self.executor.for_each(numbers.iter().copied(), work, |number, tally| {
            let Cell { row, column, .. } = &matrix.cells[number];
            let column = crate::plan::aliases::COLUMNS.documented(column);
            print(&format!("{}/{}  {row}, {column}: {tally}", tallies.len() + 1, numbers.len()));
            tallies.insert(number, tally);
            Ok(())
        });
        // This fails if any runs were kept in the directory, which is intended.
        let _ = fs::remove_dir(&self.runs);
        (tallies, result)
    }

    fn run_cell(&self, cell: &Cell) -> Result<Tally> {
        let home = self.runs.join(&cell.suite.suite);
        write_yaml(&cell.suite, &home.join("suite.yaml"))?;
        let mut tally = Tally::new(&cell.predictions);
        while !tally.is_over(&Patience { runs: self.seeds.count(), hunt: self.timeout }) {
            let seed = self.seeds.first.wrapping_add(tally.runs);
            let plan = Plan::resolve(cell.suite.clone(), seed);
            match self.executor.run_plan(&plan, &home.join(seed.to_string())) {
                Err(error) if error.is::<Stop>() && tally.has_unexpected_violation() => break,
                outcome => tally.add(seed, &outcome?),
            }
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
