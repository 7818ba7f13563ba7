//! Tracks *delays*: intervals in which a benchmark's load generator fell behind schedule, for example for lack of CPU.
//!
//! These delays inflate the latency of every operation that was scheduled or in flight at the time. Subtracting them
//! gives a lower bound for the server's own latency. A result is trusted only if it holds with and without them.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use run::clients::arrivals::LATENESS_MAX;
use tokio::time::Instant;

use super::generator::TICK;

pub(super) struct GeneratorDelays {
    /// The part of the benchmark after its warm-up. Only delays within it count towards `total`.
    measured: Range<Instant>,
    /// When the generator's periodic timer should fire next. A late tick reveals a delay even if no operation is due.
    next_tick: Instant,
    /// The recent delays, disjoint and in order, each with the total length of all earlier delays.
    recent: VecDeque<(Range<Instant>, Duration)>,
    /// Delays older than this can no longer affect an operation, and are forgotten.
    horizon: Duration,
    pub(super) total: Duration,
}

impl GeneratorDelays {
    /// Starts tracking at the time `now`. `timeout` is the request timeout of the benchmark's operations.
    pub(super) fn new(
        now: Instant,
        measured: Range<Instant>,
        timeout: Duration,
    ) -> GeneratorDelays {
        // An operation may wait one timeout for a connection, and another for its reply. The third is a margin.
        let horizon = 3 * timeout;
        let (next_tick, total) = (now + TICK, Duration::ZERO);
        GeneratorDelays { measured, next_tick, recent: VecDeque::new(), horizon, total }
    }

    /// Records a delay if something `expected` earlier is more than `LATENESS_MAX` late. Returns whether it did.
    #[inline]
    pub(super) fn record_if_late(&mut self, expected: Instant, now: Instant) -> bool {
        let is_late = now > expected + LATENESS_MAX;
        if is_late {
            self.add(expected..now);
        }
        is_late
    }

    pub(super) fn record_tick(&mut self, now: Instant) {
        self.record_if_late(self.next_tick, now);
        self.next_tick = now + TICK;
        while self.recent.pop_front_if(|(delay, _)| delay.end + self.horizon < now).is_some() {}
    }

    /// Returns for how long the generator was delayed from `start` until `now`.
    #[inline]
    pub(super) fn since(&mut self, start: Instant, now: Instant) -> Duration {
        self.record_if_late(self.next_tick, now);
        let Some((last, sum_before_last)) = self.recent.back().filter(|(last, _)| last.end > start)
        else {
            return Duration::ZERO;
        };
        let (first, sum_before_first) =
            &self.recent[self.recent.partition_point(|(delay, _)| delay.end <= start)];
        // This is all delay until now, minus all delay before `start`.
        (*sum_before_last + (last.end - last.start))
            .saturating_sub(*sum_before_first + (start - first.start))
    }

    /// Appends `delay`, merged with the recent delays that it overlaps, so that no time counts twice.
    fn add(&mut self, mut delay: Range<Instant>) {
        let mut sum_before =
            self.recent.back().map_or(Duration::ZERO, |(last, sum)| *sum + (last.end - last.start));
        while let Some((last, sum)) = self.recent.pop_back_if(|(last, _)| last.end >= delay.start) {
            self.total = self.total.saturating_sub(self.measured_part(&last));
            delay = delay.start.min(last.start)..delay.end.max(last.end);
            sum_before = sum;
        }
        self.total += self.measured_part(&delay);
        self.recent.push_back((delay, sum_before));
    }

    fn measured_part(&self, delay: &Range<Instant>) -> Duration {
        delay.end.min(self.measured.end) - delay.start.max(self.measured.start)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_that_overlap_count_once_and_only_from_when_an_operation_was_due() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let mut delays = GeneratorDelays::new(start, at(20)..at(1000), Duration::from_secs(1));
        assert!(delays.record_if_late(at(5), at(50)) && !delays.record_if_late(at(46), at(50)));
        for ms in [50, 60, 74, 184] {
            delays.record_tick(at(ms));
        }
        delays.record_if_late(at(80), at(184));
        assert_eq!(delays.total.as_millis(), 30 + 104);
        assert_eq!(
            [0, 40, 60, 100, 184].map(|ms| delays.since(at(ms), at(190)).as_millis()),
            [149, 114, 104, 84, 0]
        );
        assert_eq!(
            delays.since(at(190), at(294)).as_millis(),
            100,
            "a reply is read before the next tick"
        );
    }
}
