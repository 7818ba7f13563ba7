//! Formats the results of `schism selftest`, one row per bug planted in schism's own store. A row shows how many
//! *trials* (searches for the bug) found it, how fast, and the verdicts of the *control runs*, which lack the bug.

use checker::Verdict;

use super::row::SelftestRow;
use super::trial::expected_checker;

const HEADER: [&str; 8] = [
    "bug",
    "found",
    "median s",
    "95 % s",
    "operations",
    "counterexample",
    "found by",
    "control run",
];

/// Returns the table with aligned columns. `median s` and `95 % s` are the seconds needed to find the bug. `operations`
/// is the median number of client operations until then, and `counterexample` the median size of the counterexample.
pub fn format_table(rows: &[SelftestRow]) -> String {
    let header = HEADER.map(str::to_owned);
    let lines: Vec<[String; 8]> = std::iter::once(header).chain(rows.iter().map(cells)).collect();
    results::align_columns("", &lines, /* right-aligned columns */ 0..0).trim_end().to_owned()
}

fn cells(row: &SelftestRow) -> [String; 8] {
    let trials = row.found.len() + row.missed;
    let or_dash = |cell: Option<String>| cell.unwrap_or_else(|| "-".to_owned());
    let seconds_at_quantile = |per_mille| {
        let took = row.quantile(|cost| cost.took, per_mille);
        or_dash(took.map(|took| format!("{:.1}", took.as_secs_f64())))
    };
    [
        row.bug.to_string(),
        format!("{}/{trials}", row.found.len()),
        seconds_at_quantile(500),
        seconds_at_quantile(950),
        or_dash(row.quantile(|cost| cost.operations, 500).map(|count| count.to_string())),
        or_dash(row.quantile(|cost| cost.counterexample_ops, 500).map(|count| count.to_string())),
        expected_checker(row.bug),
        format_controls(row),
    ]
}

/// Formats the verdicts on the control runs: `20/20 valid`, followed by other verdicts if there are any.
fn format_controls(row: &SelftestRow) -> String {
    let count = |verdict| row.count_controls(verdict);
    let other_verdicts =
        [Verdict::Unknown, Verdict::Invalid].into_iter().filter(|verdict| count(*verdict) > 0);
    let others = other_verdicts.map(|verdict| format!(", {} {verdict}", count(verdict)));
    format!("{}/{} valid{}", count(Verdict::Valid), row.controls.len(), others.collect::<String>())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use store::Bug;

    use super::super::trial::{DetectionCost, TrialReport};
    use super::*;

    #[test]
    fn each_bug_has_a_line_with_its_detection_cost() {
        let mut row = SelftestRow::new(Bug::AckOneShort);
        for seconds in [3, 2, 9] {
            let took = Duration::from_secs(seconds);
            row.add(&TrialReport::Found(DetectionCost {
                runs: 1,
                took,
                operations: 100 * seconds,
                counterexample_ops: 3,
            }));
        }
        row.add(&TrialReport::Missed { runs: 9 });
        row.add(&TrialReport::Control(Verdict::Valid));
        row.add(&TrialReport::Control(Verdict::Unknown));
        insta::assert_snapshot!(format_table(&[row]), @r"
        bug            found  median s  95 % s  operations  counterexample  found by         control run
        ack-one-short  3/4    3.0       9.0     300         3               linearizability  1/2 valid, 1 unknown
        ");
    }
}
