//! Derives the verdict of `schism compare` for two sets of runs, the *sides* `before` and `after`. It is invalid if
//! `after` is worse. A *gap* (the type `Undecided`) is a reason to distrust the comparison, such as too few runs. It
//! makes the verdict unknown, unless the user accepts it with a *waiver*. A `Ruling` holds the verdict and its gaps.

use checker::{Gap, Reason, Ruling, Undecided, Waiver};
use itertools::Itertools as _;

use super::{
    ComparedMetric, Comparison, ComparisonSide, Difference, MetricChange, SIGNIFICANCE_LEVEL,
    conditions,
};

/// A latency or throughput ratio (after / before) beyond these limits is a gap even if it is not significant.
const LATENCY_RATIO_MAX: f64 = 3.0;
const RATE_RATIO_MIN: f64 = 2.0 / 3.0;
const LISTED_METRICS_MAX: usize = 6;

impl MetricChange {
    /// Whether the estimated ratio is so bad that it must not be reported as "no difference", however uncertain it is.
    fn may_be_much_worse(&self) -> bool {
        let is_latency = self.metric.statistic.is_latency();
        self.ratio.is_some_and(|ratio| {
            if is_latency { ratio.value > LATENCY_RATIO_MAX } else { ratio.value < RATE_RATIO_MIN }
        })
    }
}

impl Comparison {
    /// Compares two sides, and collects the gaps. `are_paired` means that the sides took turns on one machine.
    pub(super) fn from_sides(
        before: &ComparisonSide,
        after: &ComparisonSide,
        are_paired: bool,
    ) -> Comparison {
        let mut comparison =
            Comparison::at_significance_level(before, after, are_paired, SIGNIFICANCE_LEVEL);
        // The *conditions* of a run are what must be equal for a fair comparison, such as its load and machine.
        let [old, new] = [before, after].map(ComparisonSide::conditions);
        let mut gaps = conditions::gaps(&old, &new, are_paired);
        // Percentiles omit failed requests, so error rates are compared too. A large rise comes back as a failed
        // check (`Ok`), and a smaller one as a gap (`Err`). Here both become gaps.
        let error_checks = conditions::check_error_rates(&old, &new);
        gaps.extend(error_checks.into_iter().map(|result| match result {
            Ok(check) => Reason::FailedOperations.because(check.summary.trim_end_matches('.')),
            Err(gap) => gap,
        }));
        // A load generator that sends late inflates latencies. Check that the outcome is the same without that delay.
        let [before, after] = [before, after].map(ComparisonSide::without_generator_delay);
        let undelayed =
            Comparison::at_significance_level(&before, &after, are_paired, SIGNIFICANCE_LEVEL);
        if comparison.is_slower() != undelayed.is_slower() {
            let both = [&comparison, &undelayed].into_iter();
            let worse =
                list_metric_names(both.flat_map(|it| it.metrics_with_change(Difference::Worse)));
            let detail = format!("the generator's delays decide whether these are worse: {worse}");
            gaps.push(Reason::LateGenerator.because(detail));
        }
        if comparison.lacks_runs() {
            gaps.push(Reason::TooFewRuns.because("speed needs at least three runs on each side"));
        }
        let has_latency =
            comparison.metrics.iter().any(|metric| metric.metric.statistic.is_latency());
        if !comparison.has_incomparable_latencies && !has_latency {
            gaps.push(Reason::TooFewOperations.because(
                "no latency was compared, because a median needs 20 operations in each run",
            ));
        }
        for metric in &mut comparison.metrics {
            if metric.change == Difference::None && metric.may_be_much_worse() {
                metric.change = Difference::Unclear;
            }
        }
        Comparison { unknown_reasons: gaps, waived: conditions::waived(&old, &new), ..comparison }
    }

    /// Returns the verdict. A slowdown makes it invalid, unless a gap such as a different machine could be the cause.
    pub fn ruling(&self, waivers: &[Waiver]) -> Ruling {
        let undecided =
            self.unknown_reasons.iter().cloned().chain(self.inconclusive_gaps()).map(Gap::from);
        let gaps = undecided.chain(self.describe_uncompared().map(Gap::scope)).collect_vec();
        let unwaived_gaps = Ruling::of(/* is_violated */ false, gaps.clone(), waivers).undecided;
        let is_slower = self.is_slower() && !conditions::are_incomparable(&unwaived_gaps);
        let is_less_correct =
            self.properties.iter().any(|property| property.change == Difference::Worse);
        let is_violated = is_slower || is_less_correct;
        let mut ruling = Ruling::of(is_violated, gaps, waivers);
        ruling.waived.extend(self.waived.iter().cloned());
        ruling
    }

    fn metrics_with_change(&self, change: Difference) -> impl Iterator<Item = &ComparedMetric> {
        self.metrics.iter().filter(move |entry| entry.change == change).map(|entry| &entry.metric)
    }

    fn is_slower(&self) -> bool {
        self.metrics_with_change(Difference::Worse).next().is_some()
    }

    fn lacks_runs(&self) -> bool {
        self.metrics.iter().any(|metric| metric.ratio.is_none())
    }

    /// Returns one gap for the correctness properties and one for the metrics that look worse, but not significantly.
    fn inconclusive_gaps(&self) -> impl Iterator<Item = Undecided> {
        let properties =
            self.properties.iter().filter(|property| property.change == Difference::Unclear);
        let properties = properties.map(|property| &property.name).join(", ");
        let metrics = list_metric_names(self.metrics_with_change(Difference::Unclear));
        let details = [
            ("violated more often, which may be chance", properties),
            ("much worse, but the runs vary too much", metrics),
        ];
        let details = details.into_iter().filter(|(_, names)| !names.is_empty());
        details.map(|(problem, names)| Reason::Inconclusive.because(format!("{names}: {problem}")))
    }

    /// Lists what was not compared. These notes (`Gap::scope`) do not affect the verdict.
    fn describe_uncompared(&self) -> impl Iterator<Item = String> {
        let has_gap = self.unknown_reasons.iter().any(|gap| gap.reason == Reason::TooFewRuns);
        let cells = self.unmatched_cells; // A cell is one configuration of a sweep.
        let missing = list_metric_names(self.missing_metrics.iter());
        let omissions = [
            (self.lacks_runs() && !has_gap).then(|| "speed, which needs at least three runs on each side".to_owned()),
            (!missing.is_empty()).then(|| format!("figures that some run lacks: {missing}. A p99 needs 1,000 operations in each run")),
            (cells > 0).then(|| format!("cells that only one sweep has: {cells}")),
            self.has_incomparable_latencies.then(|| "latencies, because only some runs measured them from the scheduled start of operations".to_owned()),
        ];
        omissions.into_iter().flatten()
    }
}

fn list_metric_names<'f>(metrics: impl Iterator<Item = &'f ComparedMetric>) -> String {
    let mut names = metrics.map(|metric| format!("{} {}", metric.subject, metric.statistic));
    let shown = names.by_ref().take(LISTED_METRICS_MAX).join(", ");
    match names.count() {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}
