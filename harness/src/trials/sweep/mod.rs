//! Runs several configurations under several faults with several seeds, for a page from which to choose one.
//!
//! ```text
//! options or file ─► Table ─compose─► Grid: a suite and expectations for each cell ─run─► Tally ─► Sweep
//! ```
//!
//! All cells are run with one seed before any gets the next. So a machine that changes its speed affects all of them
//! alike, and a sweep that is interrupted has as many cells as possible.

mod axes;
mod faults;
mod table;
mod tally;
mod theory;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use checker::History;
use results::sweep::Sweep;

pub(crate) use self::axes::Axes;
pub(crate) use self::faults::{Fault, Faults};
pub(crate) use self::table::Table;
use self::table::{Cell, Grid};
use self::tally::Tally;
use crate::run::judge::read_history;
use crate::trials::queue::work_off;
use crate::trials::{self, Outcome};

/// How a sweep is carried out.
pub(crate) struct Runner {
    /// The seeds with which each cell is run.
    pub(crate) seeds: Vec<u64>,
    /// Number of runs at the same time.
    pub(crate) jobs: usize,
    /// The directory of the sweep.
    pub(crate) home: PathBuf,
    /// Further arguments of each run.
    pub(crate) words: Vec<String>,
    /// The command that repeats the sweep.
    pub(crate) repeat: String,
}

impl Runner {
    /// Runs all cells, and calls `report` with a line for each run. Returns the results, and whether all runs could be
    /// made: those before a failure or a signal are not lost.
    pub(crate) fn carry_out(&self, grid: &Grid, report: impl Fn(&str)) -> (Sweep, Result<()>) {
        let (started, begun) = (jiff::Timestamp::now(), Instant::now());
        let mut tallies: Vec<Tally<'_>> = grid.cells.iter().map(Tally::new).collect();
        let (mut runs, all) = (0, self.seeds.len() * grid.cells.len());
        let tasks =
            self.seeds.iter().flat_map(|&seed| (0..grid.cells.len()).map(move |at| (seed, at)));
        let work = |&(seed, at): &(u64, usize)| self.run(&grid.cells[at], seed);
        let ended = self.write_suites(grid).and_then(|()| {
            work_off(tasks, self.jobs, work, |(seed, at), (outcome, history)| {
                runs += 1;
                let Cell { configuration, fault, .. } = &grid.cells[at];
                let left = begun.elapsed().mul_f64((all - runs) as f64 / runs as f64);
                let (verdict, left) = (outcome.verdict, minutes(left));
                report(&format!(
                    "{runs}/{all}  {configuration}, {fault}, seed {seed}: {verdict}{left}"
                ));
                tallies[at].add(seed, &self.link(&outcome.directory), &outcome.findings, &history);
            })
        });
        let sweep = Sweep {
            format: Sweep::FORMAT,
            repeat: self.repeat.clone(),
            started,
            duration_ms: begun.elapsed().as_millis() as u64,
            jobs: self.jobs.min(all),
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
            .try_for_each(|it| trials::write_suite(&self.directory(it), &it.suite).map(drop))
    }

    /// Makes one run. Its history is read here, so that reading does not disturb the next run.
    fn run(&self, cell: &Cell, seed: u64) -> Result<(Outcome, History)> {
        let program = std::env::current_exe().context("failed to find the schism binary")?;
        let directory = self.directory(cell);
        let suite = directory.join(trials::SUITE_FILE).display().to_string();
        let words =
            [&["run".to_owned(), suite, "--seed".to_owned(), seed.to_string()], &self.words[..]];
        let outcome =
            trials::carry_out(&program, &words.concat(), &directory.join(seed.to_string()))?;
        let files = results::RunDirectory::open(&outcome.directory)?;
        for node in cell.suite.node_names() {
            // The data of hundreds of clusters would fill the disk. If some stays, that does no harm.
            let _ = fs::remove_dir_all(files.node(&node).join("data"));
        }
        Ok((outcome, read_history(&files.history())?))
    }

    /// Returns the path of a run relative to the sweep, so that links still work after the directory was moved.
    fn link(&self, run: &Path) -> String {
        let home = self.home.canonicalize().unwrap_or_default();
        run.strip_prefix(home).unwrap_or(run).display().to_string()
    }
}

fn minutes(left: Duration) -> String {
    match left.as_secs() / 60 {
        0 => String::new(),
        minutes => format!("; {minutes} min left"),
    }
}
