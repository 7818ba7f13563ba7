//! The selftest: does the harness find planted bugs, and report nothing for a healthy store?
//!
//! Each planted bug has a suite in which a given checker must find it. The healthy twin is the same
//! suite without the bug, and must be valid with the same seeds. A harness that has never found a
//! bug has proven nothing, and one with false alarms is soon ignored.
//!
//! ```text
//! bug × seed ─┬─► hunt: runs until the checker finds it, or time is up ─► seconds and operations it took
//!             └─► twin: one run ─► valid?                               ─► a Row of the table
//! ```

mod hunt;
mod row;
mod table;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use store::Bug;

use hunt::Hunt;

use crate::trials::queue::work_off;

pub(crate) use row::Row;
pub(crate) use table::table;

/// The parameters of a selftest.
#[derive(Clone, Debug)]
pub(crate) struct Selftest {
    /// The bugs to test.
    pub(crate) bugs: Vec<Bug>,
    /// The seeds to start from.
    pub(crate) seeds: std::ops::RangeInclusive<u64>,
    /// How long runs are repeated for each bug and seed until the bug is found.
    pub(crate) patience: Duration,
    /// Number of runs at the same time.
    pub(crate) jobs: usize,
    /// Directory for runs. Only those with an unexpected result are kept.
    pub(crate) runs: PathBuf,
    /// Further arguments of each run.
    pub(crate) words: Vec<String>,
}

impl Selftest {
    /// Executes the selftest. Calls `tell` with a line for each trial.
    pub(crate) fn carry_out(&self, tell: impl Fn(&str)) -> Result<Vec<Row>> {
        let program = std::env::current_exe().context("failed to find the schism binary")?;
        fs::create_dir_all(&self.runs)
            .with_context(|| format!("failed to create {}", self.runs.display()))?;
        let mut rows: BTreeMap<Bug, Row> =
            self.bugs.iter().map(|&bug| (bug, Row::new(bug))).collect();
        let hunts = self.hunts();
        let (mut done, all) = (0, hunts.len());
        let work = |hunt: &Hunt| hunt.carry_out(&program, self);
        work_off(hunts, self.jobs, work, |hunt, report| {
            done += 1;
            let repeat = if report.is_as_it_should() { String::new() } else { hunt.repeat() };
            tell(&format!("{done}/{all}  {hunt}: {report}{repeat}"));
            rows.entry(hunt.bug).or_insert_with(|| Row::new(hunt.bug)).add(&report);
        })?;
        // This fails if any runs were kept in the directory, which is intended.
        let _ = fs::remove_dir(&self.runs);
        Ok(rows.into_values().collect())
    }

    /// Returns all trials, ordered by seed, so that a selftest which is stopped early has tried
    /// every bug.
    fn hunts(&self) -> Vec<Hunt> {
        let bugs = |seed| self.bugs.iter().map(move |&bug| (bug, seed));
        let pairs = self.seeds.clone().flat_map(bugs);
        pairs
            .flat_map(|(bug, seed)| [false, true].map(|is_healthy| Hunt { bug, seed, is_healthy }))
            .collect()
    }
}
