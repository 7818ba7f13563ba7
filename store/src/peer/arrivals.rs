//! Finds the requests whose deadline has passed while they waited to be read from their connection.
//!
//! The clocks of two nodes cannot be compared, but their intervals can. A request that arrives at an
//! idle connection has not waited. A later one has waited as much longer as this node took from the first
//! to it, compared with the sender.

use std::time::{Duration, Instant};

use super::message::Request;

/// The progress of reading one connection.
#[derive(Default)]
pub(super) struct Arrivals {
    /// When the first request after an idle time was read, and its [`Request::sent_ms`].
    first: Option<(Instant, u64)>,
}

impl Arrivals {
    /// Notes that all requests which have arrived are read.
    pub(super) fn idle(&mut self) {
        self.first = None;
    }

    /// Whether the sender of `request`, which is read `now`, no longer waits for the answer.
    pub(super) fn is_late(&mut self, request: &Request, now: Instant) -> bool {
        if request.timeout_ms == 0 {
            return false;
        }
        let (read, sent_ms) = *self.first.get_or_insert((now, request.sent_ms));
        let allowed_ms = request.sent_ms.saturating_sub(sent_ms).saturating_add(request.timeout_ms);
        now.saturating_duration_since(read) > Duration::from_millis(allowed_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_since_the_connection_was_idle_counts() {
        let start = Instant::now();
        let is_late = |arrivals: &mut Arrivals, sent_ms, timeout_ms, read_ms| {
            let request = Request { sent_ms, timeout_ms, ..Request::default() };
            arrivals.is_late(&request, start + Duration::from_millis(read_ms))
        };
        let arrivals = &mut Arrivals::default();
        assert!(!is_late(arrivals, 7000, 100, 0));
        assert!(!is_late(arrivals, 7050, 100, 150));
        assert!(is_late(arrivals, 7050, 100, 151));
        assert!(!is_late(arrivals, 0, 0, 151), "a hint has no deadline");
        arrivals.idle();
        assert!(!is_late(arrivals, 7060, 100, 9000));
    }
}
