//! `schism matrix`: tests the harness against a grid of configurations and faults whose verdicts are known in theory.
//!
//! A *cell* is one configuration under one kind of fault. It predicts which properties hold and which are violated, and
//! runs with new seeds until that is confirmed or refuted. This reveals both missed violations and false alarms.
//! A `CellTally` collects the results of one cell's runs. `SeedSearch` holds the seeds, time limit and executor.

mod text;

use std::collections::BTreeMap;

use anyhow::Result;
use batch::RunOutcome;
use batch::seed_search::{NextRun, SearchProgress, SeedSearch};
use checker::Verdict;

pub use self::text::{describe_mismatches, render};
use super::prediction::Prediction;
use super::{CellTally, Grid};

/// The YAML of the grid that is used if the user names none.
pub const DEFAULT_TABLE: &str = include_str!("../../../../ci/suites/matrix.yaml");
/// The keyspace filter for `CellTally::verdict` that selects the findings of every workload.
const ALL_KEYSPACES: Option<&str> = None;

/// Runs the cells of `grid` at `indexes`, and calls `print` with a line for each. Returns the results of
/// the finished cells by index, together with the error that stopped the others, if any.
pub fn run_cells<'g>(
    search: &SeedSearch,
    grid: &'g Grid,
    indexes: &[usize],
    print: impl Fn(&str),
) -> (BTreeMap<usize, CellTally<'g>>, Result<()>) {
    let mut tallies = BTreeMap::new();
    let work = |&index: &usize| {
        let cell = &grid.cells[index];
        let suite_file = cell.write_suite(&search.runs_dir)?;
        search.run_until_done(&cell.suite, &suite_file, CellTally::new(cell))
    };
    let result = search.executor.for_each(indexes.iter().copied(), work, |index, tally| {
        print(&format!("{}/{}  {}", tallies.len() + 1, indexes.len(), text::progress_line(&tally)));
        tallies.insert(index, tally);
        Ok(())
    });
    (tallies, result)
}

impl CellTally<'_> {
    /// Returns `Valid` if the runs confirm all predictions of the cell, `Invalid` if they refute one, else `Unknown`.
    pub fn agreement(&self) -> Verdict {
        Verdict::worst(self.cell.predictions.iter().map(|it| self.agreement_with(it)))
    }

    fn agreement_with(&self, prediction: &Prediction) -> Verdict {
        match self.verdict(ALL_KEYSPACES, &prediction.checkers) {
            Verdict::Unknown => Verdict::Unknown,
            verdict if (verdict == Verdict::Valid) == prediction.holds() => Verdict::Valid,
            _ => Verdict::Invalid,
        }
    }

    fn is_violated(&self, prediction: &Prediction) -> bool {
        self.verdict(ALL_KEYSPACES, &prediction.checkers) == Verdict::Invalid
    }
}

impl SearchProgress for CellTally<'_> {
    /// If a property should hold, each seed runs once. If it should be violated, runs go on until it is, or time is up.
    fn next_run(&self, search: &SeedSearch) -> Option<NextRun> {
        let runs = self.run_count();
        let needs_run = |prediction: &Prediction| {
            if prediction.holds() {
                runs < search.seeds.count() && !self.is_conclusive()
            } else {
                self.total_time < search.timeout && !self.is_violated(prediction)
            }
        };
        let seed = search.seeds.first.wrapping_add(runs);
        (runs == 0 || self.cell.predictions.iter().any(needs_run))
            .then(|| NextRun { seed, directory_name: seed.to_string() })
    }

    fn record(&mut self, seed: u64, outcome: &RunOutcome) {
        self.add(seed, outcome);
    }

    fn is_as_expected(&self) -> bool {
        self.agreement() == Verdict::Valid
    }

    /// Whether a property that should hold was violated, which no further run can undo.
    fn is_conclusive(&self) -> bool {
        self.cell.predictions.iter().any(|it| it.holds() && self.is_violated(it))
    }
}

#[cfg(test)]
mod tests;
