//! Formats the results as a table with a line for each row, followed by each cell in which run and
//! theory disagree.

use std::collections::BTreeMap;

use checker::Verdict;

use super::prediction::Fate;
use super::tally::{Sight, Tally};
use super::{Cell, Matrix};
use crate::plan::aliases::COLUMNS;

/// Prefix of results that theory did not predict.
const DISAGREES: &str = "!!";

const LEGEND: &str =
    "✓ held, ✗ violated, ? unknown, ~ no prediction, · not run; !! not as predicted";

/// Formats the results in `tallies`, which has the numbers of cells as keys. Rows without results
/// are left out.
pub(crate) fn grid(matrix: &Matrix, tallies: &BTreeMap<usize, Tally>) -> String {
    let columns = matrix.names(|cell| &cell.column);
    let mut lines: Vec<Vec<String>> = vec![
        [&["row"], &columns[..]]
            .concat()
            .into_iter()
            .map(|it| COLUMNS.documented(it).to_owned())
            .collect(),
    ];
    let cells: Vec<(usize, &Cell)> = matrix.cells.iter().enumerate().collect();
    for row in cells.chunks(columns.len()) {
        if row.iter().any(|(number, _)| tallies.contains_key(number)) {
            let seen = row.iter().map(|(number, cell)| seen(cell, tallies.get(number)));
            lines.push([row[0].1.row.clone()].into_iter().chain(seen).collect());
        }
    }
    let told = tallies.iter().flat_map(|(&number, tally)| complaints(&matrix.cells[number], tally));
    let told: Vec<String> = told.collect();
    let told = if told.is_empty() { String::new() } else { format!("\n\n{}", told.join("\n")) };
    format!("{}\n{LEGEND}{told}", results::align_columns("", &lines, 0..0))
}

fn seen(cell: &Cell, tally: Option<&Tally>) -> String {
    match tally {
        None if cell.predictions.is_empty() => "~".to_owned(),
        None => "·".to_owned(),
        Some(tally) => tally.sights.iter().map(mark).collect::<Vec<_>>().join(" "),
    }
}

/// Formats the result of one promise: `LIN✗`, or `!!LIN✓` if the promise was predicted to break.
fn mark(sight: &Sight) -> String {
    let promise = &sight.said.promise;
    let mark = if sight.broken.is_some() { Fate::Breaks } else { Fate::Holds }.mark();
    match sight.verdict() {
        Verdict::Valid => format!("{promise}{mark}"),
        Verdict::Invalid => format!("{DISAGREES}{promise}{mark}"),
        Verdict::Unknown => format!("{promise}?"),
    }
}

/// Returns a sentence for each prediction that was not confirmed.
pub(crate) fn complaints(cell: &Cell, tally: &Tally) -> Vec<String> {
    let told = |sight: &Sight| {
        let promise = match sight.said.promise.as_str() {
            "" => "every property",
            promise => promise,
        };
        let told = match (sight.verdict(), &sight.broken) {
            (Verdict::Valid, _) => return None,
            (_, Some((seed, checker))) => {
                format!(
                    "{promise} was predicted to hold, but {checker} found a violation with seed {seed}"
                )
            }
            (Verdict::Unknown, None) => {
                format!("{promise} was unknown in every run")
            }
            (Verdict::Invalid, None) => {
                let why = &sight.said.why;
                format!(
                    "{promise} was predicted to be violated ({why}), but held in {}",
                    tally.counted()
                )
            }
        };
        Some(format!("{DISAGREES} {}, {}: {told}", cell.row, COLUMNS.documented(&cell.column)))
    };
    tally.sights.iter().filter_map(told).collect()
}

#[cfg(test)]
mod tests {
    use super::super::Prediction;
    use super::super::tally::tests::{outcome, said};
    use super::*;
    use crate::plan::suite::{EMBEDDED, Suite};

    fn cell(row: &str, column: &str, predictions: &[Prediction]) -> Cell {
        let suite = Suite::parse("smoke", EMBEDDED[0].text).expect("the embedded suite is valid");
        let (row, column) = (row.to_owned(), column.to_owned());
        Cell { row, column, suite, predictions: predictions.to_vec() }
    }

    #[test]
    fn what_was_seen_stands_in_the_table_and_what_nobody_predicted_stands_out() {
        let (searched, kept) = ("linearizability", "lost-writes");
        let inversion = said("LIN", searched, Fate::Breaks, "inversion");
        let lossless = said("NLW", kept, Fate::Holds, "");
        let all = said("", searched, Fate::Holds, "");
        let cells = vec![
            cell("lww", "calm", &[]),
            cell("lww", "cut", &[inversion.clone(), lossless.clone()]),
            cell("lww", "wipe", &[inversion, lossless.clone()]),
            cell("abd", "calm", std::slice::from_ref(&all)),
            cell("abd", "cut", &[all]),
            cell("abd", "wipe", std::slice::from_ref(&lossless)),
            cell("weak", "calm", &[]),
            cell("weak", "cut", std::slice::from_ref(&lossless)),
            cell("weak", "wipe", &[lossless]),
        ];
        let matrix = Matrix { cells };
        let seen = |number: usize, findings: &[_]| {
            let mut tally = Tally::new(&matrix.cells[number].predictions);
            tally.add(7, &outcome(findings));
            (number, tally)
        };
        let tallies = BTreeMap::from([
            seen(1, &[(searched, Verdict::Invalid), (kept, Verdict::Valid)]),
            seen(2, &[(searched, Verdict::Valid), (kept, Verdict::Invalid)]),
            seen(3, &[(searched, Verdict::Valid)]),
            seen(4, &[(searched, Verdict::Invalid)]),
            seen(5, &[(kept, Verdict::Valid), ("faults", Verdict::Unknown)]),
        ]);
        insta::assert_snapshot!(grid(&matrix, &tallies), @r"
        row  none  partition  wipe
        lww  ~     LIN✗ NLW✓  !!LIN✓ !!NLW✗
        abd  ✓     !!✗        NLW?

        ✓ held, ✗ violated, ? unknown, ~ no prediction, · not run; !! not as predicted

        !! lww, wipe: LIN was predicted to be violated (inversion), but held in 1 run
        !! lww, wipe: NLW was predicted to hold, but lost-writes found a violation with seed 7
        !! abd, partition: every property was predicted to hold, but linearizability found a violation with seed 7
        !! abd, wipe: NLW was unknown in every run
        ");
    }
}
