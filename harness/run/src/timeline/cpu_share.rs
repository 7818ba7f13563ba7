//! Tells whether other programs on the machine *crowded out* a run, by taking the CPUs that it needed. A cluster can
//! also starve itself by using every CPU. So a run counts as crowded out only if its processes waited for a CPU for
//! half of a period or more (`is_starved`), and yet got less than half of the machine's CPU time.

use std::time::Duration;

use checker::notes::Period;
use procfs::process::Process;
use sandbox::process::descendants::{self, descendants};

/// Whether the run was crowded out during `period`. `cpu_time_before` is the result of [`cpu_time`] at its start.
pub(super) fn was_crowded_out(period: Period, cpu_time_before: Duration) -> bool {
    let cpus = std::thread::available_parallelism().map_or(1, usize::from);
    is_crowded_out(period, cpu_time().saturating_sub(cpu_time_before) / cpus as u32)
}

fn is_crowded_out(period: Period, used_per_cpu: Duration) -> bool {
    period.is_starved() && used_per_cpu < period.length / 2
}

/// Returns the CPU time so far of this process and its descendants.
pub(super) fn cpu_time() -> Duration {
    let Ok(own) = Process::myself().and_then(|it| it.stat()) else { return Duration::ZERO };
    descendants(own.pid).iter().chain([&own]).map(descendants::cpu_time).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_crowded_out_only_if_other_work_starved_it() {
        for (case, stalled_s, cpu_s, expected) in [
            ("too many jobs", 18, 1, true),
            ("an idle machine", 1, 1, false),
            ("a server at its limit", 12, 19, false),
        ] {
            let period = Period::new(Duration::from_secs(20), Duration::from_secs(stalled_s));
            assert_eq!(is_crowded_out(period, Duration::from_secs(cpu_s)), expected, "{case}");
        }
    }
}
