//! `schism compare`: compares two sets of runs (*sides*, before and after) by violated properties and by performance.
//!
//! Only statistically significant differences are reported. The confidence intervals of all metrics together hold with
//! 95 % confidence, so each of ten metrics gets 99.5 % (Bonferroni). Violation counts are compared with Fisher's exact
//! test, with the same correction.

mod alternating;
pub mod conditions;
mod figure;
pub mod gate;
mod ratio;
mod ruling;
mod side;
mod sweeps;
pub mod text;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use checker::{Undecided, Waived};
use statrs::distribution::{DiscreteCDF, Hypergeometric};

pub use self::alternating::AlternatingRuns;
pub use self::conditions::{RunConditions, flatten};
pub(crate) use self::figure::{ComparedMetric, Statistic};
pub use self::ratio::{RUNS_PER_SIDE_MIN, Ratio};
pub use self::side::{BenchRound, read_rounds};
pub(crate) use self::side::{ComparedRun, ComparisonSide};

/// The accepted false positive rate. It applies separately to the performance metrics and to the violations.
const SIGNIFICANCE_LEVEL: f64 = 0.05;
/// An increase in violations that is not significant, but has at most this p-value, makes the result `Unclear`.
const SUSPICIOUS_P_VALUE: f64 = 0.2;

/// How two sides differ in one respect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Difference {
    None,
    Better,
    /// It looks worse, but there are too few runs for that to be significant.
    Unclear,
    Worse,
}

/// A property that some run violated.
#[derive(Clone, Debug)]
pub struct PropertyChange {
    /// The property: the name of the checker that reported the violations.
    pub name: String,
    /// The number of runs that violated it, before and after.
    pub violating_runs: [usize; 2],
    /// The number of all runs, before and after.
    pub(crate) runs: [usize; 2],
    /// The directory of a run that violated it, from the "after" side if possible.
    pub(crate) example: PathBuf,
    pub(crate) change: Difference,
}

/// How a metric that all runs have differs between the sides.
#[derive(Clone, Debug)]
pub struct MetricChange {
    /// What was measured.
    pub metric: ComparedMetric,
    /// The median before and after.
    pub medians: [f64; 2],
    /// After divided by before, with its confidence interval. `None` with fewer than three runs on a side.
    pub ratio: Option<Ratio>,
    pub(crate) change: Difference,
}

/// The result of a comparison.
#[derive(Clone, Debug, Default)]
pub struct Comparison {
    /// The number of runs that were compared on each side.
    pub(crate) runs: [usize; 2],
    /// The reasons why the verdict is unknown, such as different loads or inconclusive runs.
    pub unknown_reasons: Vec<Undecided>,
    /// Reasons that would make the verdict unknown, but that the user waived when starting the runs.
    waived: Vec<Waived>,
    /// Whether latencies were left out, because one side sent at a fixed rate (open loop) and the other did not.
    pub(crate) has_incomparable_latencies: bool,
    /// For sweeps (grids of configurations and faults), the number of grid cells that only one side has.
    pub(crate) unmatched_cells: usize,
    /// The properties that were violated on either side.
    pub properties: Vec<PropertyChange>,
    /// The metrics that both sides have.
    pub metrics: Vec<MetricChange>,
    /// The metrics that some run lacks, such as a percentile for which it has too few operations.
    pub(crate) missing_metrics: BTreeSet<ComparedMetric>,
}

impl Comparison {
    /// Compares the runs, benchmarks or sweeps in two directories. If the sides took turns, compares runs in pairs.
    pub fn from_directories(before: &Path, after: &Path) -> Result<Comparison> {
        // `latest` links to a directory's newest result. If that is a sweep, the user named a directory of sweeps.
        for latest in [before, after].map(|side| side.join("latest")) {
            ensure!(!sweeps::is_sweep(&latest), "name one sweep, such as {}", latest.display());
        }
        let are_sweeps = [before, after].map(sweeps::is_sweep);
        ensure!(are_sweeps[0] == are_sweeps[1], "a sweep can only be compared with another sweep");
        if are_sweeps[0] {
            return sweeps::compare([before, after]);
        }
        let (mut before, mut after) = (ComparisonSide::read(before)?, ComparisonSide::read(after)?);
        // A run found on both sides counts only as "after". This lets users compare a run with its parent directory.
        before.runs.retain(|run| after.runs.iter().all(|other| other.directory != run.directory));
        ensure!(!before.runs.is_empty(), "both sides are the same runs");
        let are_paired = retain_paired_runs(&mut before, &mut after);
        let [old, new] = [&before, &after].map(|side| Vec::from_iter(side.workloads()).join(", "));
        ensure!(old == new, "the sides have different workloads: {old}, and {new}");
        let comparison = Comparison::from_sides(&before, &after, are_paired);
        let has_result = !(comparison.metrics.is_empty() && comparison.properties.is_empty());
        ensure!(has_result, "the sides have no metric in common; benchmarks need the same rates");
        Ok(comparison)
    }

    /// Compares two sides at the significance level `alpha`. If `are_paired`, the sides took turns, one run each.
    fn at_significance_level(
        before: &ComparisonSide,
        after: &ComparisonSide,
        are_paired: bool,
        alpha: f64,
    ) -> Comparison {
        let runs = [before.runs.len(), after.runs.len()];
        let unknown_runs = after.runs.iter().filter(|run| run.is_unknown).count();
        let all_runs = || before.runs.iter().chain(&after.runs);
        let violated: BTreeSet<_> = all_runs().flat_map(|run| run.violated.clone()).collect();
        let property_alpha = alpha / violated.len().max(1) as f64;
        let properties = violated.into_iter().map(|name| {
            let counts = [before.violation_count(&name), after.violation_count(&name)];
            let is_violated = |run: &&ComparedRun| run.violated.contains(&name);
            let example = after.runs.iter().chain(&before.runs).find(is_violated);
            let example = example.map_or_default(|run| run.directory.clone());
            // An improvement must hold even if every run with an unknown verdict hides a violation.
            let worst_case = [counts[0], runs[1].min(counts[1] + unknown_runs)];
            let mut change = compare_violations(counts, runs, property_alpha);
            let is_robust =
                compare_violations(worst_case, runs, property_alpha) == Difference::Better;
            if change == Difference::Better && !is_robust {
                change = Difference::None;
            }
            PropertyChange { name, violating_runs: counts, runs, example, change }
        });
        // `run.workloads` also says which workloads ran in an open loop. Their names were compared earlier.
        let workloads_of =
            |side: &ComparisonSide| side.runs.iter().map(|run| run.workloads.clone()).collect();
        let workloads: [BTreeSet<_>; 2] = [workloads_of(before), workloads_of(after)];
        let lacks_latencies = workloads[0] != workloads[1];
        let mut missing_metrics: BTreeSet<_> = all_runs().flat_map(expected_metrics).collect();
        missing_metrics.retain(|metric| !(lacks_latencies && metric.statistic.is_latency()));
        // Move the metrics that every run has from `missing_metrics` to `common`.
        let mut common = Vec::new();
        missing_metrics.retain(|metric| {
            let values = before.values(metric).zip(after.values(metric));
            values.map(|(before, after)| common.push((metric.clone(), before, after))).is_none()
        });
        let confidence = 1.0 - alpha / common.len().max(1) as f64;
        let changes = common.iter().map(|(metric, before, after)| {
            let compare = if are_paired { Ratio::from_paired } else { Ratio::from_unpaired };
            let ratio = compare(before, after, confidence);
            let change = ratio.map_or(Difference::None, |ratio| compare_metric(metric, ratio));
            let medians = [before, after].map(|it| results::median(it.clone()).unwrap_or(f64::NAN));
            MetricChange { metric: metric.clone(), medians, ratio, change }
        });
        Comparison {
            runs,
            has_incomparable_latencies: lacks_latencies,
            properties: properties.collect(),
            metrics: changes.collect(),
            missing_metrics,
            ..Comparison::default()
        }
    }

    pub(crate) fn worst_change(&self) -> Difference {
        let properties = self.properties.iter().map(|it| it.change);
        let metrics = self.metrics.iter().map(|it| it.change);
        properties.chain(metrics).fold(Difference::None, Difference::max)
    }
}

/// Returns the metrics of `run`, and for each median the corresponding p99.
fn expected_metrics(run: &ComparedRun) -> impl Iterator<Item = ComparedMetric> {
    let medians = run.metrics.keys().filter(|it| it.statistic == Statistic::Median);
    let p99s =
        medians.map(|it| ComparedMetric { subject: it.subject.clone(), statistic: Statistic::P99 });
    run.metrics.keys().cloned().chain(p99s)
}

/// If the sides ran alternately, keeps only the rounds in which both runs finished, and returns true.
fn retain_paired_runs(before: &mut ComparisonSide, after: &mut ComparisonSide) -> bool {
    let rounds = |side: &ComparisonSide| -> BTreeSet<(PathBuf, u64)> {
        let rounds = side.runs.iter().filter_map(AlternatingRuns::round);
        rounds.map(|(above, round)| (above.to_owned(), round)).collect()
    };
    let both = &rounds(before) & &rounds(after);
    let is_paired = |run: &ComparedRun| {
        AlternatingRuns::round(run)
            .is_some_and(|(above, round)| both.contains(&(above.to_owned(), round)))
    };
    if !both.is_empty() {
        before.runs.retain(is_paired);
        after.runs.retain(is_paired);
    }
    !both.is_empty()
}

fn compare_metric(metric: &ComparedMetric, ratio: Ratio) -> Difference {
    match (ratio.is_significant_rise(), ratio.is_significant_drop(), metric.statistic.is_latency())
    {
        (false, false, _) => Difference::None,
        (true, _, true) | (false, true, false) => Difference::Worse,
        _ => Difference::Better,
    }
}

/// Runs Fisher's exact test at the significance `level` on the violating runs and all `runs` of each side.
fn compare_violations(violations: [usize; 2], runs: [usize; 2], level: f64) -> Difference {
    let all = |counts: [usize; 2]| (counts[0] + counts[1]) as u64;
    // The probability that this side gets at least this many of the violating runs by chance.
    let p_value = |side: usize| {
        let Some(fewer) = violations[side].checked_sub(1) else { return 1.0 };
        let drawn = Hypergeometric::new(all(runs), all(violations), runs[side] as u64);
        drawn.map_or(1.0, |drawn| drawn.sf(fewer as u64))
    };
    match [p_value(0), p_value(1)] {
        [_, after] if after <= level => Difference::Worse,
        [before, _] if before <= level => Difference::Better,
        [_, after] if after <= SUSPICIOUS_P_VALUE || violations[0] == 0 => Difference::Unclear,
        _ => Difference::None,
    }
}

#[cfg(test)]
mod tests;
