//! The regression gate: decides whether the rounds of a benchmark are within a tolerance of their baseline.
//!
//! `compare` asks whether two sides differ at all, and few or noisy runs answer "no". A gate must show that the change is
//! small, so noise makes it unknown. The number of rounds is fixed beforehand, because stopping at the first decision
//! would raise the rate of wrong ones.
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
use super::figure::DelayAccounting;
use super::{ALPHA, BenchRound, Ratio, conditions};
use crate::runner::BenchChecks;

/// The rounds of both sides.
pub struct GateRounds<'r> {
    /// Empty without a baseline.
    pub baseline: &'r [BenchRound],
    /// *Requires* at least three.
    pub candidate: &'r [BenchRound],
    /// Whether the sides alternated.
    pub are_pairs: bool,
}

/// One metric of one step, with its tolerance.
#[derive(Clone, Copy)]
struct Limit {
    step: usize,
    metric: Metric,
    percent: f64,
}

impl GateRounds<'_> {
    /// Returns the result. Metrics are decided only if the sides are comparable, or `waivers` accept that they are not.
    pub fn judge(&self, tolerances: &[Tolerance], waivers: &[Waiver], info: RunInfo) -> Gate {
        let [old, new] = [self.baseline, self.candidate].map(BenchRound::gate_conditions);
        let gaps = conditions::gaps(&old, &new, self.are_pairs).into_iter();
        let mut conclusion =
            BenchChecks { checks: self.own_checks(), gaps: gaps.map(Gap::from).collect() };
        let is_compared = !self.baseline.is_empty()
            && !conditions::are_incomparable(&conclusion.ruling(waivers).undecided);
        let limits = self.limits(tolerances);
        let confidence = 1.0 - ALPHA / limits.len() as f64;
        let measure = |limit: &Limit| self.figures(*limit, confidence, DelayAccounting::Included);
        let mut metrics = limits.iter().map(measure).collect_vec();
        if is_compared {
            for (limit, figures) in limits.iter().zip(&mut metrics) {
                conclusion.extend(self.decide(*limit, figures, confidence, waivers));
            }
            conclusion.extend(conditions::more_failures(&old, &new));
        }
        let scope = self.candidate.iter().flat_map(|it| &it.bench.ruling.not_checked).unique();
        conclusion.gaps.extend(scope.map(Gap::scope));
        let mut gate = Gate::new(info, self.candidate.len(), conclusion.ruling(waivers));
        gate.ruling.waived.extend(conditions::waived(&old, &new));
        (gate.checks, gate.metrics) = (conclusion.checks, metrics);
        gate
    }

    fn steps(&self) -> &[Step] {
        &self.candidate[0].bench.steps
    }

    fn limits(&self, tolerances: &[Tolerance]) -> Vec<Limit> {
        let limits = self.steps().iter().enumerate().flat_map(|(step, figures)| {
            let metrics = Tolerance::of_step(tolerances, figures).into_iter();
            metrics.map(move |(metric, percent)| Limit { step, metric, percent })
        });
        limits.collect()
    }

    /// Returns the failed checks of the first new round that has any, or else the checks of the first round.
    fn own_checks(&self) -> Vec<Check> {
        let failed = self.candidate.iter().position(|it| it.bench.ruling.is_violated);
        let index = failed.unwrap_or_default();
        let checks =
            self.candidate[index].bench.checks.iter().filter(|it| it.is_met == failed.is_none());
        let with_round = |it: &Check| format!("Round {}: {}", index + 1, it.summary);
        checks.map(|it| Check { summary: with_round(it), ..it.clone() }).collect()
    }

    fn figures(
        &self,
        Limit { step, metric, percent }: Limit,
        confidence: f64,
        delays: DelayAccounting,
    ) -> GateMetric {
        let name = self.steps()[step].name();
        let values = |rounds: &[BenchRound]| {
            let steps =
                rounds.iter().map(|it| it.bench.steps.get(step).filter(|it| it.name() == name));
            let values: Option<Vec<f64>> = steps.map(|it| metric.value(it?, delays)).collect();
            values.unwrap_or_default()
        };
        let mut figures = GateMetric::default();
        figures.name = format!("{name} {}", metric.name());
        figures.is_latency = metric != Metric::Throughput;
        figures.tolerance_percent = percent;
        figures.baseline = values(self.baseline);
        figures.candidate = values(self.candidate);
        let GateMetric { baseline, candidate, .. } = &figures;
        let are_pairs = self.are_pairs && baseline.len() == candidate.len();
        let compare = if are_pairs { Ratio::of_pairs } else { Ratio::of_sides };
        figures.ratio =
            compare(baseline, candidate, confidence).map(|it| [it.low, it.value, it.high]);
        figures
    }

    /// Decides a metric. Unless `waivers` accept a late generator, its delays must not change the result.
    fn decide(
        &self,
        limit: Limit,
        figures: &mut GateMetric,
        confidence: f64,
        waivers: &[Waiver],
    ) -> Vec<Result<Check, Undecided>> {
        let Limit { metric, percent, .. } = limit;
        let Some(ratio) = ratio_of(figures) else {
            let detail =
                format!("{}: a round has too few successful operations for it", figures.name);
            return vec![Reason::TooFewOperations.unknown(detail)];
        };
        let change = format!("{}: the change of {}", figures.name, figures.change_text());
        let Some(is_within) = metric.is_within(ratio, percent) else {
            let rounds = self.candidate.len().min(self.baseline.len());
            figures.rounds_needed = metric.rounds_needed(ratio, percent, rounds, confidence);
            let detail = format!("{change} {}", inconclusive(figures));
            return vec![Reason::Inconclusive.unknown(detail)];
        };
        let relation = if is_within { "within" } else { "beyond" };
        let result = format!("{change} is {relation} the tolerance of {percent}%");
        let undelayed = self.figures(limit, confidence, DelayAccounting::Removed);
        let is_sound =
            ratio_of(&undelayed).is_none_or(|it| metric.is_within(it, percent) == Some(is_within));
        let late = (!is_sound).then(|| {
            Reason::LateGenerator.because(format!(
                "{result}, but without the generator's delays it is {}",
                undelayed.change_text()
            ))
        });
        let counts = late.as_ref().is_none_or(|gap| waivers.iter().any(|it| it.covers(gap)));
        figures.is_within = counts.then_some(is_within);
        let check = counts.then(|| Check { is_met: is_within, summary: result + "." });
        late.map(Err).into_iter().chain(check.map(Ok)).collect()
    }
}

fn ratio_of(figures: &GateMetric) -> Option<Ratio> {
    figures.ratio.map(|[low, value, high]| Ratio { value, low, high })
}

/// Says what would decide a metric whose interval includes its tolerance.
fn inconclusive(figures: &GateMetric) -> String {
    let remedy = match figures.rounds_needed {
        Some(needed) => format!("about {needed} rounds on each side would decide"),
        None => format!("it is too close for {ROUNDS_MAX} rounds to decide"),
    };
    let lowest = figures.baseline.iter().copied().fold(f64::INFINITY, f64::min);
    let highest = figures.baseline.iter().copied().fold(0.0, f64::max);
    format!(
        "may or may not be within the tolerance of {}%; {remedy}. The rounds of the baseline differ among \
         themselves by {:.0}%",
        figures.tolerance_percent,
        (highest / lowest - 1.0) * 100.0
    )
}
