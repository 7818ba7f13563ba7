//! Runs several configurations under several faults with several seeds, for a page from which to choose one.
//!
//! ```text
//! options or table file ─► Table ─┬─► Grid: a suite for each cell ─► tally ─┬─► Sweep, with measurements
//! suite and --vary ───────────────┘                                        └─► matrix of predictions
//! ```
//!
//! All cells are run with one seed before any gets the next. So a machine that changes its speed affects all of them
//! alike, and a sweep that is interrupted has as many cells as possible. [`matrix`] shares the table, the grid
//! and the tally, but runs each cell until its predictions are decided, and reads no histories.

mod axes;
mod dynamo;
mod faults;
mod grid;
pub mod matrix;
mod prediction;
mod table;
mod tally;
mod theory;
mod vary;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;
use batch::executor::Executor;
use batch::{RunOutcome, Seeds};
use checker::History;
use itertools::{Itertools as _, iproduct};
use plan::Plan;
use results::RunDirectory;
use results::sweep::{Samples, Sweep};
use run::checking::read_history;

pub use self::axes::Axes;
pub use self::dynamo::{DynamoTable, SweepSubject};
pub use self::faults::{Fault, Faults};
pub use self::grid::{Cell, Grid};
pub use self::table::Table;
pub use self::tally::CellTally;
pub use self::vary::{Variation, vary};

/// How a sweep is carried out.
pub struct SweepRunner {
    /// The seeds with which each cell is run.
    pub seeds: Seeds,
    /// The directory of the sweep.
    pub home: PathBuf,
    /// Starts and stops the runs.
    pub executor: Executor,
    /// The command that repeats the sweep.
    pub repeat: String,
}

/// The results of the runs that ended.
pub struct Measurements {
    /// The verdicts and figures of each cell, as they are saved.
    pub sweep: Sweep,
    /// The samples of each cell of `sweep`.
    pub samples: Vec<Samples>,
}

impl SweepRunner {
    /// Runs all cells, and calls `report` with a line for each run. Returns the results, and whether all runs could be
    /// made: those before a failure or a signal are not lost.
    pub fn execute(&self, grid: &Grid, report: impl Fn(&str)) -> (Measurements, Result<()>) {
        let started = jiff::Timestamp::now();
        let start = Instant::now();
        let mut tallies = grid.cells.iter().map(CellTally::new).collect_vec();
        let mut samples = BTreeMap::<(usize, &str), Samples>::new();
        let tasks = iproduct!(self.seeds.iter(), 0..grid.cells.len());
        let total = tasks.size_hint().0;
        let mut runs = 0;
        let directories: Result<Vec<_>> =
            grid.cells.iter().map(|cell| cell.write_suite(&self.home.join("cells"))).collect();
        let result = directories.and_then(|directories| {
            let work = |&(seed, index): &(u64, usize)| {
                self.run(&grid.cells[index], seed, &directories[index])
            };
            self.executor.for_each(tasks, work, |(seed, index), (outcome, history)| {
                runs += 1;
                let cell = &grid.cells[index];
                let left =
                    format_time_left(start.elapsed().mul_f64((total - runs) as f64 / runs as f64));
                let result = tallies[index].describe(&outcome);
                report(&format!("{runs}/{total}  {}, seed {seed}: {result}{left}", cell.title()));
                tallies[index].add(seed, &outcome);
                let keyspaces = cell.suite.workloads.iter().map(|it| it.workload.keyspace());
                for keyspace in keyspaces.unique() {
                    let empty = || {
                        Samples::new(&cell.suite.cluster.datacentres, grid.detection)
                            .after(cell.warm_up)
                    };
                    samples.entry((index, keyspace)).or_insert_with(empty).add(&history, keyspace);
                }
                Ok(())
            })
        });
        let cells = samples
            .iter()
            .map(|(&(index, keyspace), it)| tallies[index].summarize(keyspace, it, &self.home));
        let sweep = Sweep {
            format: Sweep::FORMAT,
            repeat: self.repeat.clone(),
            started,
            duration_ms: start.elapsed().as_millis() as u64,
            jobs: self.executor.peak_jobs(),
            runs,
            missing_runs: total - runs,
            configurations: grid.configurations.clone(),
            faults: grid.faults.clone(),
            cells: cells.collect(),
        };
        (Measurements { sweep, samples: samples.into_values().collect() }, result)
    }

    /// Makes one run. Its history is read here, so that reading does not disturb the next run.
    fn run(&self, cell: &Cell, seed: u64, directory: &Path) -> Result<(RunOutcome, History)> {
        let plan = Plan::resolve(cell.suite.clone(), seed);
        let outcome = self.executor.run_plan(&plan, &directory.join(seed.to_string()))?;
        let files = RunDirectory::open(&outcome.directory)?;
        for node in cell.suite.node_names() {
            // The data of hundreds of clusters would fill the disk. If some stays, that does no harm.
            let _ = fs::remove_dir_all(files.node(&node).join("data"));
        }
        Ok((outcome, read_history(&files.history())?))
    }
}

fn format_time_left(left: Duration) -> String {
    match left.as_secs() / 60 {
        0 => String::new(),
        minutes => format!("; {minutes} min left"),
    }
}

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
