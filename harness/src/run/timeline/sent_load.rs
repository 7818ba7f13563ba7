//! Reports a run that a busy machine kept from sending most of its load, and that so tested little.
//!
//! Faults and slow servers also leave operations unsent, and a cluster can starve itself by using every
//! CPU. Neither counts: the clients' time must be starved while the run got less than half of the CPUs.

use std::time::Duration;

use checker::notes::Period;
use procfs::process::Process;
use sandbox::process::descendants::{self, descendants};

use crate::plan::Plan;
use crate::run::history::recorder::Recorder;

/// The counts of a run when its clients began.
pub(super) struct LoadWatch {
    invoked: u64,
    cpu_time: Duration,
}

/// What the clients sent, and what the machine gave the run meanwhile.
#[derive(Clone, Copy, Debug)]
struct SentLoad {
    period: Period,
    sent: u64,
    /// `None`: a workload has no rate, and sends as much as the machine allows.
    planned: Option<u64>,
    /// The CPU time of the harness, the nodes and the clients, divided by the number of CPUs.
    time_per_cpu: Duration,
}

impl LoadWatch {
    pub(super) fn start(recorder: &Recorder) -> LoadWatch {
        LoadWatch { invoked: recorder.tally().invoked, cpu_time: cpu_time() }
    }

    /// Describes the load that was not sent, if the machine kept back most of it during `period`.
    pub(super) fn gap(self, plan: &Plan, period: Period, recorder: &Recorder) -> Option<String> {
        // A script is sent completely, however long that takes.
        if !plan.script.is_empty() || plan.suite.workloads.is_empty() {
            return None;
        }
        let rates = plan.suite.workloads.iter().map(|it| it.rate.as_ref());
        let planned: Option<f64> = rates.map(|it| Some(it?.operations_in(period.length))).sum();
        let cpus = std::thread::available_parallelism().map_or(1, usize::from);
        let load = SentLoad {
            period,
            sent: recorder.tally().invoked - self.invoked,
            planned: planned.map(|it| (it * f64::from(plan.copies)) as u64),
            time_per_cpu: cpu_time().saturating_sub(self.cpu_time) / cpus as u32,
        };
        load.gap()
    }
}

impl SentLoad {
    fn gap(self) -> Option<String> {
        let is_thin = self.period.is_starved()
            && self.time_per_cpu < self.period.length / 2
            && self.planned.is_none_or(|planned| self.sent * 2 < planned);
        is_thin.then(|| {
            let planned = self.planned.map(|it| format!(" of {it}")).unwrap_or_default();
            format!(
                "most of the load: the machine was busy, so only {}{planned} operations were \
                 sent. Lower `--jobs`, or use an idle machine",
                self.sent
            )
        })
    }
}

/// Returns the CPU time so far of this process and its descendants.
fn cpu_time() -> Duration {
    let Ok(own) = Process::myself().and_then(|it| it.stat()) else { return Duration::ZERO };
    descendants(own.pid).iter().chain([&own]).map(descendants::cpu_time).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_thin_only_if_other_work_kept_back_most_of_its_load() {
        for (case, lost_s, cpu_s, sent, planned, is_thin) in [
            ("too many jobs", 18, 1, 600, Some(16_000), true),
            ("too many jobs, without a rate", 18, 1, 600, None, true),
            ("a long fault", 1, 1, 600, Some(16_000), false),
            ("a busy machine that kept up", 12, 4, 9000, Some(16_000), false),
            ("a server at its limit", 12, 19, 600, Some(16_000), false),
            ("a server at its limit, without a rate", 12, 19, 600, None, false),
        ] {
            let period = Period::new(Duration::from_secs(20), Duration::from_secs(lost_s));
            let load = SentLoad { period, sent, planned, time_per_cpu: Duration::from_secs(cpu_s) };
            assert_eq!(load.gap().is_some(), is_thin, "{case}");
        }
    }
}
