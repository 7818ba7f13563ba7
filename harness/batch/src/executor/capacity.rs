//! Decides from the CPU load whether the machine can take one more concurrent run.
//!
//! Runs differ a hundredfold in CPU time, so no fixed limit fits. A run may start if the CPUs were idle enough
//! recently, and the average use per run predicts that they will remain so. The prediction is needed because a cluster
//! that has just started uses little CPU until it has elected a leader.

use std::num::NonZero;
use std::time::{Duration, Instant};

use procfs::{CurrentSI as _, KernelStats};

/// The interval over which CPU load is measured. It is long enough for a newly started run to begin its work.
const WINDOW: Duration = Duration::from_millis(700);
/// The weight of the newest `WINDOW` in the moving averages, which therefore cover about the last ten seconds.
const SMOOTHING: f64 = 0.07;
/// By default, a run starts only if more than this fraction of the CPU time is idle.
pub(super) const IDLE_MIN: f64 = 0.25;
/// The most runs per CPU. This bounds memory use, also in a container, where `/proc/stat` may show an idle host.
const RUNS_PER_CPU: usize = 4;

pub(super) struct Capacity {
    /// A fixed number of concurrent runs (`--jobs`), which replaces the measurement.
    jobs: Option<usize>,
    idle_min: f64,
    measured_at: Instant,
    last_ticks: CpuTicks,
    usage: Usage,
}

/// Moving averages of the number of concurrent runs, and of the fraction of all CPU time that is `busy`.
struct Usage {
    runs: f64,
    busy: f64,
}

impl Usage {
    /// Assumes that one run per CPU keeps the machine 70% busy, until measurements outweigh that.
    fn initial_estimate(cpus: usize) -> Usage {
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

pub(super) fn cpu_count() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

impl Capacity {
    pub(super) fn new(jobs: Option<usize>, idle_min: f64) -> Capacity {
        Capacity {
            jobs,
            idle_min,
            measured_at: Instant::now(),
            last_ticks: CpuTicks::now(),
            usage: Usage::initial_estimate(cpu_count()),
        }
    }

    /// Whether another run may start while `running` runs are active.
    pub(super) fn can_start_another(&mut self, running: usize) -> bool {
        match self.jobs {
            Some(jobs) => running < jobs,
            None if running == 0 => true,
            None if self.measured_at.elapsed() < WINDOW => false,
            None => {
                self.measured_at = Instant::now();
                let before = std::mem::replace(&mut self.last_ticks, CpuTicks::now());
                let idle = self.last_ticks.idle_fraction_since(before);
                self.usage.add(running, 1.0 - idle);
                running < cpu_count() * RUNS_PER_CPU
                    && idle.min(self.usage.predicted_idle(running + 1)) > self.idle_min
            }
        }
    }
}

/// The idle and total time of all CPUs since boot, in clock ticks.
#[derive(Clone, Copy, Default)]
struct CpuTicks {
    idle: f64,
    all: f64,
}

impl CpuTicks {
    fn now() -> CpuTicks {
        let Ok(KernelStats { total: time, .. }) = KernelStats::current() else {
            return CpuTicks::default();
        };
        let idle = time.idle + time.iowait.unwrap_or(0);
        let other: u64 = [time.irq, time.softirq, time.steal].into_iter().flatten().sum();
        let all = time.user + time.nice + time.system + other + idle;
        CpuTicks { idle: idle as f64, all: all as f64 }
    }

    fn idle_fraction_since(self, before: CpuTicks) -> f64 {
        (self.idle - before.idle) / (self.all - before.all).max(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_time_since_the_last_look_counts() {
        let before = CpuTicks { idle: 9000.0, all: 9020.0 };
        assert!(CpuTicks { idle: 9010.0, all: 9120.0 }.idle_fraction_since(before) < IDLE_MIN);
        assert!(CpuTicks { idle: 9040.0, all: 9120.0 }.idle_fraction_since(before) > IDLE_MIN);
        let now = CpuTicks::now();
        assert!(0.0 < now.idle && now.idle < now.all);
    }

    #[test]
    fn a_moment_of_idleness_admits_no_run_that_the_machine_cannot_sustain() {
        let mut usage = Usage::initial_estimate(2);
        (0..3).for_each(|_| usage.add(2, 0.1));
        assert!(usage.predicted_idle(3) < IDLE_MIN, "the clusters may only be starting");
        (0..40).for_each(|_| usage.add(2, 0.1));
        assert!(usage.predicted_idle(6) > IDLE_MIN);
    }
}
