//! The wall clock: the only place where the store reads the time of day.
//!
//! Only expiry and the policy `lww` rely on it. Deadlines and timeouts use the monotonic clock. The
//! command `TIME` returns this clock's time to clients.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A source of wall-clock time.
pub trait Clock: Send + Sync + 'static {
    /// The current time in microseconds since 1970, by this node's clock.
    fn micros(&self) -> u64;
}

/// The operating system's clock.
pub struct WallClock;

impl Clock for WallClock {
    fn micros(&self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
    }
}

/// How far `clock` is behind the latest time it has ever shown, because it was set back. Only a
/// planted bug uses this: it takes the difference for time that has passed.
pub(crate) fn set_back(clock: &dyn Clock) -> Duration {
    static LATEST: AtomicU64 = AtomicU64::new(0);
    let now = clock.micros();
    Duration::from_micros(LATEST.fetch_max(now, Relaxed).saturating_sub(now))
}
