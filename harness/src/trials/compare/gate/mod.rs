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

use checker::Verdict;
use itertools::Itertools as _;
use results::bench::{Bench, Check, GateMetric, Step};

use self::tolerance::Metric;
pub(crate) use self::tolerance::{ROUNDS_MAX, Tolerance};
use super::{CHANCE, Ratio};

/// The keys of a benchmark's configuration that must equal those of its baseline.
const LOAD_KEYS: [&str; 6] = ["connections", "load", "steps", "timeout", "faults", "spike"];
/// Failed operations are in no percentile. If their share rises by so much, the gate is unknown, and by the second fails.
const FAILURES_UNKNOWN: f64 = 0.001;
const FAILURES_INVALID: f64 = 0.01;

/// The rounds of both sides.
pub(crate) struct Rounds<'r> {
    /// Empty without a baseline.
    pub(crate) baseline: &'r [Bench],
    /// *Requires* at least three.
    pub(crate) candidate: &'r [Bench],
    /// Whether the sides alternated.
    pub(crate) are_pairs: bool,
    pub(crate) allows_other_machine: bool,
}

fn unknown(summary: String) -> Check {
    Check { verdict: Verdict::Unknown, summary }
}

impl Rounds<'_> {
    /// Returns the metrics, and the checks that make the verdict.
    pub(crate) fn judge(&self, tolerances: &[Tolerance]) -> (Vec<GateMetric>, Vec<Check>) {
        let steps = self.candidate[0].steps.iter().enumerate();
        let named = steps.flat_map(|(index, step)| {
            Tolerance::of_step(tolerances, step)
                .into_iter()
                .map(move |(metric, percent)| (index, metric, percent))
        });
        let named = named.collect_vec();
        let confidence = 1.0 - CHANCE / named.len() as f64;
        let obstacles = self.obstacles();
        let mut checks = self.own_checks();
        let mut metrics = Vec::new();
        for (step, metric, percent) in named {
            let mut figures = self.figures(step, metric, percent, confidence);
            if !self.baseline.is_empty() && obstacles.is_empty() {
                checks.push(self.decide(metric, &mut figures, confidence));
            }
            metrics.push(figures);
        }
        if !self.baseline.is_empty() && obstacles.is_empty() {
            checks.extend(
                (0..self.candidate[0].steps.len()).filter_map(|step| self.more_failures(step)),
            );
        }
        checks.extend(obstacles.into_iter().map(unknown));
        (metrics, checks)
    }

    /// Returns the checks of the first new round with the worst verdict.
    fn own_checks(&self) -> Vec<Check> {
        let worst = self.candidate.iter().enumerate().rev().max_by_key(|(_, it)| it.verdict);
        let (index, bench) = worst.expect("there is a round");
        let checks = bench.checks.iter().filter(|it| it.verdict == bench.verdict);
        checks
            .map(|it| Check {
                verdict: it.verdict,
                summary: format!("Round {}: {}", index + 1, it.summary),
            })
            .collect()
    }

    /// Returns why the sides cannot be compared.
    fn obstacles(&self) -> Vec<String> {
        let new = &self.candidate[0];
        let rates = |it: &Bench| it.steps.iter().map(Step::name).join(", ");
        let obstacles = self.baseline.iter().flat_map(|old| {
            let setting = |it: &Bench, key: &str| it.run.configuration.get(key).map_or(format!("no {key}"), String::clone);
            let settings = LOAD_KEYS.map(|key| [setting(old, key), setting(new, key)]);
            let other = settings.into_iter().chain([[rates(old), rates(new)]]).find(|[old, new]| old != new);
            let other_load = other.map(|[old, new]| format!("The baseline had another load: {old}, instead of {new}."));
            let is_elsewhere = !self.are_pairs && !self.allows_other_machine && old.machine != new.machine;
            let other_machine = is_elsewhere.then(|| {
                let [old, new] = [old, new].map(|it| it.machine.as_deref().unwrap_or("a machine that it did not record"));
                format!("The baseline ran on {old}, and this benchmark on {new}; --allow-other-machine compares them anyway.")
            });
            // A threshold that only the baseline misses does not spoil its figures.
            let is_sound = old.verdict == Verdict::Valid
                || old.verdict == Verdict::Invalid && old.steps.iter().any(|it| it.missed_threshold);
            let failed = old.checks.iter().find(|it| !is_sound && it.verdict == old.verdict);
            [other_load, other_machine, failed.map(|it| format!("A round of the baseline is no reference: {}", it.summary))]
        });
        let is_limited = |it: &&Bench| it.steps.iter().any(Step::is_generator_busy);
        let limited = (!self.baseline.is_empty()
            && self.candidate.iter().filter(is_limited).count() * 2 > self.candidate.len())
        .then(|| {
            "The generator was short of CPU time, so the rounds do not measure the server."
                .to_owned()
        });
        obstacles.flatten().unique_by(|it| it.split(' ').take(3).join(" ")).chain(limited).collect()
    }

    fn figures(&self, step: usize, metric: Metric, percent: f64, confidence: f64) -> GateMetric {
        let name = self.candidate[0].steps[step].name();
        let values = |rounds: &[Bench]| {
            let steps = rounds.iter().map(|it| it.steps.get(step).filter(|it| it.name() == name));
            steps.map(|it| metric.value(it?)).collect::<Option<Vec<f64>>>().unwrap_or_default()
        };
        let mut figures = GateMetric::default();
        figures.name = format!("{name} {}", metric.name());
        figures.is_latency = metric != Metric::Throughput;
        figures.tolerance_percent = percent;
        figures.baseline = values(self.baseline);
        figures.candidate = values(self.candidate);
        let GateMetric { baseline, candidate, .. } = &figures;
        let compare = if self.are_pairs && baseline.len() == candidate.len() {
            Ratio::of_pairs
        } else {
            Ratio::of_sides
        };
        figures.ratio =
            compare(baseline, candidate, confidence).map(|it| [it.low, it.value, it.high]);
        figures.verdict = (!self.baseline.is_empty()).then_some(Verdict::Unknown);
        figures
    }

    fn decide(&self, metric: Metric, figures: &mut GateMetric, confidence: f64) -> Check {
        let Some([low, value, high]) = figures.ratio else {
            return unknown(format!(
                "{}: a round has too few successful operations for it; raise `duration`.",
                figures.name
            ));
        };
        let ratio = Ratio { value, low, high };
        let percent = figures.tolerance_percent;
        let verdict = metric.decide(ratio, percent);
        figures.verdict = Some(verdict);
        let result = match verdict {
            Verdict::Valid => format!("is within the tolerance of {percent}%"),
            Verdict::Invalid => format!("is beyond the tolerance of {percent}%"),
            Verdict::Unknown => {
                let rounds = self.candidate.len().min(self.baseline.len());
                figures.rounds_needed = metric.rounds_needed(ratio, percent, rounds, confidence);
                let remedy = match figures.rounds_needed {
                    Some(needed) => format!("about {needed} rounds on each side would decide"),
                    None => format!("it is too close for {ROUNDS_MAX} rounds to decide"),
                };
                let lowest = figures.baseline.iter().copied().fold(f64::INFINITY, f64::min);
                let highest = figures.baseline.iter().copied().fold(0.0, f64::max);
                format!(
                    "may or may not be within the tolerance of {percent}%; {remedy}. The rounds of the \
                     baseline differ among themselves by {:.0}%",
                    (highest / lowest - 1.0) * 100.0
                )
            }
        };
        Check {
            verdict,
            summary: format!("{}: the change of {} {result}.", figures.name, figures.change_text()),
        }
    }

    /// Keeps a server from passing by refusing the requests that would be slow.
    fn more_failures(&self, step: usize) -> Option<Check> {
        let shares = |rounds: &[Bench]| {
            let steps = rounds.iter().filter_map(|it| it.steps.get(step));
            steps
                .map(|it| (it.troubles.failed + it.troubles.shed) as f64 / it.due.max(1) as f64)
                .collect_vec()
        };
        let [old, new] = [self.baseline, self.candidate].map(shares);
        let highest_old = old.iter().copied().fold(0.0, f64::max);
        let [mean_old, mean_new] = [&old, &new].map(|it| it.iter().sum::<f64>() / it.len() as f64);
        let verdict = if new.iter().all(|it| *it > highest_old + FAILURES_INVALID) {
            Verdict::Invalid
        } else if mean_new > highest_old + FAILURES_UNKNOWN {
            Verdict::Unknown
        } else {
            return None;
        };
        let name = self.candidate[0].steps[step].name();
        let [old, new] = [mean_old, mean_new].map(|it| it * 100.0);
        Some(Check {
            verdict,
            summary: format!(
                "At {name}: {new:.2}% of the operations failed or were shed, and {old:.2}% in the baseline."
            ),
        })
    }
}
