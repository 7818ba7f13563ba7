//! Backpressure: when writers are delayed or stopped.
//!
//! Writers can be faster than the disk can merge. Without a limit, frozen memtables would fill the memory, or
//! level 0 would grow until a read has to search a hundred tables. Each kind of backlog therefore has two
//! bounds. From `slow` on, every write is delayed, more as the backlog approaches `stop`. At `stop`, writers
//! wait until the backlog has shrunk. The gradual delay matters most: instead of a standstill of seconds,
//! which clients experience as an outage, each write takes a little longer.
//!
//! The longest delay of all backlogs applies, and a larger backlog never has a shorter delay. Source:
//! RocksDB's write stalls (`level0_slowdown_writes_trigger`, `level0_stop_writes_trigger`,
//! `max_write_buffer_number`); Balmau et al., "SILK", USENIX ATC 2019, on how stalls cause tail latency.

use std::time::Duration;

/// The current backlogs of flushes and compactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Load {
    /// Number of full memtables that are not flushed yet.
    pub(super) frozen: usize,
    /// Number of tables on level 0.
    pub(super) level0: usize,
}

/// The limits of one kind of backlog. *Requires* `slow < stop`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bound {
    /// Writers are delayed from this backlog on.
    pub slow: usize,
    /// Writers are stopped from this backlog on.
    pub stop: usize,
}

/// The limits from which backpressure applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// For the number of full memtables that are not flushed yet.
    pub frozen: Bound,
    /// For the number of tables on level 0.
    pub level0: Bound,
    /// The delay of a write when the backlog is just below `stop`.
    pub longest_delay: Duration,
}

impl Bounds {
    /// No backpressure, for a caller that runs flushes and merges itself, or not at all.
    pub const NONE: Bounds = {
        let never = Bound { slow: usize::MAX - 1, stop: usize::MAX };
        Bounds { frozen: never, level0: never, longest_delay: Duration::ZERO }
    };
}

impl Default for Bounds {
    /// Two memtables may wait to be flushed, and level 0 may have a dozen tables, before writers are delayed.
    fn default() -> Bounds {
        Bounds {
            frozen: Bound { slow: 2, stop: 3 },
            level0: Bound { slow: 12, stop: 24 },
            longest_delay: Duration::from_millis(10),
        }
    }
}

/// What a writer must do before it commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Flow {
    /// Continue.
    Free,
    /// Continue after this delay.
    Slow(Duration),
    /// Wait until something was flushed or merged, then check again.
    Stop,
}

impl Bounds {
    /// Returns what a writer must do under `load`.
    pub(super) fn flow(&self, load: Load) -> Flow {
        let frozen = self.frozen.flow(load.frozen, self.longest_delay);
        let level0 = self.level0.flow(load.level0, self.longest_delay);
        frozen.max(level0)
    }
}

impl Bound {
    /// The delay grows with the square of the distance from `slow`, so that it stays small at first: most
    /// backlogs disappear by themselves.
    fn flow(self, backlog: usize, longest: Duration) -> Flow {
        assert!(self.slow < self.stop, "a bound must have slow < stop");
        if backlog >= self.stop {
            return Flow::Stop;
        }
        if backlog < self.slow {
            return Flow::Free;
        }
        let share = (backlog - self.slow + 1) as f64 / (self.stop - self.slow) as f64;
        Flow::Slow(longest.mul_f64(share * share))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const BOUNDS: Bounds = Bounds {
        frozen: Bound { slow: 2, stop: 4 },
        level0: Bound { slow: 8, stop: 16 },
        longest_delay: Duration::from_millis(10),
    };

    fn level0(level0: usize) -> Flow {
        BOUNDS.flow(Load { level0, ..Load::default() })
    }

    #[test]
    fn a_writer_is_free_then_ever_slower_then_stopped() {
        assert_eq!(level0(7), Flow::Free);
        assert_eq!(level0(8), Flow::Slow(Duration::from_millis(10) / 64));
        for tables in 8..16 {
            assert!(level0(tables) > level0(tables - 1), "{tables} tables");
        }
        assert_eq!(level0(15), Flow::Slow(Duration::from_millis(10)));
        assert_eq!(level0(16), Flow::Stop);
        assert_eq!(level0(usize::MAX), Flow::Stop);
    }

    #[test]
    fn the_worst_backlog_counts() {
        let slow = Load { level0: 9, ..Load::default() };
        assert_eq!(BOUNDS.flow(Load { frozen: 4, ..slow }), Flow::Stop);
        assert_eq!(BOUNDS.flow(Load { frozen: 1, ..slow }), level0(9));
        assert!(BOUNDS.flow(Load { frozen: 3, ..slow }) > level0(9));
    }

    proptest! {
        #[test]
        fn more_backlog_never_means_less_delay_and_stop_is_never_skipped(
            load in (0..6_usize, 0..20_usize), more in (0..6_usize, 0..20_usize),
        ) {
            let less = Load { frozen: load.0, level0: load.1 };
            let more = Load { frozen: less.frozen + more.0, level0: less.level0 + more.1 };
            prop_assert!(BOUNDS.flow(less) <= BOUNDS.flow(more));
            let is_full = more.frozen >= 4 || more.level0 >= 16;
            prop_assert_eq!(BOUNDS.flow(more) == Flow::Stop, is_full);
        }
    }
}
