//! Measures CPU starvation of the nodes, so that timeouts on an overloaded machine are not blamed on the servers.
//!
//! `/proc/<pid>/schedstat` reports how long a thread was runnable but waited for a CPU (see Linux's
//! `Documentation/scheduler/sched-stats.rst`). Samples of it give each node's total wait, and its longest *streak*:
//! consecutive sampling intervals in which it did almost nothing but wait. The count restarts with the node.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::notes::{CpuWait, Period, Starved};
use tokio::time::Instant;

use super::Cluster;
use super::delays::MachineDelays;
use super::stall_watch::StallWatch;

/// The share of a sampling interval that a node must have waited for its streak to continue.
const STREAK_SHARE_MIN: f64 = 0.8;

/// For each running node's name, its process id and how long that process has waited for a CPU so far.
pub(crate) type CpuWaitSample = BTreeMap<String, (i32, Duration)>;

/// Measures a period's *stall time*: the CPU wait of the node that waited longest, plus the time for which the harness
/// itself did not run. Callers extend their deadlines by it.
pub struct StallTimer {
    start: Instant,
    waits: CpuWaits,
    stalls: StallWatch,
}

impl StallTimer {
    /// Begins a period now.
    pub fn start(cluster: &Cluster) -> StallTimer {
        let waits = CpuWaits { last: cluster.cpu_waits(), totals: BTreeMap::new() };
        StallTimer { start: Instant::now(), waits, stalls: StallWatch::start() }
    }

    /// Takes a sample, and returns the stall time so far. It never decreases, and never exceeds the elapsed time.
    pub fn total(&mut self, cluster: &Cluster) -> Duration {
        self.add(cluster.cpu_waits()).stall_time
    }

    /// Adds a sample that the caller has taken, and returns the elapsed time and the stall time so far.
    pub fn add(&mut self, sample: CpuWaitSample) -> Period {
        let stall_time = self.waits.add(sample) + self.stalls.total();
        let length = self.start.elapsed();
        Period::new(length, stall_time.min(length))
    }
}

/// Sums each node's CPU waits for one `StallTimer`, across the node's restarts.
#[derive(Default)]
struct CpuWaits {
    last: CpuWaitSample,
    totals: BTreeMap<String, Duration>,
}

impl CpuWaits {
    /// Adds a sample, and returns the highest total wait of any node.
    fn add(&mut self, sample: CpuWaitSample) -> Duration {
        for (node, (pid, waited)) in sample {
            let previous = self.last.insert(node.clone(), (pid, waited));
            let (_, before) = previous.filter(|(old_pid, _)| *old_pid == pid).unwrap_or_default();
            *self.totals.entry(node).or_default() += waited.saturating_sub(before);
        }
        self.totals.values().max().copied().unwrap_or_default()
    }
}

/// CPU starvation over a whole run, for its history: each node's total wait and longest streak.
#[derive(Debug, Default)]
pub struct Starvation {
    /// Time from the first sample to the last.
    sampled: Duration,
    last: Option<(Duration, CpuWaitSample)>,
    nodes: BTreeMap<String, NodeWait>,
    /// Other signs of an overloaded machine: the slowest fsync, and the slowest heartbeat of a remote host.
    pub delays: MachineDelays,
    /// The longest time for which the harness did not run.
    pub longest_harness_stall: Option<Duration>,
    /// The stall time of the sampled period, as [`StallTimer`] measures it.
    pub stall_time: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default)]
struct NodeWait {
    sum: Duration,
    current_streak: Duration,
    longest_streak: Duration,
}

impl Starvation {
    /// Adds a `sample`, taken at `now`. The origin of `now` must be the same for all samples.
    pub fn add_sample(&mut self, now: Duration, sample: CpuWaitSample) {
        if let Some((last_time, before)) = &self.last {
            let interval = now.saturating_sub(*last_time);
            self.sampled += interval;
            for (node, (pid, waited)) in &sample {
                let Some((_, waited_before)) = before.get(node).filter(|(old, _)| old == pid)
                else {
                    continue;
                };
                let wait = self.nodes.entry(node.clone()).or_default();
                wait.add(waited.saturating_sub(*waited_before), interval);
            }
        }
        self.last = Some((now, sample));
    }

    /// Returns the totals as a *note*: an entry in the history that is not a client's operation.
    pub fn to_history_note(&self) -> Starved {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let wait = |node: &NodeWait| CpuWait {
            total_ms: millis(node.sum),
            longest_ms: millis(node.longest_streak),
        };
        Starved {
            sampled_ms: millis(self.sampled),
            nodes: self.nodes.iter().map(|(node, waits)| (node.clone(), wait(waits))).collect(),
            slowest_sync_ms: self.delays.slowest_fsync.map(millis),
            latest_host_ms: self.delays.slowest_heartbeat.map(millis),
            harness_stall_ms: self.longest_harness_stall.map(millis),
            lost_ms: self.stall_time.map(millis),
        }
    }
}

impl NodeWait {
    fn add(&mut self, waited: Duration, interval: Duration) {
        self.sum += waited;
        let extends_streak = waited >= interval.mul_f64(STREAK_SHARE_MIN);
        self.current_streak =
            if extends_streak { self.current_streak + waited } else { Duration::ZERO };
        self.longest_streak = self.longest_streak.max(self.current_streak).max(waited);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn nodes_that_wait_in_turns_do_not_add_up_and_a_restart_loses_no_wait() {
        let mut waits = CpuWaits::default();
        for (n1, n2, longest_ms) in
            [((1, 100), (2, 0), 100), ((1, 100), (2, 80), 100), ((3, 30), (2, 90), 130)]
        {
            let sample = [("n1", n1), ("n2", n2)]
                .map(|(node, (pid, ms))| (node.to_owned(), (pid, Duration::from_millis(ms))));
            assert_eq!(waits.add(sample.into()).as_millis(), longest_ms);
        }
    }

    #[test]
    fn consecutive_intervals_of_waiting_form_one_streak() {
        let ms = Duration::from_millis;
        let mut starvation = Starvation::default();
        // Before 300 ms the node was restarted, so its count began at zero.
        let samples =
            [(0, 1, 5), (50, 1, 10), (100, 1, 60), (150, 1, 105), (200, 1, 110), (300, 2, 7)];
        for (now, process, waited) in samples {
            starvation.add_sample(ms(now), [("n1".to_owned(), (process, ms(waited)))].into());
        }
        let expected =
            json!({ "of ms": 300, "nodes": { "n1": { "waited ms": 105, "at a stretch ms": 95 } } });
        assert_eq!(json!(starvation.to_history_note()), expected);
    }
}
