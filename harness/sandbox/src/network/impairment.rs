//! Impairments of a network link as data: delay, jitter, loss, duplication, reordering, corruption
//! and a limited rate.
//!
//! Parameters mean what they mean in netem, the kernel's network emulator, with two differences.
//! Jitter alone does not reorder packets: a packet with a short delay waits for the one before it,
//! as on a wire; use `reorder` to let packets overtake each other. And losses are independent:
//! netem can correlate them, this cannot.
//!
//! ```yaml
//! { delay: 20ms, jitter: 5ms, loss: 0.01 }
//! ```
//!
//! Because packets keep their order, jitter delays them more on a busy link. A `tail` does not: the
//! link delivers in bursts, at times that do not depend on its packets. So the wait for the next
//! burst has the same distribution for every packet, at any load. It is exponential if the bursts are
//! a Poisson process, and Pareto (type II) with the shape α if their gaps have the shape α + 1.
//!
//! Source: tc-netem(8); Cox, "Renewal Theory", 1962 (the forward recurrence time); the presets are those of Jepsen's `jepsen.net`.

use std::fmt;
use std::time::Duration;

use jiff::fmt::friendly::SpanPrinter;
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::DurationText;

/// The largest delay that is accepted. A longer one is most likely a typing error.
const DELAY_MAX: Duration = Duration::from_mins(1);
/// In bits a second. Below this rate, a single full packet takes longer than the request timeout of
/// any store.
const RATE_MIN: u64 = 1_000;
/// After this many mean tails without a packet, the time of a link's last burst no longer matters.
const IDLE_TAILS: u32 = 100;

/// Impairment of the packets of one directed link. The default changes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Impairment {
    /// Delay of every packet.
    #[serde(with = "duration", skip_serializing_if = "Duration::is_zero")]
    #[schemars(with = "DurationText")]
    pub delay: Duration,
    /// Variation of the delay, uniformly distributed from `delay - jitter` to `delay + jitter`.
    #[serde(with = "duration", skip_serializing_if = "Duration::is_zero")]
    #[schemars(with = "DurationText")]
    pub jitter: Duration,
    /// Mean of a further, exponentially distributed delay. An alternative to `jitter`.
    #[serde(with = "duration", skip_serializing_if = "Duration::is_zero")]
    #[schemars(with = "DurationText")]
    pub tail: Duration,
    /// Makes the `tail` heavy: Pareto-distributed with this shape, from 1.1 (heaviest) to 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1.1, max = 100))]
    pub tail_shape: Option<f64>,
    /// Fraction of packets that are lost, from 0 to 1.
    #[serde(skip_serializing_if = "is_never")]
    #[schemars(range(min = 0, max = 1))]
    pub loss: f64,
    /// Fraction of packets that arrive twice.
    #[serde(skip_serializing_if = "is_never")]
    #[schemars(range(min = 0, max = 1))]
    pub duplicate: f64,
    /// Fraction of packets that are sent without the delay, and so overtake delayed ones.
    #[serde(skip_serializing_if = "is_never")]
    #[schemars(range(min = 0, max = 1))]
    pub reorder: f64,
    /// Fraction of packets that arrive with one bit flipped.
    #[serde(skip_serializing_if = "is_never")]
    #[schemars(range(min = 0, max = 1))]
    pub corrupt: f64,
    /// Bandwidth of the link in bits per second, headers included. `None`: unlimited. Packets queue
    /// for at most 200 ms, and are dropped beyond that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<u64>,
    /// In a sum, the part of `delay` that reordered packets have too, because it comes from another impairment.
    #[doc(hidden)]
    #[serde(skip)]
    pub kept_delay: Duration,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands out references")]
fn is_never(probability: &f64) -> bool {
    *probability == 0.0
}

/// An invalid parameter of an impairment.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{part}: {why}")]
pub struct Nonsense {
    /// Name of the parameter.
    pub part: &'static str,
    /// What is wrong, worded to follow the name.
    pub why: String,
}

impl Impairment {
    /// Delays packets by 50 ± 10 ms, as Jepsen's `slow!` does. This is about the latency across an
    /// ocean.
    pub fn slow() -> Self {
        Impairment {
            delay: Duration::from_millis(50),
            jitter: Duration::from_millis(10),
            ..Impairment::default()
        }
    }

    /// Loses one packet in five, as Jepsen's `flaky!` does. Connections survive, but are very slow.
    pub fn flaky() -> Self {
        Impairment { loss: 0.2, ..Impairment::default() }
    }

    /// Combines two impairments: delays add up, a packet is lost if either loses it, and the lower
    /// rate holds.
    #[must_use]
    pub fn and(self, other: Impairment) -> Self {
        let either = |one: f64, other: f64| (one + other - one * other).min(1.0);
        let kept = |it: Impairment| if it.reorder > 0.0 { it.kept_delay } else { it.delay };
        let reorders = self.reorder > 0.0 || other.reorder > 0.0;
        Impairment {
            kept_delay: if reorders { kept(self) + kept(other) } else { Duration::ZERO },
            delay: self.delay + other.delay,
            jitter: self.jitter + other.jitter,
            tail: self.tail + other.tail,
            tail_shape: self.tail_shape.into_iter().chain(other.tail_shape).reduce(f64::min),
            loss: either(self.loss, other.loss),
            duplicate: either(self.duplicate, other.duplicate),
            reorder: either(self.reorder, other.reorder),
            corrupt: either(self.corrupt, other.corrupt),
            rate: self.rate.into_iter().chain(other.rate).min(),
        }
    }

    /// Returns the first invalid parameter as an error.
    pub fn validate(&self) -> Result<(), Nonsense> {
        let refuse = |part, why: String| Err(Nonsense { part, why });
        if self.delay > DELAY_MAX {
            return refuse("delay", format!("must be at most {DELAY_MAX:?}, not {:?}", self.delay));
        }
        if self.tail > DELAY_MAX {
            return refuse("tail", format!("must be at most {DELAY_MAX:?}, not {:?}", self.tail));
        }
        if !self.tail.is_zero() && (self.delay.is_zero() || !self.jitter.is_zero()) {
            return refuse("tail", "needs a delay without jitter".to_owned());
        }
        if self.tail_shape.is_some_and(|it| self.tail.is_zero() || !(1.1..=100.0).contains(&it)) {
            return refuse("tail-shape", "needs a tail, and must be from 1.1 to 100".to_owned());
        }
        self.validate_sum()?;
        if self.reorder > 0.0 && self.delay.is_zero() {
            let why = "needs a delay: only delayed packets can be overtaken";
            return refuse("reorder", why.to_owned());
        }
        if self.reorder >= 1.0 {
            let why = "must be less than 1: a packet can only overtake packets that are delayed";
            return refuse("reorder", why.to_owned());
        }
        Ok(())
    }

    /// Checks only what also holds for a [sum](Impairment::and) of valid impairments.
    pub(crate) fn validate_sum(&self) -> Result<(), Nonsense> {
        let refuse = |part, why: String| Err(Nonsense { part, why });
        if self.jitter > self.delay {
            return refuse("jitter", format!("must be at most the delay, {:?}", self.delay));
        }
        for (part, probability) in self.probabilities() {
            if !(0.0..=1.0).contains(&probability) {
                return refuse(part, format!("must be a fraction from 0 to 1, not {probability}"));
            }
        }
        match self.rate {
            Some(rate) if rate < RATE_MIN => {
                refuse("rate", format!("must be at least {RATE_MIN} bits per second, not {rate}"))
            }
            _ => Ok(()),
        }
    }

    /// Returns the wait for the link's next burst, `since_burst` after its last one. *Requires* a random `quantile`
    /// in `0.0..1.0`.
    pub(crate) fn tail_at(&self, quantile: f64, since_burst: Duration) -> Duration {
        let Some(shape) = self.tail_shape else {
            return self.tail.mul_f64((1.0 - quantile).recip().ln());
        };
        let pareto = |exponent: f64, quantile: f64| {
            let tails = (shape - 1.0) * ((1.0 - quantile).powf(-exponent.recip()) - 1.0);
            Duration::from_secs_f64((self.tail.as_secs_f64() * tails).min(DELAY_MAX.as_secs_f64()))
        };
        if since_burst >= self.tail * IDLE_TAILS {
            return pareto(shape, quantile);
        }
        // Further draws from the link's own generator would shift those of its other impairments.
        let mut random = ChaCha8Rng::seed_from_u64(quantile.to_bits());
        let mut burst = Duration::ZERO;
        while burst < since_burst {
            burst += pareto(shape + 1.0, random.random()).max(Duration::from_nanos(1));
        }
        burst.saturating_sub(since_burst)
    }

    fn probabilities(&self) -> [(&'static str, f64); 4] {
        [
            ("loss", self.loss),
            ("duplicate", self.duplicate),
            ("reorder", self.reorder),
            ("corrupt", self.corrupt),
        ]
    }
}

/// Shows the impairment briefly: `20ms ± 5ms, 1% lost`.
impl fmt::Display for Impairment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut words = Vec::new();
        if !self.delay.is_zero() {
            let jitter = Some(self.jitter).filter(|jitter| !jitter.is_zero());
            let jitter = jitter.map(|jitter| format!(" ± {}", in_units(jitter)));
            words.push(in_units(self.delay) + &jitter.unwrap_or_default());
        }
        if !self.tail.is_zero() {
            let shape = self.tail_shape.map_or_default(|it| format!(" with shape {it}"));
            words.push(format!("tail of {}{shape}", in_units(self.tail)));
        }
        let done = ["lost", "duplicated", "reordered", "corrupted"];
        for ((_, probability), done) in self.probabilities().into_iter().zip(done) {
            if probability > 0.0 {
                // Rounded, because 0.07 * 100 is slightly more than 7 in floating point.
                words.push(format!("{}% {done}", (probability * 1e6).round() / 1e4));
            }
        }
        if let Some(rate) = self.rate {
            words.push(at_rate(rate));
        }
        if words.is_empty() { f.write_str("unimpaired") } else { f.write_str(&words.join(", ")) }
    }
}

/// Formats a duration as a suite writes it, such as `20ms`.
fn in_units(duration: Duration) -> String {
    SpanPrinter::new().unsigned_duration_to_string(&duration)
}

fn at_rate(rate: u64) -> String {
    let units = [(1e9, "Gbit/s"), (1e6, "Mbit/s"), (1e3, "kbit/s")];
    let fitting = units.into_iter().find(|(size, _)| rate as f64 >= *size);
    let (size, unit) = fitting.unwrap_or((1.0, "bit/s"));
    format!("{} {unit}", (rate as f64 / size * 1e3).round() / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Impairment {
        serde_yaml::from_str(text).unwrap()
    }

    fn refusal(text: &str) -> String {
        read(text).validate().unwrap_err().to_string()
    }

    #[test]
    fn an_impairment_reads_as_people_write_it_and_back() {
        let text = "{ delay: 20ms, jitter: 5ms, loss: 0.01, rate: 1500000 }";
        let expected = Impairment {
            delay: Duration::from_millis(20),
            jitter: Duration::from_millis(5),
            loss: 0.01,
            rate: Some(1_500_000),
            ..Impairment::default()
        };
        assert_eq!(read(text), expected);
        let written = serde_yaml::to_string(&expected).unwrap();
        assert_eq!(written, "delay: 20ms\njitter: 5ms\nloss: 0.01\nrate: 1500000\n");
        assert!(serde_yaml::from_str::<Impairment>("{ latency: 20ms }").is_err());
    }

    #[test]
    fn it_says_what_it_does_in_a_few_words() {
        assert_eq!(
            read("{ delay: 20ms, jitter: 5ms, loss: 0.01 }").to_string(),
            "20ms ± 5ms, 1% lost"
        );
        let all = "{ delay: 1s, duplicate: 0.07, reorder: 1, corrupt: 0.0005, rate: 1500000 }";
        let said = "1s, 7% duplicated, 100% reordered, 0.05% corrupted, 1.5 Mbit/s";
        assert_eq!(read(all).to_string(), said);
        assert_eq!(read("{}").to_string(), "unimpaired");
    }

    #[test]
    fn what_cannot_be_meant_is_refused_with_its_key() {
        assert_eq!(
            refusal("{ delay: 5ms, jitter: 6ms }"),
            "jitter: must be at most the delay, 5ms"
        );
        assert_eq!(refusal("{ loss: 20 }"), "loss: must be a fraction from 0 to 1, not 20");
        assert!(refusal("{ tail: 1ms }").starts_with("tail: "));
        assert!(refusal("{ delay: 1ms, tail-shape: 2 }").starts_with("tail-shape: "));
        assert!(refusal("{ delay: 1ms, tail: 1ms, tail-shape: 1 }").starts_with("tail-shape: "));
        assert!(refusal("{ delay: 2ms, jitter: 1ms, tail: 1ms }").starts_with("tail: "));
        assert!(refusal("{ corrupt: .nan }").starts_with("corrupt: "));
        assert!(refusal("{ reorder: 0.1 }").starts_with("reorder: needs a delay"));
        assert!(refusal("{ rate: 0 }").starts_with("rate: must be at least 1000 bits per second"));
        assert!(refusal("{ delay: 2m }").starts_with("delay: must be at most 60s"));
    }

    #[test]
    fn any_two_valid_impairments_have_a_sum_that_links_accept() {
        let all = [
            "{ delay: 50s, jitter: 5s }",
            "{ delay: 40s, tail: 50s }",
            "{ loss: 1 }",
            "{ delay: 1ms, reorder: 0.9 }",
        ];
        for one in all.map(read) {
            assert_eq!(one.validate(), Ok(()));
            for other in all.map(read) {
                assert_eq!(one.and(other).validate_sum(), Ok(()), "{one} and {other}");
            }
        }
    }

    #[test]
    fn the_presets_can_be_meant() {
        for preset in [Impairment::default(), Impairment::slow(), Impairment::flaky()] {
            assert_eq!(preset.validate(), Ok(()), "{preset}");
        }
    }
}
