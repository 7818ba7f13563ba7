//! A load spike, which tests recovery from overload: a benchmark runs at a base rate, then above the server's capacity,
//! then at the base rate again. Source: Bronson et al., "Metastable Failures in Distributed Systems", HotOS 2021.

use std::collections::BTreeMap;
use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use plan::suite::{DURATION_MAX, Moment, OPEN_LOOP_RATE_MAX, Rate};
use plan::words::duration_or_seconds;
use serde::Deserialize;

/// The minimum length of each phase of the benchmark: before, during and after the spike.
const PHASE_MIN: Duration = Duration::from_secs(1);

/// An interval in which the request rate is raised to `rate` operations per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(
    default,
    deny_unknown_fields,
    expecting = "a map such as { rate: 5000, at: 5s, lasting: 10s }"
)]
pub(crate) struct Spike {
    pub(crate) rate: u32,
    /// The start of the spike, measured from the end of the warm-up.
    #[serde(with = "duration")]
    at: Duration,
    #[serde(with = "duration")]
    lasting: Duration,
}

impl Default for Spike {
    fn default() -> Spike {
        Spike { rate: 0, at: Duration::from_secs(5), lasting: Duration::from_secs(10) }
    }
}

impl Spike {
    /// The default number of connections. With fewer, requests would queue in the load generator and not in the server.
    pub(crate) const DEFAULT_CONNECTIONS: u32 = 256;
    /// How long the measurement continues after the spike, unless the benchmark sets a `duration`.
    pub(super) const DEFAULT_RECOVERY_DURATION: Duration = Duration::from_secs(20);

    pub(crate) fn span(&self) -> Range<Duration> {
        self.at..self.at.saturating_add(self.lasting)
    }

    /// Returns how many operations the spike adds to a benchmark that runs at `base_rate`.
    pub(crate) fn extra_operations(&self, base_rate: u32) -> f64 {
        f64::from(self.rate.saturating_sub(base_rate)) * self.lasting.as_secs_f64()
    }

    /// Returns the request rate as a function of time, starting with the warm-up.
    pub(crate) fn rate_schedule(&self, base_rate: u32, warm_up: Duration) -> Rate {
        const RAMP: Duration = Duration::from_nanos(1); // So short that the rate jumps.
        let Range { start, end } = self.span();
        let (base, peak) = (base_rate, self.rate);
        let points = [(start, base), (start + RAMP, peak), (end, peak), (end + RAMP, base)];
        Rate::Ramp(BTreeMap::from(points.map(|(at, rate)| (Moment(warm_up + at), rate.into()))))
    }

    /// Returns why the spike does not fit a benchmark with this `base_rate` and `duration`.
    pub(super) fn validation_error(&self, base_rate: u32, duration: Duration) -> Option<String> {
        if self.rate <= base_rate || f64::from(self.rate) > OPEN_LOOP_RATE_MAX {
            return Some(format!(
                "its `rate` must be above the step's {base_rate}/s, and at most {OPEN_LOOP_RATE_MAX}/s"
            ));
        }
        if self.at < PHASE_MIN || self.lasting < PHASE_MIN || self.span().end > DURATION_MAX {
            return Some(
                "`at` and `lasting` must be at least 1s, and together at most 7 days".to_owned(),
            );
        }
        let min = self.span().end + 2 * PHASE_MIN;
        (duration < min)
            .then(|| format!("leaves no time to recover: `duration` must be at least {min:?}"))
    }
}

impl FromStr for Spike {
    type Err = String;

    fn from_str(text: &str) -> Result<Spike, String> {
        let mut spike = Spike::default();
        for setting in text.split(',').map(str::trim) {
            match setting.split_once('=').unwrap_or(("rate", setting)) {
                ("at", time) => spike.at = duration_or_seconds(time)?,
                ("lasting", time) => spike.lasting = duration_or_seconds(time)?,
                ("rate", rate) if let Ok(rate) = rate.parse() => spike.rate = rate,
                _ => {
                    return Err(
                        "a spike is written like 5000, or 5000,at=5s,lasting=10s".to_owned()
                    );
                }
            }
        }
        Ok(spike)
    }
}
