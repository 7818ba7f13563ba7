//! The request rate of a workload's clients, in operations per second: a constant, or a ramp over time.
//!
//! ```yaml
//! rate: 200
//! rate: { 0s: 60, 20s: 600, 50s: 600, 70s: 60 }
//! ```
//!
//! A ramp is linear between its points, and constant before the first and after the last.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::Load;
use crate::schema::values::RateRamp;

/// The lowest valid rate. At a lower one, a run would have too few operations to check.
const RATE_MIN: f64 = 0.001;

/// The highest rate of an *open loop*, in which operations begin on schedule without waiting for earlier replies. No
/// machine can send more, and the intervals between operations would be too short to measure.
pub const OPEN_LOOP_RATE_MAX: f64 = 1e6;

/// Operations per second, by the time since clients began to work.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Rate {
    /// A rate that never changes.
    Constant(#[schemars(range(min = RATE_MIN))] f64),
    /// Rates at given times, between which the rate changes linearly.
    Ramp(#[schemars(with = "RateRamp")] BTreeMap<Moment, f64>),
}

/// A time since clients began to work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Moment(#[serde(with = "duration")] pub Duration);

/// When the next operation of a group of clients begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ArrivalProcess {
    /// An open loop: at even intervals, whether or not earlier operations have ended.
    Constant,
    /// An open loop: at random intervals, as independent users cause them.
    Poisson,
    /// Each client waits for its last operation to end, and keeps to its share of the rate.
    ClosedLoop,
}

impl Load {
    /// Returns how this workload schedules operations. Without the key `arrivals`, a rate implies an open loop.
    pub fn arrival_process(&self) -> ArrivalProcess {
        self.arrivals.unwrap_or(match &self.rate {
            Some(rate) if rate.highest() <= OPEN_LOOP_RATE_MAX => ArrivalProcess::Constant,
            // A higher rate is another way to say "as fast as possible".
            _ => ArrivalProcess::ClosedLoop,
        })
    }
}

impl Rate {
    /// Returns an error message if a ramp is empty, or if any rate is too low or not finite.
    pub(super) fn why_invalid(&self) -> Option<String> {
        let rates = self.rates();
        if rates.is_empty() {
            return Some("names no rate: { 0s: 60, 20s: 600 }".to_owned());
        }
        let invalid = rates.into_iter().find(|rate| !(rate.is_finite() && *rate >= RATE_MIN))?;
        Some(format!("must be at least {RATE_MIN} operations per second, not {invalid}"))
    }

    /// Returns the lowest rate of the whole run.
    pub fn lowest(&self) -> f64 {
        self.rates().into_iter().fold(f64::INFINITY, f64::min)
    }

    /// Returns the highest rate of the whole run.
    pub fn highest(&self) -> f64 {
        self.rates().into_iter().fold(0.0, f64::max)
    }

    fn rates(&self) -> Vec<f64> {
        match self {
            Rate::Constant(rate) => vec![*rate],
            Rate::Ramp(ramp) => ramp.values().copied().collect(),
        }
    }

    /// Returns the highest rate from `start` on.
    pub fn highest_since(&self, start: Duration) -> f64 {
        let later = self.ramp_times().filter(|time| *time > start);
        later.map(|time| self.rate_at(time)).fold(self.rate_at(start), f64::max)
    }

    /// Returns when clients that begin at `start` and follow the rate have sent `operations`. *Requires* a valid rate.
    pub fn time_after_operations(&self, start: Duration, operations: f64) -> Duration {
        let (mut now, mut remaining) = (start, operations);
        for end in self.ramp_times().filter(|end| *end > start) {
            let (rate, end_rate) = (self.rate_at(now), self.rate_at(end));
            let seconds = end.saturating_sub(now).as_secs_f64();
            let segment_operations = f64::midpoint(rate, end_rate) * seconds;
            if segment_operations >= remaining {
                // Solves `rate * x + slope / 2 * x * x = remaining` for the seconds `x`, without dividing by `slope`.
                let slope = (end_rate - rate) / seconds;
                let root = (rate * rate + 2.0 * slope * remaining).max(0.0).sqrt();
                return now + Duration::from_secs_f64(2.0 * remaining / (rate + root));
            }
            (now, remaining) = (end, remaining - segment_operations);
        }
        now + Duration::from_secs_f64(remaining / self.rate_at(now))
    }

    /// Returns the times at which the slope of the rate changes.
    fn ramp_times(&self) -> impl Iterator<Item = Duration> {
        let ramp = if let Rate::Ramp(ramp) = self { Some(ramp) } else { None };
        ramp.into_iter().flat_map(|ramp| ramp.keys().map(|Moment(time)| *time))
    }

    fn rate_at(&self, time: Duration) -> f64 {
        let ramp = match self {
            Rate::Constant(rate) => return *rate,
            Rate::Ramp(ramp) => ramp,
        };
        let before = ramp.range(..=Moment(time)).next_back();
        let after = ramp.range(Moment(time)..).next();
        match (before, after) {
            (Some((Moment(begin), begin_rate)), Some((Moment(end), end_rate))) if begin < end => {
                let since = |time: Duration| time.saturating_sub(*begin).as_secs_f64();
                begin_rate + (end_rate - begin_rate) * since(time) / since(*end)
            }
            (Some((_, rate)), _) | (None, Some((_, rate))) => *rate,
            (None, None) => unreachable!("a valid ramp has rates"),
        }
    }
}

impl<'de> Deserialize<'de> for Rate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rate, D::Error> {
        struct NumberOrRamp;
        impl<'de> Visitor<'de> for NumberOrRamp {
            type Value = Rate;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "operations per second: a number, or a map such as { 0s: 60, 20s: 600 }",
                )
            }

            fn visit_f64<E>(self, rate: f64) -> Result<Rate, E> {
                Ok(Rate::Constant(rate))
            }

            fn visit_u64<E>(self, rate: u64) -> Result<Rate, E> {
                Ok(Rate::Constant(rate as f64))
            }

            fn visit_i64<E>(self, rate: i64) -> Result<Rate, E> {
                Ok(Rate::Constant(rate as f64))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Rate, A::Error> {
                BTreeMap::deserialize(MapAccessDeserializer::new(map)).map(Rate::Ramp)
            }
        }
        deserializer.deserialize_any(NumberOrRamp)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(yaml: &str) -> Rate {
        serde_yaml::from_str(yaml).expect("a rate")
    }

    /// Returns how many operations one of ten clients begins in each span of ten seconds.
    fn begun(rate: &Rate) -> [u32; 6] {
        let (mut counts, mut now) = ([0; 6], Duration::ZERO);
        loop {
            now = rate.time_after_operations(now, 10.0);
            let Some(count) = counts.get_mut(now.as_secs() as usize / 10) else { return counts };
            *count += 1;
        }
    }

    #[test]
    fn a_client_begins_as_many_operations_as_the_ramp_says() {
        let near = |rate: &str, expected: [u32; 6]| {
            let begun = begun(&self::rate(rate));
            let all = begun.iter().zip(expected);
            assert!(all.clone().all(|(one, other)| one.abs_diff(other) <= 1), "{rate}: {begun:?}");
        };
        near("20", [20; 6]);
        near("{ 5s: 20 }", [20; 6]);
        near("{ 10s: 10, 30s: 50, 40s: 50, 40.001s: 10 }", [10, 20, 40, 50, 10, 10]);
        // A client that waits for a low rate must notice that the rate rises meanwhile.
        near("{ 0s: 0.001, 10s: 0.001, 20s: 40 }", [0, 20, 40, 40, 40, 40]);
    }

    #[test]
    fn a_rate_is_read_back_from_what_was_written() {
        for text in ["200", "0.5", "{ 0s: 60, 1m 30s: 600 }"] {
            let written = serde_yaml::to_string(&rate(text)).expect("plain data");
            assert_eq!(rate(&written), rate(text), "{written}");
        }
    }

    #[test]
    fn impossible_rates_are_refused() {
        assert_eq!(rate("{ 0s: 1, 9s: 0.001 }").why_invalid(), None);
        for text in ["0", "-1", ".inf", "{ 0s: 1, 9s: 0 }", "{}"] {
            assert!(rate(text).why_invalid().is_some(), "{text} is accepted");
        }
        for (text, told) in [("fast", "a number, or a map"), ("{ 10: 5 }", "duration")] {
            let error = serde_yaml::from_str::<Rate>(text).expect_err("a mistake").to_string();
            assert!(error.contains(told), "{error}");
        }
    }
}
