//! Compares two sweeps. A sweep is a grid of *cells*, each with the runs of one configuration under one fault.
//!
//! Cells are matched by name. A cell has few runs, so only large differences in it are significant. To find smaller
//! ones, we also compare the geometric means over all cells. Arrays of two hold the *sides* `[before, after]`.
//! The *conditions* of a run are its load, machine and verdict. A *gap* is a reason why the comparison is undecided.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Result, ensure};
use checker::{Reason, Undecided, Verdict};
use results::sweep::{Cell, PropertyVerdict, Sweep};

use super::side::read_versioned;
use super::{
    ComparedMetric, ComparedRun, Comparison, ComparisonSide, Difference, PropertyChange,
    SIGNIFICANCE_LEVEL, compare_violations, conditions,
};

pub(super) fn is_sweep(directory: &Path) -> bool {
    directory.join(Sweep::FILE).is_file()
}

/// Compares the sweeps in two directories. The metrics and properties of a cell are listed only if they differ.
pub(super) fn compare(roots: [&Path; 2]) -> Result<Comparison> {
    let [before, after] =
        roots.map(|root| read_versioned::<Sweep>(&root.join(Sweep::FILE), Sweep::FORMAT));
    let (before, after) = (before?, after?);
    let key = |cell: &Cell| (cell.configuration.clone(), cell.fault.clone(), cell.keyspace.clone());
    let pairs = after.cells.iter().filter_map(|new| {
        let old = before.cells.iter().find(|old| key(old) == key(new))?;
        Some((format!("{}, {}", after.row_name(new), new.fault), [old, new]))
    });
    let pairs: Vec<(String, [&Cell; 2])> = pairs.collect();
    ensure!(!pairs.is_empty(), "the sweeps have no configuration and fault in common");
    let mut cell_runs = Vec::new(); // For each entry of `pairs`, the runs of both sides.
    for (_, [old, new]) in &pairs {
        cell_runs.push([read_cell(roots[0], old)?, read_cell(roots[1], new)?]);
    }
    // `ALPHA` is the accepted false positive rate. Half of it goes to the means, and the cells share the other half.
    let [old_mean, new_mean] = [0, 1].map(|side| geometric_means(&cell_runs, side));
    let are_runs_paired = false; // Runs are paired only if the two sides ran alternately, which sweeps do not.
    let mut comparison = Comparison::at_significance_level(
        &old_mean,
        &new_mean,
        are_runs_paired,
        SIGNIFICANCE_LEVEL / 2.0,
    );
    comparison.unmatched_cells = before.cells.len() + after.cells.len() - 2 * pairs.len();
    comparison.unknown_reasons = undecided_reasons([&before, &after], &pairs, &cell_runs);
    // The user can *waive* a reason for an unknown verdict, which means to accept it. List the waivers of both sides.
    let [old, new] = [0, 1]
        .map(|side| cell_runs.iter().flat_map(|pair| pair[side].conditions()).collect::<Vec<_>>());
    comparison.waived = conditions::waived(&old, &new);
    let alpha = SIGNIFICANCE_LEVEL / 2.0 / pairs.len() as f64;
    for ((name, cells), [old, new]) in pairs.iter().zip(&cell_runs) {
        comparison.properties.extend(property_changes(name, *cells, roots, alpha));
        let metrics =
            Comparison::at_significance_level(old, new, are_runs_paired, alpha).metrics.into_iter();
        for mut row in metrics.filter(|metric| metric.change != Difference::None) {
            row.metric.subject = format!("{name}: {}", row.metric.subject); // The subject is what was measured.
            comparison.metrics.push(row);
        }
    }
    Ok(comparison)
}

/// Returns reasons why the comparison is undecided, at most one of each kind: the sweeps ran different loads, one lacks
/// runs, or a property is unknown in only one of them.
fn undecided_reasons(
    sweeps: [&Sweep; 2],
    pairs: &[(String, [&Cell; 2])],
    cell_runs: &[[ComparisonSide; 2]],
) -> Vec<Undecided> {
    let load_mismatch = pairs.iter().zip(cell_runs).find_map(|((name, _), [old, new])| {
        let gap = conditions::load_mismatch(&old.conditions(), &new.conditions())?;
        Some(gap.preceded_by(&format!("{name}: ")))
    });
    let unfinished = sweeps.into_iter().find(|sweep| sweep.missing_runs > 0).map(|sweep| {
        Reason::TooFewRuns.because(format!("a sweep lacks {} of its runs", sweep.missing_runs))
    });
    let is_unknown = |property: &PropertyVerdict| property.verdict == Verdict::Unknown;
    let unknown_in_one = pairs.iter().find_map(|(name, [old, new])| {
        let differs = |property: &&PropertyVerdict| {
            let mut same_name = old.properties.iter().filter(|old| old.name == property.name);
            same_name.any(|old| is_unknown(old) != is_unknown(property))
        };
        let property = &new.properties.iter().find(differs)?.name;
        let detail = format!("{name}: {property} is unknown in only one sweep");
        Some(Reason::Inconclusive.because(detail))
    });
    [load_mismatch, unfinished, unknown_in_one].into_iter().flatten().collect()
}

/// Reads the runs of `cell` below the sweep's directory `root`, and keeps only the metrics of the cell's keyspace.
fn read_cell(root: &Path, cell: &Cell) -> Result<ComparisonSide> {
    let mut runs = Vec::new();
    for run in &cell.runs {
        runs.extend(ComparisonSide::read(&root.join(run))?.runs);
    }
    let prefix = format!("{}.", cell.keyspace);
    for run in &mut runs {
        run.metrics.retain(|metric, _| {
            metric.subject == cell.keyspace || metric.subject.starts_with(&prefix)
        });
    }
    Ok(ComparisonSide { runs })
}

/// Returns one synthetic run per seed, whose metrics are geometric means over the cells. `side` is 0 (before) or 1.
fn geometric_means(cells: &[[ComparisonSide; 2]], side: usize) -> ComparisonSide {
    let seed_count = cells.iter().map(|sides| sides[side].runs.len()).min().unwrap_or(0);
    let runs = (0..seed_count).map(|seed_index| {
        let mut logarithms = BTreeMap::<&ComparedMetric, Vec<f64>>::new();
        for sides in cells {
            let metrics = sides[side].runs[seed_index].metrics.iter();
            let is_common = |metric| sides.iter().all(|runs| runs.values(metric).is_some());
            for (metric, value) in metrics.filter(|&(metric, _)| is_common(metric)) {
                logarithms.entry(metric).or_default().push(value.ln());
            }
        }
        let means = logarithms.into_iter().map(|(metric, logs)| {
            let subject = format!("all cells: {}", metric.subject);
            let mean = (logs.iter().sum::<f64>() / logs.len() as f64).exp();
            (ComparedMetric { subject, statistic: metric.statistic }, mean)
        });
        ComparedRun { metrics: means.collect(), ..ComparedRun::default() }
    });
    ComparisonSide { runs: runs.collect() }
}

/// Returns the properties of a cell that only one sweep violated, or that one violated significantly more often.
fn property_changes(
    name: &str,
    cells: [&Cell; 2],
    roots: [&Path; 2],
    alpha: f64,
) -> Vec<PropertyChange> {
    let mut by_name = BTreeMap::<&str, [Option<&PropertyVerdict>; 2]>::new();
    for (side, cell) in cells.iter().enumerate() {
        for property in &cell.properties {
            by_name.entry(&property.name).or_default()[side] = Some(property);
        }
    }
    let (runs, alpha) = (cells.map(|cell| cell.runs.len()), alpha / by_name.len() as f64);
    let changes = by_name.into_iter().filter_map(|(checker, verdicts)| {
        let violations = verdicts.map(|side| side.map_or(0, |verdict| verdict.broken_runs));
        let is_guaranteed = verdicts.map(|side| side.is_some_and(PropertyVerdict::is_guaranteed));
        let example_side = usize::from(violations[1] > 0);
        Some(PropertyChange {
            change: change(violations, runs, is_guaranteed.contains(&true), alpha)?,
            name: format!("{name}: {checker}"),
            example: roots[example_side].join(&cells[example_side].worst_run),
            violating_runs: violations,
            runs,
        })
    });
    changes.collect()
}

/// Classifies a property's violation counts, before and after. `None` means that it is not reported. If the
/// configuration guarantees the property in theory, one violation is significant. Other properties vary by chance.
fn change(
    violations: [usize; 2],
    runs: [usize; 2],
    is_guaranteed: bool,
    alpha: f64,
) -> Option<Difference> {
    match (compare_violations(violations, runs, alpha), violations.into()) {
        (significant @ (Difference::Worse | Difference::Better), _) => Some(significant),
        (_, (0, 1..)) if is_guaranteed => Some(Difference::Worse),
        (_, (1.., 0)) if is_guaranteed => Some(Difference::Better),
        (_, (0, after)) if after == runs[1] => Some(Difference::Unclear),
        (_, (0, 1..) | (1.., 0)) => Some(Difference::None),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_violation_loses_a_verdict_only_where_it_was_guaranteed() {
        let of = |violations, is_guaranteed| change(violations, [3, 3], is_guaranteed, 0.001);
        assert_eq!(
            [of([0, 1], true), of([1, 0], true)],
            [Difference::Worse, Difference::Better].map(Some)
        );
        assert_eq!(
            [of([0, 1], false), of([0, 3], false)],
            [Difference::None, Difference::Unclear].map(Some)
        );
        assert_eq!([of([0, 0], true), of([1, 3], false)], [None; 2]);
        assert_eq!(change([1, 19], [20, 20], false, 0.001), Some(Difference::Worse));
    }
}
