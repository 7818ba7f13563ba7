//! The clock from which a delete takes its version if it cannot read all earlier writes.
//!
//! Such a delete must exceed every counter in use. Counters step up by one from a *base*: the start of a
//! node, an earlier delete of this kind, or the floor of reaped tombstones. The wall clock exceeds them
//! only until one base was taken from a clock that ran ahead. So this clock shows the wall clock or, if
//! that is later, the highest base it has seen plus the time since. Gossip spreads it to all members.
//!
//! While it is ahead, it runs at half speed. So the wall clock catches up, and drift does not add up.
//!
//! Source: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 1978, on
//! physical clocks that are only set forward.

use std::time::Duration;

/// The microseconds for each count, at half the speed of the counters that stand for wall-clock times.
const MICROS_PER_COUNT: u128 = 32;

/// A counter that rises with time. All times are those since the start of the node.
#[derive(Debug, Default)]
pub(crate) struct TagClock {
    base: u64,
    since: Duration,
}

impl TagClock {
    /// Sets the clock forward to `counter`, unless it is past that. Returns its reading.
    pub(crate) fn advance(&mut self, counter: u64, now: Duration) -> u64 {
        let counts = now.saturating_sub(self.since).as_micros() / MICROS_PER_COUNT;
        let reading = self.base.saturating_add(counts as u64);
        if counter > reading {
            *self = TagClock { base: counter, since: now };
        }
        reading.max(counter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_goes_on_from_a_counter_in_the_future_until_the_wall_clock_is_there() {
        let wall = |seconds: u64| seconds * 62_500;
        let mut clock = TagClock::default();
        let mut read = |counter, seconds| clock.advance(counter, Duration::from_secs(seconds));
        assert_eq!(read(wall(100), 0), wall(100));
        assert_eq!(read(wall(2), 2), wall(101));
        assert_eq!(read(wall(100), 4), wall(102), "the same base again changes nothing");
        assert_eq!(read(wall(300), 300), wall(300));
    }
}
