//! Runs several configurations under several faults with several seeds, for a page from which to choose one.
//!
//! ```text
//! options or file ─► Table ─compose─► Grid: a suite and expectations for each cell ─run─► Tally ─► Sweep
//! ```
//!
//! All cells are run with one seed before any gets the next. So a machine that changes its speed affects all of them
//! alike, and a sweep that is interrupted has as many cells as possible.
//!
//! Every cell gets one seed before any gets the next, so an interrupted sweep covers as much of the table as
//! possible. Baseline latency is measured before the first fault, excluding the first third of that time (at
//! most 2 s), in which clients connect. A run whose fault had no effect never shows that a property holds.

mod axes;
mod faults;
mod table;
mod tally;
mod theory;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Result;
use checker::History;
use results::sweep::Sweep;

pub(crate) use self::axes::Axes;
pub(crate) use self::faults::{Fault, Faults};
pub(crate) use self::table::Table;
use self::table::{Cell, Grid};
use self::tally::Tally;
use crate::plan::Plan;
use crate::run::judge::read_history;
use crate::trials::executor::Executor;
use crate::trials::{Outcome, Seeds, write_yaml};

/// How a sweep is carried out.
pub(crate) struct Runner {
    /// The seeds with which each cell is run.
    pub(crate) seeds: Seeds,
    /// The directory of the sweep.
    pub(crate) home: PathBuf,
    pub(crate) executor: Executor,
    /// The command that repeats the sweep.
    pub(crate) repeat: String,
}

impl Runner {
    /// Runs all cells, and calls `report` with a line for each run. Returns the results, and whether all runs could be
    /// made: those before a failure or a signal are not lost.
    pub(crate) fn execute(&self, grid: &Grid, report: impl Fn(&str)) -> (Sweep, Result<()>) {
        let (started, begun) = (jiff::Timestamp::now(), Instant::now());
        let mut tallies: Vec<Tally<'_>> = grid.cells.iter().map(Tally::new).collect();
        let tasks = itertools::iproduct!(self.seeds.iter(), 0..grid.cells.len());
        let (mut runs, all) = (0, tasks.size_hint().0);
        let work = |&(seed, at): &(u64, usize)| self.run(&grid.cells[at], seed);
        let ended = self.write_suites(grid).and_then(|()| {
            self.executor.for_each(tasks, work, |(seed, at), (outcome, history)| {
                runs += 1;
                let Cell { configuration, fault, .. } = &grid.cells[at];
                let left = begun.elapsed().mul_f64((all - runs) as f64 / runs as f64);
                let (verdict, left) = (outcome.verdict, minutes(left));
                report(&format!(
                    "{runs}/{all}  {configuration}, {fault}, seed {seed}: {verdict}{left}"
                ));
                tallies[at].add(seed, &self.link(&outcome.directory), &outcome.findings, &history);
                Ok(())
            })
        });
        let sweep = Sweep {
            format: Sweep::FORMAT,
            repeat: self.repeat.clone(),
            started,
            duration_ms: begun.elapsed().as_millis() as u64,
            jobs: self.executor.peak_jobs(),
            runs,
            missing_runs: all - runs,
            configurations: grid.configurations.clone(),
            faults: grid.faults.clone(),
            cells: tallies.iter().flat_map(Tally::results).collect(),
        };
        (sweep, ended)
    }

    fn directory(&self, cell: &Cell) -> PathBuf {
        self.home.join("cells").join(&cell.suite.suite)
    }

    fn write_suites(&self, grid: &Grid) -> Result<()> {
        grid.cells
            .iter()
            .try_for_each(|it| write_yaml(&it.suite, &self.directory(it).join("suite.yaml")))
    }

    /// Makes one run. Its history is read here, so that reading does not disturb the next run.
    fn run(&self, cell: &Cell, seed: u64) -> Result<(Outcome, History)> {
        let plan = Plan::resolve(cell.suite.clone(), seed);
        let outcome =
            self.executor.run_plan(&plan, &self.directory(cell).join(seed.to_string()))?;
        let files = results::RunDirectory::open(&outcome.directory)?;
        for node in cell.suite.node_names() {
            // The data of hundreds of clusters would fill the disk. If some stays, that does no harm.
            let _ = fs::remove_dir_all(files.node(&node).join("data"));
        }
        Ok((outcome, read_history(&files.history())?))
    }

    /// Returns the path of a run relative to the sweep, so that links still work after the directory was moved.
    fn link(&self, run: &Path) -> String {
        run.strip_prefix(&self.home).unwrap_or(run).display().to_string()
    }
}

fn minutes(left: Duration) -> String {
    match left.as_secs() / 60 {
        0 => String::new(),
        minutes => format!("; {minutes} min left"),
    }
}
