//! `schism selftest`: checks that the harness finds *planted* bugs, which are deliberate bugs that can be switched on
//! in the bundled store, and that it reports nothing without them.
//!
//! Each bug has a suite in which a given checker must find it. The *control run* is the same suite without the bug, and
//! must be valid with the same seeds. A *trial* is one search for a bug, or one control run.
//!
//! ```text
//! bug × seed ─┬─► search: runs until the checker finds it, or time is up ─► seconds and operations it took
//!             └─► control run ─► valid?                                   ─► a row of the table
//! ```

mod row;
mod table;
mod trial;

use std::collections::BTreeMap;

use anyhow::Result;
use batch::seed_search::SeedSearch;
pub use row::SelftestRow;
use store::Bug;
pub use table::format_table;
use trial::SelftestTrial;

/// Runs two trials for each bug and seed, one with the bug and one control run, and calls `print` with a line for each.
/// Returns one row per bug, and the error that stopped the selftest early, if any.
pub fn run_trials(
    search: &SeedSearch,
    bugs: &[Bug],
    print: impl Fn(&str),
) -> (Vec<SelftestRow>, Result<()>) {
    // The seed is the outer loop, so that a selftest that stops early has still tried every bug.
    let trials = itertools::iproduct!(search.seeds.iter(), bugs, [false, true]);
    let trials = trials.map(|(seed, &bug, is_control)| SelftestTrial { bug, seed, is_control });
    let (mut rows, mut done, total) = (BTreeMap::new(), 0, trials.size_hint().0);
    let work = |trial: &SelftestTrial| trial.execute(search);
    let result = search.executor.for_each(trials, work, |trial, report| {
        done += 1;
        let repro_hint = if report.is_as_expected() { String::new() } else { trial.repro_hint() };
        print(&format!("{done}/{total}  {trial}: {report}{repro_hint}"));
        rows.entry(trial.bug).or_insert_with(|| SelftestRow::new(trial.bug)).add(&report);
        Ok(())
    });
    (rows.into_values().collect(), result)
}
