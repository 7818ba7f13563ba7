//! The rates of a benchmark's steps, and the search for the highest one that a server sustains.

use std::str::FromStr;

use serde::{Deserialize, Deserializer};

use crate::plan::suite::HIGHEST_OPEN;
use crate::plan::words::parsed;

const HIGHEST: u32 = HIGHEST_OPEN as u32;
/// The first rate of a ramp, and the lowest to which it falls if that is too high.
const FIRST: u32 = 1000;
const LOWEST: u32 = 30;
/// A ramp ends when it knows the highest rate to one part in so many.
const PRECISION: u32 = 8;

/// An entry of `rates`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pace {
    /// One step, at so many operations a second.
    Rate(u32),
    /// One step in which each reply is followed by the next request.
    ClosedLoop,
    /// As many steps as a [`Ramp`] needs.
    Ramp,
}

/// Doubles the rate until a step fails, and then bisects.
#[derive(Debug, Default)]
pub(crate) struct Ramp {
    highest_passed: Option<u32>,
    lowest_failed: Option<u32>,
}

impl Ramp {
    /// Returns the rate to try next, or `None` at the end.
    pub(crate) fn rate(&self) -> Option<u32> {
        match (self.highest_passed, self.lowest_failed) {
            (None, None) => Some(FIRST),
            (Some(low), None) => (low < HIGHEST).then(|| HIGHEST.min(low * 2)),
            (None, Some(high)) => Some(high / 2).filter(|rate| *rate >= LOWEST),
            (Some(low), Some(high)) => (high - low > high / PRECISION).then(|| low.midpoint(high)),
        }
    }

    /// Takes the result of the step at [`Ramp::rate`].
    pub(crate) fn advance(&mut self, has_passed: bool) {
        let rate = self.rate();
        *if has_passed { &mut self.highest_passed } else { &mut self.lowest_failed } = rate;
    }
}

impl FromStr for Pace {
    type Err = String;

    fn from_str(text: &str) -> Result<Pace, String> {
        match (text.trim(), text.trim().parse()) {
            ("closed-loop", _) => Ok(Pace::ClosedLoop),
            ("ramp", _) => Ok(Pace::Ramp),
            (_, Ok(rate @ 1..=HIGHEST)) => Ok(Pace::Rate(rate)),
            _ => Err(format!(
                "a rate is 1 to {HIGHEST} operations per second, `closed-loop` or `ramp`"
            )),
        }
    }
}

impl<'de> Deserialize<'de> for Pace {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Pace, D::Error> {
        parsed::<_, Pace, _>(deserializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ramp_finds_any_capacity_to_an_eighth_in_few_steps() {
        for capacity in (0..160).map(|step| 1.1_f64.powi(step) as u32) {
            let (mut ramp, mut steps) = (Ramp::default(), 0);
            while let Some(rate) = ramp.rate() {
                ramp.advance(rate <= capacity);
                steps += 1;
                assert!(steps <= 14, "{capacity}: {ramp:?}");
            }
            let near = capacity.min(HIGHEST) * 7 / 8..=capacity;
            let is_found = ramp.highest_passed.map_or(capacity <= LOWEST, |it| near.contains(&it));
            assert!(is_found, "{capacity}: {ramp:?}");
        }
    }
}
