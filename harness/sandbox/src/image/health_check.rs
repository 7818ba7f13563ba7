//! The health check of a container, and when Docker would run it.
//!
//! Source: moby, `monitor` in `daemon/health.go`, and `merge` in `daemon/commit.go`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

const SECOND_NS: u64 = 1_000_000_000;
const DEFAULTS: HealthTimes = HealthTimes {
    interval_ns: 30 * SECOND_NS,
    timeout_ns: 30 * SECOND_NS,
    start_period_ns: 0,
    start_interval_ns: 5 * SECOND_NS,
    retries: 3,
};

/// The times of a health check. As in Docker, 0 leaves one unset. The aliases are the names in an image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct HealthTimes {
    /// The pause before each check, also before the first.
    #[serde(alias = "Interval")]
    pub interval_ns: u64,
    /// How long one check may take.
    #[serde(alias = "Timeout")]
    pub timeout_ns: u64,
    /// How long after a start failures do not count.
    #[serde(alias = "StartPeriod")]
    pub start_period_ns: u64,
    /// The pause during that period.
    #[serde(alias = "StartInterval")]
    pub start_interval_ns: u64,
    /// How many failures make the container unhealthy.
    #[serde(alias = "Retries")]
    pub retries: u64,
}

impl HealthTimes {
    /// Takes the unset times from `base`.
    #[must_use]
    pub fn over(self, base: HealthTimes) -> HealthTimes {
        let or = |own: u64, other: u64| if own == 0 { other } else { own };
        HealthTimes {
            interval_ns: or(self.interval_ns, base.interval_ns),
            timeout_ns: or(self.timeout_ns, base.timeout_ns),
            start_period_ns: or(self.start_period_ns, base.start_period_ns),
            start_interval_ns: or(self.start_interval_ns, base.start_interval_ns),
            retries: or(self.retries, base.retries),
        }
    }
}

/// A command that succeeds in a healthy container.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthCheck {
    /// The program and its arguments.
    pub command: Vec<String>,
    times: HealthTimes,
}

impl HealthCheck {
    /// Returns the check for a `test` such as `["CMD-SHELL", "pg_isready"]`, unless that is empty or disables it.
    pub fn new(test: &[String], times: HealthTimes) -> Option<HealthCheck> {
        let command = match test.split_first()? {
            (form, words) if form == "CMD" => words.to_vec(),
            (form, words) if form == "CMD-SHELL" => {
                [&["/bin/sh".to_owned(), "-c".to_owned()], words].concat()
            }
            _ => return None,
        };
        Some(HealthCheck { command, times: times.over(DEFAULTS) })
    }

    /// Returns how long one check may take.
    pub fn timeout(&self) -> Duration {
        Duration::from_nanos(self.times.timeout_ns)
    }

    /// Returns the uptime at which Docker's next check begins, if the last one ended at `uptime`. Zero gives the first.
    pub fn next_after(&self, uptime: Duration) -> Duration {
        let HealthTimes { interval_ns, start_period_ns, start_interval_ns, .. } = self.times;
        let is_starting = uptime < Duration::from_nanos(start_period_ns);
        uptime + Duration::from_nanos(if is_starting { start_interval_ns } else { interval_ns })
    }

    /// Returns how long a container may take to pass for the first time.
    pub fn start_timeout(&self) -> Duration {
        let HealthTimes { interval_ns, timeout_ns, start_period_ns, retries, .. } = self.times;
        let failures_ns = interval_ns.saturating_mul(retries);
        Duration::from_nanos(start_period_ns.saturating_add(failures_ns).saturating_add(timeout_ns))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(own: HealthTimes, of_image: serde_json::Value) -> HealthCheck {
        let times = own.over(serde_json::from_value(of_image).unwrap());
        HealthCheck::new(&["CMD".to_owned(), "true".to_owned()], times).unwrap()
    }

    #[test]
    fn a_time_comes_from_the_service_or_else_from_the_image_or_else_from_docker() {
        let of_image = json!({ "Test": [], "StartPeriod": 600 * SECOND_NS, "Interval": SECOND_NS });
        let own = HealthTimes { interval_ns: 2 * SECOND_NS, ..HealthTimes::default() };
        assert_eq!(check(own, of_image).start_timeout().as_secs(), 600 + 3 * 2 + 30);
    }

    #[test]
    fn checks_are_five_seconds_apart_only_in_the_start_period() {
        let next = |of_image, seconds| {
            check(HealthTimes::default(), of_image)
                .next_after(Duration::from_secs(seconds))
                .as_secs()
        };
        let starting = json!({ "StartPeriod": 60 * SECOND_NS });
        assert_eq!(
            [next(json!({}), 0), next(starting.clone(), 0), next(starting, 61)],
            [30, 5, 91]
        );
    }
}
