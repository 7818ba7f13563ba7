//! `schism sweep`: runs several configurations of a database under several faults, so that users can compare them.
//!
//! A [`Table`] lists configurations (rows) and faults (columns). It expands to a [`Grid`], in which each [`Cell`] is
//! the suite for one row and column. Each cell runs once per seed, and a [`CellTally`] combines its verdicts. All cells
//! run with one seed before any gets the next, so changes in the machine's speed affect all of them alike. The module
//! [`matrix`] is a variant that measures no latencies, and only compares each cell's verdict with a predicted one.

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
pub use self::dynamo::{DynamoOptions, SweepSubject};
pub use self::faults::{Fault, FaultSelection};
pub use self::grid::{Cell, Grid};
pub use self::table::Table;
pub use self::tally::CellTally;
pub use self::vary::{Variation, vary};

/// Runs the cells of a grid, and collects their measurements.
pub struct SweepRunner {
    /// The seeds with which each cell is run.
    pub seeds: Seeds,
    /// The output directory, with the run directories below `cells/`.
    pub output_dir: PathBuf,
    /// Starts and stops the runs.
    pub executor: Executor,
    /// The command line that reproduces the sweep, for its report.
    pub reproduce_command: String,
}

/// The results of the runs that finished.
pub struct Measurements {
    /// The verdicts, availability and latencies of each cell, as saved in `sweep.json`.
    pub sweep: Sweep,
    /// The raw measurements behind each cell of `sweep`, in the same order.
    pub samples: Vec<Samples>,
}

impl SweepRunner {
    /// Runs all cells, and calls `report` with a progress line for each run. Returns the results of the finished runs,
    /// together with the error or signal that stopped the sweep early, if any.
    pub fn execute(&self, grid: &Grid, report: impl Fn(&str)) -> (Measurements, Result<()>) {
        let started_at = jiff::Timestamp::now();
        let start = Instant::now();
        let mut tallies = grid.cells.iter().map(CellTally::new).collect_vec();
        let mut samples = BTreeMap::<(usize, &str), Samples>::new(); // By cell index and keyspace.
        let tasks = iproduct!(self.seeds.iter(), 0..grid.cells.len());
        let total = tasks.size_hint().0;
        let mut runs = 0;
        let cells_dir = self.output_dir.join("cells");
        let directories: Result<Vec<_>> =
            grid.cells.iter().map(|cell| cell.write_suite(&cells_dir)).collect();
        let sweep_result = directories.and_then(|directories| {
            let run_cell = |&(seed, index): &(u64, usize)| {
                self.run(&grid.cells[index], seed, &directories[index])
            };
            self.executor.for_each(tasks, run_cell, |(seed, index), (outcome, history)| {
                runs += 1;
                let cell = &grid.cells[index];
                let time_left =
                    format_time_left(start.elapsed().mul_f64((total - runs) as f64 / runs as f64));
                let result = tallies[index].describe(&outcome);
                report(&format!(
                    "{runs}/{total}  {}, seed {seed}: {result}{time_left}",
                    cell.title()
                ));
                tallies[index].add(seed, &outcome);
                let keyspaces = cell.suite.workloads.iter().map(|it| it.workload.keyspace());
                for keyspace in keyspaces.unique() {
                    let empty = || {
                        Samples::new(&cell.suite.cluster.datacentres, grid.detection_timeout)
                            .with_warm_up(cell.warm_up)
                    };
                    samples.entry((index, keyspace)).or_insert_with(empty).add(&history, keyspace);
                }
                Ok(())
            })
        });
        let cells = samples.iter().map(|(&(index, keyspace), it)| {
            tallies[index].summarize(keyspace, it, &self.output_dir)
        });
        let sweep = Sweep {
            format: Sweep::FORMAT,
            repeat: self.reproduce_command.clone(),
            started: started_at,
            duration_ms: start.elapsed().as_millis() as u64,
            jobs: self.executor.peak_jobs(),
            runs,
            missing_runs: total - runs,
            configurations: grid.configurations.clone(),
            faults: grid.faults.clone(),
            cells: cells.collect(),
        };
        (Measurements { sweep, samples: samples.into_values().collect() }, sweep_result)
    }

    /// Runs `cell` with one seed. Parses the history here, because parsing it during the next run would slow that run.
    fn run(&self, cell: &Cell, seed: u64, directory: &Path) -> Result<(RunOutcome, History)> {
        let plan = Plan::resolve(cell.suite.clone(), seed);
        let outcome = self.executor.run_plan(&plan, &directory.join(seed.to_string()))?;
        let files = RunDirectory::open(&outcome.directory)?;
        for node in cell.suite.node_names() {
            // The data of hundreds of clusters would fill the disk. A failure to remove it is harmless.
            let _ = fs::remove_dir_all(files.node(&node).join("data"));
        }
        Ok((outcome, read_history(&files.history())?))
    }
}

fn format_time_left(time_left: Duration) -> String {
    match time_left.as_secs() / 60 {
        0 => String::new(),
        minutes => format!("; {minutes} min left"),
    }
}

// Linking `harness` registers the targets and faults by name, which tests need in order to parse suites.
#[cfg(test)]
use harness as _;
