//! Measures how often each defect is found without a retry. `cargo ci nightly calibration` runs this module.

use std::collections::BTreeMap;
use std::{env, fs};

use itertools::Itertools as _;

use super::case::Outcome;
use super::table::Table;
use super::{is_selected, objects, run_all, selected_launches, workspace_with_c_server};
use crate::runner::restart_timeout;
use crate::workspace::project;

#[test]
#[ignore = "slow tier"]
fn every_defect_is_found_at_the_first_attempt_nine_times_in_ten() {
    let seeds: usize = env::var("SCHISM_TEST_SEEDS").map_or(10, |it| it.parse().unwrap());
    let here = workspace_with_c_server();
    let table = Table::read();
    let runs = selected_launches(&table).into_iter().cartesian_product(1..=seeds).collect_vec();
    let mut attempts = run_all(&runs, |&((row, launch), seed), name| {
        restart_timeout();
        let (_, defective) = &table.cases(row, launch)[0];
        let (outcome, transcript) = defective.attempt(&here, name, seed, 1);
        if outcome != Outcome::Found {
            eprintln!("{}, seed {seed}: {outcome:?}\n{transcript}", row.title(launch));
        }
        (row.title(launch), outcome == Outcome::Found)
    });
    if is_selected(&["objects"]) {
        let results = (1..=seeds).flat_map(|seed| {
            restart_timeout();
            objects::attempt(&here, seed)
        });
        attempts
            .extend(results.map(|(defect, is_found)| (format!("none {defect} objects"), is_found)));
    }
    assert!(!attempts.is_empty(), "no case is selected");
    let mut counts = BTreeMap::<String, usize>::new();
    for (title, is_found) in attempts {
        *counts.entry(title).or_default() += usize::from(is_found);
    }
    let rates =
        counts.iter().map(|(title, found)| format!("{found:2}/{seeds}  {title}")).join("\n");
    eprintln!("{rates}");
    if env::var_os("SCHISM_UPDATE_DOCS").is_some() && is_selected(&[]) {
        fs::write(project("ci/calibration/rates.txt"), rates + "\n").unwrap();
    }
    counts.retain(|_, found| *found * 10 < seeds * 9);
    assert!(counts.is_empty(), "found with too few of {seeds} seeds: {counts:#?}");
}
