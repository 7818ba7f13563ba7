//! Executes the cells of a table: each cell is run repeatedly, in separate processes, until its
//! predictions are decided.

use std::collections::BTreeMap;
use std::fmt;

use anyhow::Result;
use checker::Verdict;

use super::tally::{Budget, Tally};
use super::{Cell, Matrix};
use crate::trials::search::{NextRun, Progress, Search};
use crate::trials::{Outcome, write_yaml};

/// Runs the cells of `matrix` with these `numbers`, and calls `print` with a line for each. Returns the results
/// so far, and whether all cells were run.
pub(crate) fn run_cells(
    search: &Search,
    matrix: &Matrix,
    numbers: &[usize],
    print: impl Fn(&str),
) -> (BTreeMap<usize, Tally>, Result<()>) {
    let mut tallies = BTreeMap::new();
    let work = |&number: &usize| {
        let Cell { suite, predictions, .. } = &matrix.cells[number];
        let home = search.runs.join(&suite.suite);
        write_yaml(suite, &home.join("suite.yaml"))?;
        search.repeat(suite, &home, Tally::new(predictions))
    };
    let result = search.executor.for_each(numbers.iter().copied(), work, |number, tally| {
        let Cell { row, column, .. } = &matrix.cells[number];
        let column = crate::plan::aliases::COLUMNS.documented(column);
        print(&format!("{}/{}  {row}, {column}: {tally}", tallies.len() + 1, numbers.len()));
        tallies.insert(number, tally);
        Ok(())
    });
    (tallies, result)
}

impl Progress for Tally {
    /// The seeds of `search` test the properties that should hold. The search for a violation continues past them.
    fn next_run(&self, search: &Search) -> Option<NextRun> {
        let budget = Budget { runs: search.seeds.count(), timeout: search.timeout };
        let seed = search.seeds.first.wrapping_add(self.runs);
        (!self.is_over(&budget)).then(|| NextRun { seed, directory_name: seed.to_string() })
    }

    fn record(&mut self, seed: u64, outcome: &Outcome) {
        self.add(seed, outcome);
    }

    fn is_as_expected(&self) -> bool {
        self.verdict() == Verdict::Valid
    }

    fn is_conclusive(&self) -> bool {
        self.has_unexpected_violation()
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
