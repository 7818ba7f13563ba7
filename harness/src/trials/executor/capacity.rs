//! Decides whether the machine bears another run.
//!
//! Runs differ a hundredfold in the processor time they need, so no fixed number fits. Another one starts whenever the
//! processors have had time to spare.

use std::num::NonZero;
use std::time::{Duration, Instant};

/// Over how long the load is measured. A run that was started before has begun to work by then.
const WINDOW: Duration = Duration::from_millis(700);
/// The share of its time that the machine must have been idle, unless the caller asks for another.
pub(super) const IDLE_MIN: f64 = 0.25;
/// The most runs for each processor. It limits memory, and holds where `/proc/stat` shows the host of a container.
const RUNS_PER_PROCESSOR: usize = 4;

pub(super) struct Capacity {
    /// The number of runs at once that the user has asked for.
    jobs: Option<usize>,
    idle_min: f64,
    measured: Instant,
    ticks: Ticks,
}

impl Capacity {
    pub(super) fn new(jobs: Option<usize>, idle_min: f64) -> Capacity {
        Capacity { jobs, idle_min, measured: Instant::now(), ticks: Ticks::now() }
    }

    /// Whether a run may start beside so many others.
    pub(super) fn admits(&mut self, running: usize) -> bool {
        match self.jobs {
            Some(jobs) => running < jobs,
            None if running == 0 => true,
            None if self.measured.elapsed() < WINDOW => false,
            None => {
                self.measured = Instant::now();
                let before = std::mem::replace(&mut self.ticks, Ticks::now());
                let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
                running < processors * RUNS_PER_PROCESSOR
                    && self.ticks.has_idled_since(before, self.idle_min)
            }
        }
    }
}

/// The time of all processors since the machine started.
#[derive(Clone, Copy)]
struct Ticks {
    idle: f64,
    all: f64,
}

impl Ticks {
    fn now() -> Ticks {
        Ticks::parse(&std::fs::read_to_string("/proc/stat").unwrap_or_default())
    }

    /// Reads `cpu user nice system idle iowait irq softirq steal`.
    fn parse(stat: &str) -> Ticks {
        let fields =
            || stat.split_whitespace().skip(1).take(8).filter_map(|it| it.parse::<f64>().ok());
        Ticks { idle: fields().skip(3).take(2).sum(), all: fields().sum() }
    }

    fn has_idled_since(self, before: Ticks, share: f64) -> bool {
        self.idle - before.idle > share * (self.all - before.all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_since_the_last_look_counts() {
        let before = Ticks::parse("cpu  10 0 10 9000 0 0 0 0 0 0");
        assert!(!Ticks::parse("cpu  80 0 30 9010 0 0 0 0 0 0").has_idled_since(before, IDLE_MIN));
        assert!(Ticks::parse("cpu  50 0 30 9020 20 0 0 0 0 0").has_idled_since(before, IDLE_MIN));
    }
}
