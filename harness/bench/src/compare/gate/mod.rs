//! The regression gate: decides whether a benchmark's metrics are within a tolerance of a baseline's.
//!
//! The baseline and the candidate under test (the two *sides*) each run the benchmark several times (*rounds*). A round
//! has a *step* for each request rate. A metric passes if its whole confidence interval is within the tolerance, and
//! fails if all of it is beyond. Otherwise the gate reports a *gap*: a reason for an unknown verdict. The user can
//! accept a gap with a *waiver*. The number of rounds is fixed, because stopping early would add bias.
//! A *ruling* says whether a check failed, and sorts the gaps into `undecided`, `waived` and `not_checked`. The last
//! lists what the benchmark did not ask for (`Gap::scope`), and does not affect the verdict.
//!
//! Source: Schuirmann, "A Comparison of the Two One-Sided Tests Procedure and the Power Approach", 1987.

#[cfg(test)]
mod tests;
mod tolerance;

use checker::{Gap, Reason, Undecided, Waiver};
use itertools::Itertools as _;
use results::RunInfo;
use results::bench::{Check, Gate, GateMetric, Step};

use self::tolerance::Metric;
pub use self::tolerance::{ROUNDS_MAX, Tolerance};
use super::figure::GeneratorDelay;
use super::{BenchRound, Ratio, SIGNIFICANCE_LEVEL, conditions};
use crate::runner::BenchChecks;

/// The rounds of the baseline and of the candidate.
pub struct GateRounds<'r> {
    /// The rounds to compare with. Empty if there is no baseline.
    pub baseline: &'r [BenchRound],
    /// The rounds of the version under test. *Requires* at least three.
    pub candidate: &'r [BenchRound],
    /// Whether the rounds of both sides ran alternately, so that they are compared in pairs.
    pub are_paired: bool,
}

#[derive(Clone, Copy)]
struct MetricTolerance {
    step: usize,
    metric: Metric,
    percent: f64,
}

impl GateRounds<'_> {
    /// Returns the verdict. Compares metrics only if load and machine were alike, or a waiver accepts the difference.
    pub fn evaluate(&self, tolerances: &[Tolerance], waivers: &[Waiver], info: RunInfo) -> Gate {
        let [baseline, candidate] =
            [self.baseline, self.candidate].map(BenchRound::gate_conditions);
        let gaps = conditions::gaps(&baseline, &candidate, self.are_paired).into_iter();
        let mut findings =
            BenchChecks { checks: self.threshold_checks(), gaps: gaps.map(Gap::from).collect() };
        let is_compared = !self.baseline.is_empty()
            && !conditions::are_incomparable(&findings.ruling(waivers).undecided);
        let metric_tolerances = self.metric_tolerances(tolerances);
        // Bonferroni correction: all metrics together have the probability `ALPHA` of a wrong conclusion.
        let confidence = 1.0 - SIGNIFICANCE_LEVEL / metric_tolerances.len() as f64;
        let measure = |tolerance| self.measure(tolerance, confidence, GeneratorDelay::Included);
        let mut metrics = metric_tolerances.iter().copied().map(measure).collect_vec();
        if is_compared {
            for (tolerance, measured) in metric_tolerances.iter().zip(&mut metrics) {
                findings.extend(self.decide(*tolerance, measured, confidence, waivers));
            }
            findings.extend(conditions::check_error_rates(&baseline, &candidate));
        }
        let not_checked =
            self.candidate.iter().flat_map(|round| &round.bench.ruling.not_checked).unique();
        findings.gaps.extend(not_checked.map(Gap::scope));
        let mut gate = Gate::new(info, self.candidate.len(), findings.ruling(waivers));
        gate.ruling.waived.extend(conditions::waived(&baseline, &candidate)); // Gaps waived in single rounds.
        (gate.checks, gate.metrics) = (findings.checks, metrics);
        gate
    }

    fn steps(&self) -> &[Step] {
        &self.candidate[0].bench.steps
    }

    fn metric_tolerances(&self, tolerances: &[Tolerance]) -> Vec<MetricTolerance> {
        let by_step = self.steps().iter().enumerate().flat_map(|(step, results)| {
            let metrics = Tolerance::for_step(tolerances, results).into_iter();
            metrics.map(move |(metric, percent)| MetricTolerance { step, metric, percent })
        });
        by_step.collect()
    }

    /// Returns the checks of the benchmark's own thresholds, which need no baseline. If a round has failed, these are
    /// the failed checks of the first such round. Otherwise they are the passed checks of round 1.
    fn threshold_checks(&self) -> Vec<Check> {
        let failed_round = self.candidate.iter().position(|round| round.bench.ruling.is_violated);
        let index = failed_round.unwrap_or_default();
        let checks = self.candidate[index].bench.checks.iter();
        let checks = checks.filter(|check| check.is_met == failed_round.is_none());
        let with_round = |check: &Check| format!("Round {}: {}", index + 1, check.summary);
        checks.map(|check| Check { summary: with_round(check), ..check.clone() }).collect()
    }

    /// Compares one metric of both sides. `delays` says whether it includes the time that the load generator was late.
    fn measure(
        &self,
        MetricTolerance { step, metric, percent }: MetricTolerance,
        confidence: f64,
        delays: GeneratorDelay,
    ) -> GateMetric {
        let name = self.steps()[step].name();
        let values = |rounds: &[BenchRound]| {
            let steps = rounds
                .iter()
                .map(|round| round.bench.steps.get(step).filter(|found| found.name() == name));
            let values: Option<Vec<f64>> = steps.map(|step| metric.value(step?, delays)).collect();
            values.unwrap_or_default()
        };
        let mut measured = GateMetric::default();
        measured.name = format!("{name} {}", metric.name());
        measured.is_latency = metric != Metric::Throughput;
        measured.tolerance_percent = percent;
        measured.baseline = values(self.baseline);
        measured.candidate = values(self.candidate);
        let GateMetric { baseline, candidate, .. } = &measured;
        let are_paired = self.are_paired && baseline.len() == candidate.len();
        let compare = if are_paired { Ratio::from_paired } else { Ratio::from_unpaired };
        measured.ratio = compare(baseline, candidate, confidence)
            .map(|ratio| [ratio.low, ratio.value, ratio.high]);
        measured
    }

    /// Checks one metric against its tolerance. The load generator may itself fall behind its schedule. If subtracting
    /// those delays would change the result, the metric is unknown, unless `waivers` accept that.
    fn decide(
        &self,
        tolerance: MetricTolerance,
        measured: &mut GateMetric,
        confidence: f64,
        waivers: &[Waiver],
    ) -> Vec<Result<Check, Undecided>> {
        let MetricTolerance { metric, percent, .. } = tolerance;
        let Some(ratio) = ratio_of(measured) else {
            let detail =
                format!("{}: a round has too few successful operations for it", measured.name);
            return vec![Reason::TooFewOperations.unknown(detail)];
        };
        let change = format!("{}: the change of {}", measured.name, measured.change_text());
        let Some(is_within) = metric.is_within(ratio, percent) else {
            let rounds = self.candidate.len().min(self.baseline.len());
            measured.rounds_needed = metric.rounds_needed(ratio, percent, rounds, confidence);
            let detail = format!("{change} {}", describe_inconclusive(measured));
            return vec![Reason::Inconclusive.unknown(detail)];
        };
        let relation = if is_within { "within" } else { "beyond" };
        let result = format!("{change} is {relation} the tolerance of {percent}%");
        let undelayed = self.measure(tolerance, confidence, GeneratorDelay::Removed);
        let is_robust = ratio_of(&undelayed)
            .is_none_or(|ratio| metric.is_within(ratio, percent) == Some(is_within));
        let late_gap = (!is_robust).then(|| {
            Reason::LateGenerator.because(format!(
                "{result}, but without the generator's delays it is {}",
                undelayed.change_text()
            ))
        });
        let is_decided =
            late_gap.as_ref().is_none_or(|gap| waivers.iter().any(|waiver| waiver.covers(gap)));
        measured.is_within = is_decided.then_some(is_within);
        let check = is_decided.then(|| Check { is_met: is_within, summary: result + "." });
        late_gap.map(Err).into_iter().chain(check.map(Ok)).collect()
    }
}

fn ratio_of(measured: &GateMetric) -> Option<Ratio> {
    measured.ratio.map(|[low, value, high]| Ratio { value, low, high })
}

/// Explains how many rounds would decide a metric whose confidence interval includes its tolerance.
fn describe_inconclusive(measured: &GateMetric) -> String {
    let remedy = match measured.rounds_needed {
        Some(needed) => format!("about {needed} rounds on each side would decide"),
        None => format!("it is too close for {ROUNDS_MAX} rounds to decide"),
    };
    let lowest = measured.baseline.iter().copied().fold(f64::INFINITY, f64::min);
    let highest = measured.baseline.iter().copied().fold(0.0, f64::max);
    format!(
        "may or may not be within the tolerance of {}%; {remedy}. The rounds of the baseline differ among \
         themselves by {:.0}%",
        measured.tolerance_percent,
        (highest / lowest - 1.0) * 100.0
    )
}
