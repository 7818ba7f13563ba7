//! Faults that impair links without cutting them: delay, loss, duplication, reordering, corruption,
//! or a limited rate.
//!
//! The affected links are given by the shape of a partition: the links that it would cut are
//! impaired. So one node can be hard to reach, or only one direction of a link can be bad. If two
//! faults impair the same link, their impairments add up.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::pace::timed;
use super::partition::{Shape, cut, have_datacentres};
use super::{Act, Family, Pace, Scene, Stroke};
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;
use crate::plan::suite::{Mistake, Step, Suite};

/// The highest accepted rate in bits a second. At this rate, sending the shortest packet takes as
/// long as its detour through the harness, so a higher one has no measurable effect.
const RATE_MAX: u64 = 10_000_000;

timed! {
    /// Parameters of impaired links.
    pub struct ImpairSpec {
        /// The affected links: those that a partition of one of these shapes would cut. The default is
        /// all links.
        #[serde(default = "every_link", skip_serializing_if = "is_every_link")]
        pub links: Vec<Shape>,
        /// A predefined impairment.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub like: Option<Preset>,
        /// Or the impairment of each packet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub how: Option<Impairment>,
    }
}

/// Predefined impairments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Preset {
    /// [`Impairment::slow`].
    Slow,
    /// [`Impairment::flaky`].
    Flaky,
}

fn every_link() -> Vec<Shape> {
    vec![Shape::Shatter]
}

fn is_every_link(links: &[Shape]) -> bool {
    links == [Shape::Shatter]
}

/// Links and their impairment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Impaired {
    /// The affected links: those that this partition would cut.
    pub links: Grudge,
    /// The impairment of their packets.
    pub how: Impairment,
}

/// Draws impairments as a suite asks for them.
pub(super) struct Impairments<'a>(pub &'a ImpairSpec);

impl Impairments<'_> {
    fn impairment(&self) -> Impairment {
        match (self.0.like, self.0.how) {
            (Some(Preset::Slow), _) => Impairment::slow(),
            (Some(Preset::Flaky), _) => Impairment::flaky(),
            (None, how) => how.unwrap_or_default(),
        }
    }
}

/// Refuses an impairment that is impossible, or has no effect.
pub(crate) fn validate_impairment(how: &Impairment, at: &[Step]) -> Result<(), Mistake> {
    if *how == Impairment::default() {
        return Err(Mistake::at(at, "does nothing to any packet"));
    }
    let below = |name: &str| [at, &[name.into()]].concat();
    how.validate().map_err(|nonsense| Mistake::at(&below(nonsense.part), nonsense.why))?;
    if how.rate.is_some_and(|rate| rate > RATE_MAX) {
        let message =
            format!("is too high to have a measurable effect: at most {RATE_MAX} bits a second");
        return Err(Mistake::at(&below("rate"), message));
    }
    Ok(())
}

impl Family for Impairments<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let below = |name: &str| [at, &[name.into()]].concat();
        let ImpairSpec { links, like, how, .. } = self.0;
        if suite.cluster.nodes < 2 {
            return Err(Mistake::at(at, "one node alone has no link"));
        }
        if like.is_some() == how.is_some() {
            let message = "says either what the links are like, or how they are impaired";
            return Err(Mistake::at(at, message).help(
                "like: slow, like: flaky, or how: { delay: 20ms, jitter: 5ms, loss: 0.01 }",
            ));
        }
        if links.is_empty() {
            return Err(Mistake::at(&below("links"), "names no shape"));
        }
        if let Some(number) = links.iter().position(|it| suite.cluster.nodes < it.least_nodes()) {
            let at = [&below("links")[..], &[number.into()]].concat();
            return Err(Mistake::at(&at, "has no links among fewer than three nodes"));
        }
        have_datacentres(links, suite, &below("links"))?;
        if let Some(how) = how {
            validate_impairment(how, &below("how"))?;
        }
        // A packet that is still under way when the fault ends does not count as delayed, so the
        // fault must last longer than the delay.
        let Impairment { delay, jitter, .. } = self.impairment();
        if (delay + jitter) * 2 > self.0.lasting {
            let message = "packets would be under way for more than half of the time it lasts";
            return Err(Mistake::at(&below("lasting"), message));
        }
        self.pace().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let shape = self.0.links[rng.random_range(0..self.0.links.len())];
        let links = cut(shape, scene, rng);
        vec![scene.whole(Act::Impair(Impaired { links, how: self.impairment() }))]
    }
}
