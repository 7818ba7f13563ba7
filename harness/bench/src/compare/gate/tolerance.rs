//! By how much a metric may be worse than its baseline, and whether a confidence interval decides that.

use std::str::FromStr;

use results::Percentile;
use results::bench::{Period, Step};

use crate::compare::Ratio;
use crate::compare::figure::DelayAccounting;
use crate::compare::ratio::quantile;
use crate::definition::split_period;

/// The most rounds of a gate.
pub const ROUNDS_MAX: usize = 1000;
/// An interval that only just fits decides in half of all attempts. One that is narrower by this factor does in four of five.
const POWER: f64 = 1.4;

/// An entry of `--tolerance`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Tolerance {
    /// `None` stands for the usual metrics of a step.
    metric: Option<Metric>,
    percent: f64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Metric {
    Latency(Option<Period>, Percentile),
    Throughput,
}

impl Tolerance {
    /// Applies without `--tolerance`: 10 % for the usual metrics.
    pub const DEFAULT: Tolerance = Tolerance { metric: None, percent: 10.0 };

    /// Whether it needs faults or a spike.
    pub fn needs_periods(&self) -> bool {
        matches!(self.metric, Some(Metric::Latency(Some(_), _)))
    }

    /// Returns the highest percentile that it limits at a fixed rate.
    pub fn percentile(&self) -> Option<Percentile> {
        match self.metric {
            None => Some(Percentile::P99),
            Some(Metric::Latency(_, percentile)) => Some(percentile),
            Some(Metric::Throughput) => None,
        }
    }

    /// Returns each metric of `step` with its percentage. A named metric overrides the usual ones.
    pub(super) fn of_step(all: &[Tolerance], step: &Step) -> Vec<(Metric, f64)> {
        let usual = match step.asked_per_second {
            Some(_) => {
                &[Metric::Latency(None, Percentile::P50), Metric::Latency(None, Percentile::P99)][..]
            }
            None => &[Metric::Throughput],
        };
        let general = all.iter().filter(|it| it.metric.is_none());
        let general = general.flat_map(|it| usual.iter().map(|metric| (*metric, it.percent)));
        let named = all.iter().filter_map(|it| Some((it.metric?, it.percent)));
        let mut metrics: Vec<(Metric, f64)> = Vec::new();
        for (metric, percent) in general.chain(named) {
            metrics.retain(|it| it.0 != metric);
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

    /// Returns its value, with the estimates of operations that timed out. `None` if the samples are too few.
    pub(super) fn value(self, step: &Step, delays: DelayAccounting) -> Option<f64> {
        let is_undelayed = delays == DelayAccounting::Removed;
        let (measured, undelayed, percentile) = match self {
            Metric::Throughput => {
                let rate = Some(step.throughput()).filter(|it| *it > 0.0)?;
                return Some(if is_undelayed { step.undelayed_throughput(rate) } else { rate });
            }
            Metric::Latency(None, percentile) => (step.plotted_us(), step.undelayed_us, percentile),
            Metric::Latency(Some(period), percentile) => {
                let figures = step.periods.iter().find(|it| it.period == period)?;
                (figures.latency_us, figures.undelayed_us, percentile)
            }
        };
        undelayed.filter(|_| is_undelayed).unwrap_or(measured).at(percentile).map(|it| it as f64)
    }

    /// Returns the ratio at which it is worse by `percent`.
    fn limit(self, percent: f64) -> f64 {
        if self == Metric::Throughput { 1.0 - percent / 100.0 } else { 1.0 + percent / 100.0 }
    }

    /// Whether all of the interval is within the tolerance, or all of it beyond. `None` if it includes the tolerance.
    pub(super) fn is_within(self, ratio: Ratio, percent: f64) -> Option<bool> {
        let [low, high] = [ratio.low, ratio.high]
            .map(|it| (it <= self.limit(percent)) != (self == Metric::Throughput));
        (low == high).then_some(low)
    }

    /// Estimates the rounds that would decide, if the change and its spread are as these `rounds` have shown.
    pub(super) fn rounds_needed(
        self,
        ratio: Ratio,
        percent: f64,
        rounds: usize,
        confidence: f64,
    ) -> Option<usize> {
        let half_width =
            |rounds: usize| quantile(rounds as f64 - 1.0, confidence) / (rounds as f64).sqrt();
        let spread = (ratio.high / ratio.value).ln() / half_width(rounds);
        let margin = (ratio.value / self.limit(percent)).ln().abs();
        (rounds + 1..=ROUNDS_MAX).find(|it| spread * half_width(*it) * POWER <= margin)
    }
}

impl FromStr for Tolerance {
    type Err = String;

    fn from_str(text: &str) -> Result<Tolerance, String> {
        let (name, percent) =
            text.split_once(['=', ':']).map_or((None, text), |it| (Some(it.0.trim()), it.1));
        let percent = percent.trim().strip_suffix('%').and_then(|it| it.trim().parse().ok());
        let percent = percent.filter(|it: &f64| *it > 0.0 && it.is_finite());
        let percent =
            percent.ok_or("a tolerance is a percentage above zero, written like 10% or p99=20%")?;
        let metric = name.map(|name| {
            let (period, figure) = split_period(name);
            match Percentile::ALL.into_iter().find(|it| it.to_string() == figure) {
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
