//! Parses `--tolerance`, the percentage by which a metric may be worse than its baseline, and tests a confidence
//! interval against it. A benchmark has a *step* for each request rate. A *period* is the part of a step before, during
//! or after a fault. In a *closed loop*, clients send as fast as the server replies.

use std::str::FromStr;

use results::Percentile;
use results::bench::{Period, Step};

use crate::compare::Ratio;
use crate::compare::figure::GeneratorDelay;
use crate::compare::ratio::quantile;
use crate::definition::split_period;

/// The maximum number of *rounds* (repetitions of the benchmark) for each of the baseline and the candidate build.
pub const ROUNDS_MAX: usize = 1000;
/// A safety factor for `rounds_needed`. Measurements are noisy, so the rounds that are just enough on average give a
/// conclusive result only half the time. Aiming for an interval this much narrower raises that chance to 80 %.
const POWER_FACTOR: f64 = 1.4;

/// One comma-separated entry of `--tolerance`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tolerance {
    /// `None` stands for the default metrics: p50 and p99 at a fixed rate, and throughput in a closed loop.
    metric: Option<Metric>,
    percent: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Metric {
    Latency(Option<Period>, Percentile),
    Throughput,
}

impl Tolerance {
    /// Applies without `--tolerance`: 10 % for the default metrics.
    pub const DEFAULT: Tolerance = Tolerance { metric: None, percent: 10.0 };

    /// Whether this tolerance names a period, as `during.p99` does. Periods exist only with faults or a load spike.
    pub fn needs_periods(&self) -> bool {
        matches!(self.metric, Some(Metric::Latency(Some(_), _)))
    }

    /// Returns the highest latency percentile that this tolerance applies to, or `None` if it is for throughput.
    pub fn percentile(&self) -> Option<Percentile> {
        match self.metric {
            None => Some(Percentile::P99),
            Some(Metric::Latency(_, percentile)) => Some(percentile),
            Some(Metric::Throughput) => None,
        }
    }

    /// Returns each metric of `step` with its tolerance in percent. An entry such as `p99=20%` overrides a plain `10%`.
    pub(super) fn for_step(tolerances: &[Tolerance], step: &Step) -> Vec<(Metric, f64)> {
        let latencies = [Percentile::P50, Percentile::P99].map(|it| Metric::Latency(None, it));
        let defaults = match step.asked_per_second {
            Some(_fixed_rate) => &latencies[..],
            None => &[Metric::Throughput],
        };
        let plain_entries = tolerances.iter().filter(|entry| entry.metric.is_none());
        let unnamed =
            plain_entries.flat_map(|entry| defaults.iter().map(|metric| (*metric, entry.percent)));
        let named = tolerances.iter().filter_map(|entry| Some((entry.metric?, entry.percent)));
        let mut metrics: Vec<(Metric, f64)> = Vec::new();
        for (metric, percent) in unnamed.chain(named) {
            metrics.retain(|(earlier, _)| *earlier != metric);
            metrics.push((metric, percent));
        }
        metrics
    }
}

impl Metric {
    pub(super) fn name(self) -> String {
        match self {
            Metric::Latency(None, percentile) => percentile.to_string(),
            Metric::Latency(Some(period), percentile) => format!("{period}.{percentile}"),
            Metric::Throughput => "throughput".to_owned(),
        }
    }

    /// Returns the metric's value in `step`, or `None` if there are too few samples. Timed-out operations count with
    /// estimated latencies. `GeneratorDelay::Removed` selects the *undelayed* value, which leaves out the time by which
    /// the load generator itself was late in sending.
    pub(super) fn value(self, step: &Step, delays: GeneratorDelay) -> Option<f64> {
        let is_undelayed = delays == GeneratorDelay::Removed;
        let (measured, undelayed, percentile) = match self {
            Metric::Throughput => {
                let rate = Some(step.throughput()).filter(|rate| *rate > 0.0)?;
                return Some(if is_undelayed { step.undelayed_throughput(rate) } else { rate });
            }
            Metric::Latency(None, percentile) => {
                (step.latency_with_estimates_us(), step.undelayed_us, percentile)
            }
            Metric::Latency(Some(period), percentile) => {
                let results = step.periods.iter().find(|part| part.period == period)?;
                (results.latency_us, results.undelayed_us, percentile)
            }
        };
        Some(undelayed.filter(|_| is_undelayed).unwrap_or(measured).at(percentile)? as f64)
    }

    /// Returns the ratio of candidate to baseline at which the metric is worse by `percent`.
    fn limit_ratio(self, percent: f64) -> f64 {
        if self == Metric::Throughput { 1.0 - percent / 100.0 } else { 1.0 + percent / 100.0 }
    }

    /// `Some(true)` if all of `ratio`'s interval is within the tolerance, `Some(false)` if none of it is, else `None`.
    pub(super) fn is_within(self, ratio: Ratio, percent: f64) -> Option<bool> {
        let (limit, is_higher_better) = (self.limit_ratio(percent), self == Metric::Throughput);
        let is_tolerated = |end: f64| (end <= limit) != is_higher_better;
        (is_tolerated(ratio.low) == is_tolerated(ratio.high)).then_some(is_tolerated(ratio.low))
    }

    /// Estimates how many rounds `is_within` needs to decide, if the ratio and variance stay as in the `rounds` so far.
    pub(super) fn rounds_needed(
        self,
        ratio: Ratio,
        percent: f64,
        rounds: usize,
        confidence: f64,
    ) -> Option<usize> {
        let half_width =
            |rounds: usize| quantile(rounds as f64 - 1.0, confidence) / (rounds as f64).sqrt();
        let log_std_dev = (ratio.high / ratio.value).ln() / half_width(rounds);
        let distance = (ratio.value / self.limit_ratio(percent)).ln().abs();
        (rounds + 1..=ROUNDS_MAX).find(|n| log_std_dev * half_width(*n) * POWER_FACTOR <= distance)
    }
}

impl FromStr for Tolerance {
    type Err = String;

    fn from_str(text: &str) -> Result<Tolerance, String> {
        let (name, percent) = text.split_once(['=', ':']).unzip();
        let percent = percent.unwrap_or(text).trim().strip_suffix('%');
        let percent = percent.and_then(|number| number.trim().parse().ok());
        let percent = percent.filter(|number: &f64| *number > 0.0 && number.is_finite());
        let percent =
            percent.ok_or("a tolerance is a percentage above zero, written like 10% or p99=20%")?;
        let metric = name.map(str::trim).map(|name| {
            let (period, statistic) = split_period(name);
            match Percentile::ALL.into_iter().find(|known| known.to_string() == statistic) {
                Some(percentile) => Ok(Metric::Latency(period, percentile)),
                None if name == "throughput" => Ok(Metric::Throughput),
                None => Err(format!(
                    "there is no metric `{name}`; there are p50, p90, p99, p99.9 and max, also after `before.`, \
                     `during.` or `after.`, and throughput"
                )),
            }
        });
        let metric = metric.transpose()?;
        if percent >= 100.0 && !matches!(metric, Some(Metric::Latency(..))) {
            return Err(
                "any throughput is within 100%; name a percentile, as in p99=100%".to_owned()
            );
        }
        Ok(Tolerance { metric, percent })
    }
}
