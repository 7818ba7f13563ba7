//! The autoscaler's decision whether to add a member to a cluster, remove one, or do nothing.
//!
//! Members are changed one at a time, and only if
//!
//! - a *gauge* (a load metric with its thresholds) has been beyond a threshold at every poll for `policy.lasting`,
//! - the cooldown (`policy.pause`) has passed since the last change was decided or seen in progress,
//! - all members are up, answer, and have finished the last change,
//! - after a removal, the remaining members could hold all replicas, and would not exceed a threshold for growing.
//!
//! The last rule keeps a steady load from making the cluster grow and shrink in turns.

use std::fmt;
use std::time::Duration;

use itertools::Itertools as _;
use serde::Serialize;

use super::load::{ClusterLoad, Observation, ScalingObstacle};
use super::policy::{Gauge, Policy};

/// The autoscaler's choice at one poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ScalingAction {
    /// The members stay as they are.
    Hold,
    /// One member is added.
    Grow,
    /// One member is removed.
    Shrink,
}

impl fmt::Display for ScalingAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// An action with the reason for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The change to make.
    pub action: ScalingAction,
    /// The explanation for users.
    pub reason: String,
}

impl Decision {
    fn hold(reason: impl Into<String>) -> Decision {
        Decision { action: ScalingAction::Hold, reason: reason.into() }
    }
}

/// The autoscaler's state between polls. All times are offsets from the same arbitrary moment.
#[derive(Clone, Debug)]
pub struct Autoscaler {
    policy: Policy,
    /// Since when a metric has been above its threshold for growing.
    high_since: Option<Duration>,
    /// Since when all metrics have been below their thresholds for shrinking.
    low_since: Option<Duration>,
    /// When a membership change was last decided or seen in progress. The cooldown (`pause`) counts from then.
    last_change: Option<Duration>,
}

impl Autoscaler {
    /// Returns an autoscaler that has seen no load yet.
    pub fn new(policy: Policy) -> Autoscaler {
        Autoscaler { policy, high_since: None, low_since: None, last_change: None }
    }

    /// Decides on one poll's `observation`: the load, or why it is unavailable. *Requires* observations in time order.
    pub fn decide(&mut self, observation: &Observation) -> Decision {
        let decision = match &observation.load {
            Ok(load) => self.evaluate(observation.at, load),
            Err(obstacle) => {
                (self.high_since, self.low_since) = (None, None);
                if let ScalingObstacle::Changing(_) = obstacle {
                    self.last_change = Some(observation.at);
                }
                Decision::hold(obstacle.to_string())
            }
        };
        if decision.action != ScalingAction::Hold {
            (self.high_since, self.low_since) = (None, None);
            self.last_change = Some(observation.at);
        }
        decision
    }

    fn evaluate(&mut self, now: Duration, load: &ClusterLoad) -> Decision {
        let gauges = self.policy.gauges(load);
        let is_high = gauges.iter().any(|gauge| gauge.value > gauge.thresholds.grow);
        let is_low = gauges.iter().all(|gauge| gauge.value < gauge.thresholds.shrink);
        self.high_since = is_high.then_some(self.high_since.unwrap_or(now));
        self.low_since = is_low.then_some(self.low_since.unwrap_or(now));
        if let Some(left) = self.cooldown_left(now) {
            let left = left.as_secs_f64().ceil();
            return Decision::hold(format!("the pause after the last change lasts {left} s more"));
        }
        self.choose(now, load, &gauges)
    }

    /// Applies the size limits and the thresholds, once the cooldown is over.
    fn choose(&self, now: Duration, load: &ClusterLoad, gauges: &[Gauge]) -> Decision {
        let Policy { min, max, .. } = self.policy;
        let members = load.members;
        if members < min {
            return grow(load, format!("{members} members are fewer than min, {min}"));
        }
        if members > max {
            let reason = format!("{members} members are more than max, {max}");
            return shrink(load, gauges, reason);
        }
        let values = gauges.iter().map(|gauge| gauge.metric.describe(gauge.value)).join(", ");
        let high = gauges.iter().find(|gauge| gauge.value > gauge.thresholds.grow);
        let (reason, since, limit) = match (high, self.high_since, self.low_since) {
            (Some(Gauge { metric, value, thresholds, .. }), Some(since), _) => {
                let threshold = metric.format_threshold(thresholds.grow);
                (format!("{}, above {threshold}", metric.describe(*value)), since, max)
            }
            (_, _, Some(since)) => {
                (format!("{values}, below the thresholds for shrinking"), since, min)
            }
            _ => return Decision::hold(format!("{values}, between the thresholds")),
        };
        if let Some(suffix) = self.describe_wait(now, since) {
            return Decision::hold(format!("{reason}{suffix}"));
        }
        if members == limit {
            let end = if high.is_some() { "most" } else { "fewest" };
            return Decision::hold(format!("{reason}, but {limit} members are the {end} allowed"));
        }
        if high.is_some() { grow(load, reason) } else { shrink(load, gauges, reason) }
    }

    fn cooldown_left(&self, now: Duration) -> Option<Duration> {
        let left = (self.last_change? + self.policy.pause).checked_sub(now)?;
        (!left.is_zero()).then_some(left)
    }

    /// Returns a text such as ", for 2 s of 5 s" if the threshold was crossed `since` too recently to act on it.
    fn describe_wait(&self, now: Duration, since: Duration) -> Option<String> {
        let (elapsed, required) = (now.saturating_sub(since), self.policy.lasting);
        let (seconds, required_seconds) = (elapsed.as_secs_f64().floor(), required.as_secs_f64());
        (elapsed < required).then(|| format!(", for {seconds} s of {required_seconds} s"))
    }
}

/// Decides to remove a member, unless the remaining ones would be too few for the replicas, or overloaded.
fn shrink(load: &ClusterLoad, gauges: &[Gauge], reason: String) -> Decision {
    let remaining = load.members - 1;
    if remaining < load.largest_n {
        let n = load.largest_n;
        return Decision::hold(format!("{reason}, but a keyspace has {n} replicas of each key"));
    }
    if let Some(overloaded) = gauges.iter().find(|it| it.after_shrink > it.thresholds.grow) {
        let projected = overloaded.metric.describe(overloaded.after_shrink);
        let threshold = overloaded.metric.format_threshold(overloaded.thresholds.grow);
        return Decision::hold(format!(
            "{reason}, but {remaining} members would have {projected}, above {threshold}"
        ));
    }
    if load.removable == 0 {
        return Decision::hold(format!("{reason}, but none of the members may be removed"));
    }
    Decision { action: ScalingAction::Shrink, reason }
}

fn grow(load: &ClusterLoad, reason: String) -> Decision {
    if load.joinable == 0 {
        return Decision::hold(format!("{reason}, but no node is left that could join"));
    }
    Decision { action: ScalingAction::Grow, reason }
}

#[cfg(test)]
mod tests;
