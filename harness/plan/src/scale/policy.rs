//! The autoscaling policy, which says at what load a cluster gains or loses a node (a *member*).
//!
//! Each metric has two thresholds. The cluster grows above one, shrinks below the other, and stays as it is in between.

use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::load::ClusterLoad;
use crate::schema::values::DurationText;
use crate::suite::{DURATION_MAX, ValidationError, ValidationResult, bail_at, yaml_path};

/// The shortest interval between two polls of the cluster. Rates over shorter times are noise.
const POLL_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// When a cluster grows and shrinks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "ScalingPolicy")]
pub struct Policy {
    /// The smallest number of members.
    pub min: usize,
    /// The largest number of members.
    pub max: usize,
    /// Requests per second for each member, on average.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operations: Option<Thresholds>,
    /// The latency that 99 % of all requests do not exceed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p99: Option<LatencyThresholds>,
    /// Size of tables and logs on the fullest member, in bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk_bytes: Option<Thresholds>,
    /// How often the cluster is polled.
    #[serde(default = "seconds::<10>", with = "duration")]
    #[schemars(with = "DurationText")]
    pub every: Duration,
    /// How long a threshold must be crossed without interruption before members change.
    #[serde(default = "seconds::<60>", rename = "for", with = "duration")]
    #[schemars(with = "DurationText")]
    pub lasting: Duration,
    /// Cooldown after a membership change.
    #[serde(default = "seconds::<300>", with = "duration")]
    #[schemars(with = "DurationText")]
    pub pause: Duration,
}

/// The thresholds of a number.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Thresholds {
    /// The cluster grows above this.
    pub grow: f64,
    /// The cluster may shrink below this.
    pub shrink: f64,
}

/// The thresholds of a latency.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LatencyThresholds {
    /// The cluster grows above this.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub grow: Duration,
    /// The cluster may shrink below this.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub shrink: Duration,
}

impl LatencyThresholds {
    fn in_seconds(self) -> Thresholds {
        Thresholds { grow: self.grow.as_secs_f64(), shrink: self.shrink.as_secs_f64() }
    }
}

fn seconds<const N: u64>() -> Duration {
    Duration::from_secs(N)
}

/// The current value of a metric, with its thresholds. Latencies are in seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Gauge {
    pub(super) metric: ScalingMetric,
    pub(super) value: f64,
    /// The projected value after one member is removed.
    pub(super) after_shrink: f64,
    pub(super) thresholds: Thresholds,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScalingMetric {
    Operations,
    P99,
    DiskBytes,
}

impl ScalingMetric {
    pub(super) fn describe(self, value: f64) -> String {
        match self {
            ScalingMetric::Operations => format!("{value:.0} operations/s for each member"),
            ScalingMetric::P99 if value == 0.0 => "no requests".to_owned(),
            ScalingMetric::P99 => format!("a p99 latency of {:.1} ms", value * 1e3),
            ScalingMetric::DiskBytes => format!("{:.1} MB on the fullest disk", value / 1e6),
        }
    }

    pub(super) fn format_threshold(self, value: f64) -> String {
        match self {
            ScalingMetric::Operations => format!("{value}"),
            ScalingMetric::P99 if value == 0.0 => "no requests".to_owned(),
            ScalingMetric::P99 => format!("{} ms", value * 1e3),
            ScalingMetric::DiskBytes => format!("{} MB", value / 1e6),
        }
    }
}

impl Policy {
    pub(super) fn gauges(&self, load: &ClusterLoad) -> Vec<Gauge> {
        let members = load.members as f64;
        // The factor by which each member's share of the load rises if one member leaves.
        let share_factor = if load.members > 1 { members / (members - 1.0) } else { f64::INFINITY };
        let scaled_gauge = |metric, value: f64, thresholds: Option<Thresholds>| {
            let after_shrink = if value > 0.0 { value * share_factor } else { 0.0 };
            thresholds.map(|thresholds| Gauge { metric, value, after_shrink, thresholds })
        };
        let p99 = self.p99.map(LatencyThresholds::in_seconds).map(|thresholds| {
            let value = load.p99.unwrap_or_default().as_secs_f64();
            // The latency with one member less cannot be predicted, so assume that it stays the same.
            Gauge { metric: ScalingMetric::P99, value, after_shrink: value, thresholds }
        });
        let operations = load.operations_per_second / members;
        let all = [
            scaled_gauge(ScalingMetric::Operations, operations, self.operations),
            p99,
            scaled_gauge(ScalingMetric::DiskBytes, load.fullest_bytes as f64, self.disk_bytes),
        ];
        all.into_iter().flatten().collect()
    }

    /// Returns the first invalid setting as an error, whose YAML path is relative to the policy.
    pub fn validate(&self) -> ValidationResult {
        if self.min == 0 {
            bail_at!(yaml_path!["min"], "a cluster has at least 1 member, not 0");
        }
        if self.min > self.max {
            bail_at!(yaml_path!["min"], "is above max: {} > {}", self.min, self.max);
        }
        let p99 = self.p99.map(LatencyThresholds::in_seconds);
        let all = [("operations", self.operations), ("p99", p99), ("disk-bytes", self.disk_bytes)];
        if all.iter().all(|(_, thresholds)| thresholds.is_none()) {
            return Err(ValidationError::at(&[], "has no thresholds")
                .help("add thresholds, such as operations: { grow: 1000, shrink: 400 }"));
        }
        for (name, thresholds) in all {
            let Some(Thresholds { grow, shrink }) = thresholds else { continue };
            for (key, value) in [("grow", grow), ("shrink", shrink)] {
                if !(value.is_finite() && value >= 0.0) {
                    bail_at!(yaml_path![name, key], "must be a non-negative number, not {value}");
                }
            }
            if shrink >= grow {
                let message = "must be below `grow`, or the cluster would oscillate";
                return Err(ValidationError::at(yaml_path![name, "shrink"], message));
            }
        }
        let times = [("every", self.every), ("for", self.lasting), ("pause", self.pause)];
        if let Some((name, _)) = times.iter().find(|(_, time)| *time > DURATION_MAX) {
            bail_at!(yaml_path![*name], "must be at most {DURATION_MAX:?}");
        }
        if self.every < POLL_INTERVAL_MIN {
            bail_at!(yaml_path!["every"], "must be at least {POLL_INTERVAL_MIN:?}");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::locate::format_path;

    const SOUND: &str = "{ min: 3, max: 5, operations: { grow: 100, shrink: 40 }, for: 5s }";

    fn refused(from: &str, to: &str) -> String {
        assert!(SOUND.contains(from), "there is no `{from}` to replace");
        let policy: Policy = serde_yaml::from_str(&SOUND.replace(from, to)).expect("a policy");
        let ValidationError { path, message, .. } = policy.validate().expect_err("a mistake");
        format!("{}: {message}", format_path(&path))
    }

    #[test]
    fn a_policy_that_contradicts_itself_is_refused() {
        let policy: Policy = serde_yaml::from_str(SOUND).expect("a policy");
        assert!(policy.validate().is_ok());
        assert_eq!((policy.lasting, policy.pause), (Duration::from_secs(5), seconds::<300>()));
        for (from, to, told) in [
            ("min: 3", "min: 6", "min: is above max: 6 > 5"),
            ("min: 3", "min: 0", "min: a cluster has at least 1 member"),
            ("shrink: 40", "shrink: 100", "operations.shrink: must be below `grow`"),
            ("shrink: 40", "shrink: -1", "operations.shrink: must be a non-negative number"),
            ("grow: 100", "grow: .nan", "operations.grow: must be a non-negative number"),
            ("operations: { grow: 100, shrink: 40 }, ", "", ": has no thresholds"),
            ("for: 5s", "every: 1ms", "every: must be at least 100ms"),
            ("for: 5s", "pause: 200h", "pause: must be at most"),
            (
                "operations: { grow: 100, shrink: 40 }",
                "p99: { grow: 5ms, shrink: 50ms }",
                "p99.shrink: must be below `grow`",
            ),
        ] {
            let refused = refused(from, to);
            assert!(refused.starts_with(told), "{to}: {refused}");
        }
    }
}
