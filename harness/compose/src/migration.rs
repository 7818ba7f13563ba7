//! Completes the Compose plans of earlier releases.

use sandbox::image::HealthTimes;

use crate::Container;

/// Returns the times of a health check whose plan has none. Such checks were polled from the start.
pub(crate) fn health_times(container: &Container) -> HealthTimes {
    HealthTimes {
        interval_ns: 1,
        start_interval_ns: 1,
        start_period_ns: container.start_seconds.unwrap_or_default().saturating_mul(1_000_000_000),
        ..HealthTimes::default()
    }
}
