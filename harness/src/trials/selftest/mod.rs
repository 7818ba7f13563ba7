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

mod row;
mod table;
mod trial;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use store::Bug;

use trial::Hunt;

use crate::trials::Seeds;
use crate::trials::executor::Executor;

pub(crate) use row::Row;
pub(crate) use table::table;

/// The parameters of a selftest.
#[derive(Clone, Debug)]
pub(crate) struct Selftest {
    /// The bugs to test.
    pub(crate) bugs: Vec<Bug>,
    /// The seeds to start from.
    pub(crate) seeds: Seeds,
    /// How long runs are repeated for each bug and seed until the bug is found.
    pub(crate) timeout: Duration,
    /// Directory for runs. Only those with an unexpected result are kept.
    pub(crate) runs: PathBuf,
    pub(crate) executor: Executor,
}

impl Selftest {
    /// Executes the selftest, and calls `print` with a line for each trial. Returns the results so far, and whether
    /// all trials were made.
    pub(crate) fn execute(&self, print: impl Fn(&str)) -> (Vec<Row>, Result<()>) {
        // Seed by seed, so that a selftest that stops early has tried every bug.
        let hunts = itertools::iproduct!(self.seeds.iter(), &self.bugs, [false, true]);
        let hunts = hunts.map(|(seed, &bug, is_healthy)| Hunt { bug, seed, is_healthy });
        let (mut rows, mut done, all) = (BTreeMap::new(), 0, hunts.size_hint().0);
        let work = |hunt: &Hunt| hunt.execute(self);
        let result = self.executor.for_each(hunts, work, |hunt, report| {
            done += 1;
            let repeat = if report.is_as_it_should() { String::new() } else { hunt.repeat() };
            print(&format!("{done}/{all}  {hunt}: {report}{repeat}"));
            rows.entry(hunt.bug).or_insert_with(|| Row::new(hunt.bug)).add(&report);
            Ok(())
        });
        // This fails if any runs were kept in the directory, which is intended.
        let _ = fs::remove_dir(&self.runs);
        (rows.into_values().collect(), result)
    }
}
