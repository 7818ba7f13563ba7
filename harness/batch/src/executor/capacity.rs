//! Decides whether the machine has the capacity for another run.
//!
//! Runs differ a hundredfold in the CPU time they need, so no fixed number fits. Another one starts whenever the
//! CPUs have had time to spare, unless the runs so far predict that it would use this up. Idle time alone
//! misleads, because a cluster is idle until its first election.

use std::num::NonZero;
use std::time::{Duration, Instant};

use procfs::{CpuTime, CurrentSI as _, KernelStats};

/// Over how long the load is measured. A run that was started before has begun to work by then.
const WINDOW: Duration = Duration::from_millis(700);
/// The weight of a window in the averages, which thus span about ten seconds.
const SMOOTHING: f64 = 0.07;
/// The share of its time that the machine must have been idle, unless the caller asks for another.
pub(super) const IDLE_MIN: f64 = 0.25;
/// The most runs for each CPU. It limits memory, and holds where `/proc/stat` shows the host of a container.
const RUNS_PER_CPU: usize = 4;

pub(super) struct Capacity {
    /// The number of runs at once that the user has asked for.
    jobs: Option<usize>,
    idle_min: f64,
    measured_at: Instant,
    ticks: Ticks,
    usage: Usage,
}

/// Moving averages of the number of runs, and of the busy share of the machine.
struct Usage {
    runs: f64,
    busy: f64,
}

impl Usage {
    /// Assumes that a run needs most of a CPU, until measurements outweigh that.
    fn assumed(cpus: usize) -> Usage {
        Usage { runs: cpus as f64, busy: 0.7 }
    }

    fn add(&mut self, runs: usize, busy: f64) {
        self.runs += (runs as f64 - self.runs) * SMOOTHING;
        self.busy += (busy - self.busy) * SMOOTHING;
    }

    fn predicted_idle(&self, runs: usize) -> f64 {
        1.0 - self.busy / self.runs * runs as f64
    }
}

pub(super) fn cpus() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

impl Capacity {
    pub(super) fn new(jobs: Option<usize>, idle_min: f64) -> Capacity {
        Capacity {
            jobs,
            idle_min,
            measured_at: Instant::now(),
            ticks: Ticks::now(),
            usage: Usage::assumed(cpus()),
        }
    }

    /// Whether a run may start beside so many others.
    pub(super) fn admits(&mut self, running: usize) -> bool {
        match self.jobs {
            Some(jobs) => running < jobs,
            None if running == 0 => true,
            None if self.measured_at.elapsed() < WINDOW => false,
            None => {
                self.measured_at = Instant::now();
                let before = std::mem::replace(&mut self.ticks, Ticks::now());
                let idle = self.ticks.idle_since(before);
                self.usage.add(running, 1.0 - idle);
                running < cpus() * RUNS_PER_CPU
                    && idle.min(self.usage.predicted_idle(running + 1)) > self.idle_min
            }
        }
    }
}

/// The time of all CPUs since the machine started.
#[derive(Clone, Copy, Default)]
struct Ticks {
    idle: f64,
    all: f64,
}

impl Ticks {
    fn now() -> Ticks {
        KernelStats::current().map_or_default(|it| Ticks::of(&it.total))
    }

    fn of(time: &CpuTime) -> Ticks {
        let idle = time.idle + time.iowait.unwrap_or(0);
        let other: u64 = [time.irq, time.softirq, time.steal].into_iter().flatten().sum();
        Ticks {
            idle: idle as f64,
            all: (time.user + time.nice + time.system + other + idle) as f64,
        }
    }

    fn idle_since(self, before: Ticks) -> f64 {
        (self.idle - before.idle) / (self.all - before.all).max(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_since_the_last_look_counts() {
        let before = Ticks { idle: 9000.0, all: 9020.0 };
        assert!(Ticks { idle: 9010.0, all: 9120.0 }.idle_since(before) < IDLE_MIN);
        assert!(Ticks { idle: 9040.0, all: 9120.0 }.idle_since(before) > IDLE_MIN);
        let now = Ticks::now();
        assert!(0.0 < now.idle && now.idle < now.all);
    }

    #[test]
    fn a_moment_of_idleness_admits_no_run_that_the_machine_cannot_sustain() {
        let mut usage = Usage::assumed(2);
        (0..3).for_each(|_| usage.add(2, 0.1));
        assert!(usage.predicted_idle(3) < IDLE_MIN, "the clusters may only be starting");
        (0..40).for_each(|_| usage.add(2, 0.1));
        assert!(usage.predicted_idle(6) > IDLE_MIN);
    }
}
