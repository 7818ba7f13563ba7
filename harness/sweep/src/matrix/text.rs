//! Formats the results of `schism matrix` as a table. Each *cell* tests one configuration (row) under one fault
//! (column), and has a *prediction* of whether each property holds. A sentence below the table explains each mismatch.

use std::collections::BTreeMap;

use checker::{Verdict, pluralize};
use itertools::Itertools as _;
use results::sweep::Expected;

use crate::prediction::Prediction;
use crate::{Cell, CellTally, Grid};

const ALL_KEYSPACES: Option<&str> = None;
const MISMATCH_MARK: &str = "!!";
const LEGEND: &str =
    "✓ held, ✗ violated, ? unknown, ~ no prediction, · not run; !! not as predicted";

/// Formats `tallies`: the results of the runs of each cell, by its index in `grid.cells`. Omits rows without results.
pub fn render(grid: &Grid, tallies: &BTreeMap<usize, CellTally<'_>>) -> String {
    let columns = grid.faults.iter().map(|fault| fault.name.as_str());
    let mut lines = vec![["row"].into_iter().chain(columns).map(str::to_owned).collect_vec()];
    for row in grid.cells.iter().enumerate().collect_vec().chunks(grid.faults.len()) {
        if row.iter().any(|(index, _)| tallies.contains_key(index)) {
            let cells = row.iter().map(|(index, cell)| format_cell(cell, tallies.get(index)));
            lines.push([row[0].1.configuration.clone()].into_iter().chain(cells).collect());
        }
    }
    let mismatches = tallies.values().flat_map(describe_mismatches).join("\n");
    let table = results::align_columns(/* indent */ "", &lines, /* right-aligned */ 0..0);
    let text = format!("{table}\n{LEGEND}\n\n{mismatches}");
    text.trim_end().to_owned()
}

fn format_cell(cell: &Cell, tally: Option<&CellTally<'_>>) -> String {
    match tally {
        None if cell.predictions.is_empty() => "~".to_owned(),
        None => "·".to_owned(),
        Some(tally) => {
            cell.predictions.iter().map(|prediction| format_property(tally, prediction)).join(" ")
        }
    }
}

/// Formats one property, such as `LIN` (linearizability): `LIN✗` if violated as predicted, `!!LIN✓` if it held instead.
fn format_property(tally: &CellTally<'_>, prediction: &Prediction) -> String {
    let property = &prediction.property;
    let mark = if tally.is_violated(prediction) { '✗' } else { '✓' };
    // `Valid` here means that the runs confirmed the prediction, even if the prediction was a violation.
    match tally.agreement_with(prediction) {
        Verdict::Valid => format!("{property}{mark}"),
        Verdict::Invalid => format!("{MISMATCH_MARK}{property}{mark}"),
        Verdict::Unknown => format!("{property}?"),
    }
}

/// Returns a sentence for each prediction that was not confirmed.
pub fn describe_mismatches(tally: &CellTally<'_>) -> Vec<String> {
    let describe = |prediction: &Prediction| {
        let result = match (tally.agreement_with(prediction), &prediction.expected) {
            (Verdict::Valid, _) => return None,
            (Verdict::Unknown, _) => "unknown in every run".to_owned(),
            (Verdict::Invalid, Expected::Breaks(reason)) => {
                format!(
                    "predicted to be violated ({reason}), but held in {}",
                    format_run_count(tally)
                )
            }
            (Verdict::Invalid, _) => {
                format!("predicted to hold, but {}", first_violation(tally, prediction)?)
            }
        };
        let property = match prediction.property.as_str() {
            "" => "every property", // A prediction that names no property applies to all.
            property => property,
        };
        Some(format!("{MISMATCH_MARK} {}: {property} was {result}", tally.cell.title()))
    };
    tally.cell.predictions.iter().filter_map(describe).collect()
}

fn first_violation(tally: &CellTally<'_>, prediction: &Prediction) -> Option<String> {
    tally.runs.iter().find_map(|(seed, run)| {
        let mut single_checkers = prediction.checkers.chunks(1); // `verdict` takes a slice of checkers.
        let checker =
            single_checkers.find(|it| run.verdict(ALL_KEYSPACES, it) == Verdict::Invalid)?;
        Some(format!("{} found a violation with seed {seed}", checker[0]))
    })
}

pub(super) fn progress_line(tally: &CellTally<'_>) -> String {
    let agreement = match tally.agreement() {
        Verdict::Valid => "as predicted",
        Verdict::Unknown => "UNKNOWN",
        Verdict::Invalid => "NOT AS PREDICTED",
    };
    format!(
        "{}: {agreement}, {} in {:.1?}",
        tally.cell.title(),
        format_run_count(tally),
        tally.total_time
    )
}

/// Formats the number of runs: `1 run`, `3 runs`, `3 runs of which 1 had no verdict`.
fn format_run_count(tally: &CellTally<'_>) -> String {
    let runs = format!("{} {}", tally.run_count(), pluralize("run", tally.run_count()));
    let inconclusive = tally.runs.values().filter(|run| {
        let mut predictions = tally.cell.predictions.iter();
        predictions.any(|it| run.verdict(ALL_KEYSPACES, &it.checkers) == Verdict::Unknown)
    });
    match inconclusive.count() {
        0 => runs,
        count => format!("{runs} of which {count} had no verdict"),
    }
}
