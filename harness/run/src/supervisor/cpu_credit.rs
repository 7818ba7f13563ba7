//! Extends a deadline by *stall time*: the time in which nodes waited for a CPU, or the harness itself was not running.
//!
//! A hung server does not wait for a CPU, so it gets no extension. Extensions are limited, so on an overloaded machine
//! a correct server can still time out. A `StarvedDeadline` in the history then tells checkers not to blame it.

use std::time::Duration;

use anyhow::Result;
use checker::notes::{Period, StarvedDeadline};
use cluster::Cluster;
use cluster::starvation::StallTimer;

use crate::millis;
use crate::supervisor::Supervisor;

/// The shortest extension. The harness needs about this long to observe that the cluster has become idle.
const EXTENSION_MIN: Duration = Duration::from_secs(1);
/// All extensions together are at most this multiple of the timeout.
pub(crate) const EXTENSION_FACTOR_MAX: u32 = 3;

/// Tracks the extensions that one deadline has been granted.
pub(crate) struct StallAllowance {
    timeout: Duration,
    stall_timer: StallTimer,
    granted: Duration,
}

#[derive(Debug, PartialEq, Eq)]
enum Expiry {
    Extended(Duration),
    /// The server had enough CPU time, and still missed the deadline.
    Missed,
    /// The extensions are used up, and at least half of the wait was stall time.
    Starved,
}

impl StallAllowance {
    pub(crate) fn start(timeout: Duration, cluster: &Cluster) -> StallAllowance {
        StallAllowance { timeout, stall_timer: StallTimer::start(cluster), granted: Duration::ZERO }
    }

    /// Returns how much longer to wait now that the deadline has passed, or `None` to give up.
    pub(crate) fn extend(&mut self, supervisor: &Supervisor<'_>) -> Result<Option<Duration>> {
        let whole_wait = self.stall_timer.add(supervisor.cluster.cpu_waits());
        match decide_expiry(self.timeout, self.granted, whole_wait) {
            Expiry::Extended(extension) => {
                self.granted += extension;
                Ok(Some(extension))
            }
            Expiry::Missed => Ok(None),
            Expiry::Starved => {
                let mut starved = StarvedDeadline::default();
                starved.waited_ms = millis(whole_wait.stall_time);
                starved.elapsed_ms = millis(whole_wait.length);
                supervisor.run.recorder.record_note(&starved).map(|()| None)
            }
        }
    }
}

/// Decides what happens when a deadline passes. `period` is the whole wait: `timeout` plus the extensions `granted`.
fn decide_expiry(timeout: Duration, granted: Duration, period: Period) -> Expiry {
    // A stall shorter than `LOST_MIN` (200 ms) is ignored, because it occurs on idle machines too.
    let uncompensated_stall = period.stall_time.saturating_sub(granted);
    let available = timeout.saturating_mul(EXTENSION_FACTOR_MAX).saturating_sub(granted);
    if uncompensated_stall < Period::LOST_MIN {
        Expiry::Missed
    } else if available >= EXTENSION_MIN {
        Expiry::Extended(uncompensated_stall.clamp(EXTENSION_MIN, available))
    } else if period.is_starved() {
        Expiry::Starved
    } else {
        Expiry::Missed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a wait for a hung server, of which `share` is stall time. Returns how the wait ended, and its length.
    fn wait(timeout: Duration, share: f64) -> (Expiry, Duration) {
        let mut granted = Duration::ZERO;
        loop {
            let length = timeout + granted;
            match decide_expiry(timeout, granted, Period::new(length, length.mul_f64(share))) {
                Expiry::Extended(extension) => granted += extension,
                end => return (end, length),
            }
        }
    }

    #[test]
    fn a_server_is_accused_only_after_it_has_had_its_whole_timeout() {
        for timeout in [1, 3, 60].map(Duration::from_secs) {
            for share in (0..=100).map(|percent| f64::from(percent) / 100.0) {
                let (end, length) = wait(timeout, share);
                let has_had_time = length.mul_f64(1.0 - share) + Period::LOST_MIN >= timeout;
                assert!(end == Expiry::Starved || has_had_time, "{timeout:?}, {share}: {length:?}");
                assert!(length <= timeout * 4, "{timeout:?}, {share}: {length:?}");
            }
        }
    }

    #[test]
    fn a_busy_machine_hides_no_stuck_server_while_extensions_make_up_for_it() {
        let minute = Duration::from_mins(1);
        assert_eq!(wait(minute, 0.0), (Expiry::Missed, minute));
        assert_eq!(wait(minute, 0.7).0, Expiry::Missed);
        assert_eq!(wait(minute, 0.8), (Expiry::Starved, minute * 4));
    }
}
