//! The request rates of a benchmark. A *step* measures one rate, and *passes* if it meets the benchmark's thresholds.

use std::collections::BTreeMap;
use std::str::FromStr;

use plan::suite::OPEN_LOOP_RATE_MAX;
use plan::words::deserialize_from_str;
use serde::{Deserialize, Deserializer};

const RATE_MAX: u32 = OPEN_LOOP_RATE_MAX as u32;
/// A [`Ramp`] starts at `FIRST_RATE`. While no step has passed, it halves the rate, but not below `RAMP_RATE_MIN`.
const FIRST_RATE: u32 = 1000;
const RAMP_RATE_MIN: u32 = 30;
/// A ramp ends when the rates that passed and failed differ by at most 1/`PRECISION_DIVISOR` of the higher one.
const PRECISION_DIVISOR: u32 = 8;

/// An entry of a benchmark's list `rates`, which says how fast to send requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RateEntry {
    /// One step at this many operations per second.
    Rate(u32),
    /// One step in which each reply is followed by the next request.
    ClosedLoop,
    /// As many steps as a [`Ramp`] needs.
    Ramp,
}

/// Searches for the highest rate at which a step passes. It doubles the rate until a step fails, and then bisects. One
/// step may be noisy, so the highest passing and lowest failing rates are repeated until two results agree.
#[derive(Debug, Default)]
pub struct Ramp {
    by_rate: BTreeMap<u32, StepResults>,
}

#[derive(Clone, Copy, Debug, Default)]
struct StepResults {
    passed: u8,
    failed: u8,
}

impl Ramp {
    /// Returns the rate to try next, or `None` if the search is over. A rate with tied results is repeated first.
    pub(crate) fn next_rate(&self) -> Option<u32> {
        let tie = self.by_rate.iter().find(|(_, votes)| votes.passed == votes.failed);
        if let Some((&tied, _)) = tie {
            return Some(tied);
        }
        let (passed, failed) = (self.highest_passed(), self.lowest_failed());
        let untried = match (passed, failed) {
            (None, None) => Some(FIRST_RATE),
            (Some(low), None) => (low < RATE_MAX).then(|| RATE_MAX.min(low * 2)),
            (None, Some(high)) => Some(high / 2).filter(|rate| *rate >= RAMP_RATE_MIN),
            (Some(low), Some(high)) => {
                (high - low > high / PRECISION_DIVISOR).then(|| low.midpoint(high))
            }
        };
        let ran_once = |rate: &u32| self.by_rate[rate].passed + self.by_rate[rate].failed == 1;
        untried.or_else(|| [failed, passed].into_iter().flatten().find(ran_once))
    }

    /// Records whether the step at [`Ramp::next_rate`] passed.
    pub(crate) fn advance(&mut self, has_passed: bool) {
        let Some(rate) = self.next_rate() else { return };
        let votes = self.by_rate.entry(rate).or_default();
        *if has_passed { &mut votes.passed } else { &mut votes.failed } += 1;
    }

    /// Returns the highest rate that passed and is below every rate that failed.
    pub(crate) fn highest_passed(&self) -> Option<u32> {
        let passed = self.by_rate.iter().take_while(|(_, votes)| votes.passed > votes.failed);
        passed.last().map(|(rate, _)| *rate)
    }

    pub(crate) fn lowest_failed(&self) -> Option<u32> {
        self.by_rate.iter().find(|(_, votes)| votes.failed > votes.passed).map(|(rate, _)| *rate)
    }
}

impl RateEntry {
    /// Returns the operations per second, or `None` for a closed loop or a ramp.
    pub fn rate(self) -> Option<u32> {
        if let RateEntry::Rate(rate) = self { Some(rate) } else { None }
    }
}

impl FromStr for RateEntry {
    type Err = String;

    fn from_str(text: &str) -> Result<RateEntry, String> {
        match (text.trim(), text.trim().parse()) {
            ("closed-loop", _) => Ok(RateEntry::ClosedLoop),
            ("ramp", _) => Ok(RateEntry::Ramp),
            (_, Ok(rate @ 1..=RATE_MAX)) => Ok(RateEntry::Rate(rate)),
            _ => Err(format!(
                "a rate is 1 to {RATE_MAX} operations per second, `closed-loop` or `ramp`"
            )),
        }
    }
}

impl<'de> Deserialize<'de> for RateEntry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RateEntry, D::Error> {
        deserialize_from_str::<_, RateEntry, _>(deserializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ramp_finds_any_capacity_to_an_eighth_in_few_steps() {
        for capacity in (0..160).map(|step| 1.1_f64.powi(step) as u32) {
            let (mut ramp, mut steps) = (Ramp::default(), 0);
            while let Some(rate) = ramp.next_rate() {
                ramp.advance(rate <= capacity);
                steps += 1;
                assert!(steps <= 16, "{capacity}: {ramp:?}");
            }
            let near = capacity.min(RATE_MAX) * 7 / 8..=capacity;
            let is_found =
                ramp.highest_passed().map_or(capacity <= RAMP_RATE_MIN, |it| near.contains(&it));
            assert!(is_found, "{capacity}: {ramp:?}");
        }
    }

    #[test]
    fn no_single_noisy_step_changes_the_result_of_a_ramp() {
        for capacity in [100, 1500, 2300, 9000, 70_000] {
            for noisy in 0..16 {
                let mut ramp = Ramp::default();
                for step in 0.. {
                    let Some(rate) = ramp.next_rate() else { break };
                    ramp.advance((rate <= capacity) != (step == noisy));
                    assert!(step < 30, "{capacity}, {noisy}: {ramp:?}");
                }
                let found = ramp.highest_passed().unwrap();
                assert!(
                    (capacity * 7 / 8..=capacity).contains(&found),
                    "{capacity}, {noisy}: {ramp:?}"
                );
            }
        }
    }
}
