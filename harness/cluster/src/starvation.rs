//! Measures how long nodes waited for a CPU and how slow the disk was, which are caused by
//! the machine, not by the store.
//!
//! The kernel counts, for each thread, how long it was ready to run but waited for a CPU.
//! Repeated samples of these counts show how long a node waited in total and at a stretch:
//! consecutive samples between which it did almost nothing but wait belong to one stretch. The
//! counts begin at zero when a node is restarted. Source: `Documentation/scheduler/sched-stats.rst`
//! of Linux, `/proc/<pid>/schedstat`.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::notes::{CpuWait, Period, Starved};
use tokio::time::Instant;

use super::Cluster;
use super::delays::MachineDelays;
use super::stall_watch::StallWatch;

/// Share of the time between two samples that a node must have waited for them to belong to one
/// stretch.
const STRETCH_SHARE_MIN: f64 = 0.8;

/// A sample of all running nodes: process id, and how long that process has waited so far.
pub(crate) type CpuWaitSample = BTreeMap<String, (i32, Duration)>;

/// Measures the time that the machine takes from a period, which counts against no deadline: the CPU
/// waits of the node that waited longest, plus the stalls of the harness.
pub struct LostTime {
    start: Instant,
    waits: CpuWaits,
    stalls: StallWatch,
}

impl LostTime {
    /// Begins a period now.
    pub fn start(cluster: &Cluster) -> LostTime {
        let waits = CpuWaits { last: cluster.waits(), totals: BTreeMap::new() };
        LostTime { start: Instant::now(), waits, stalls: StallWatch::start() }
    }

    /// Takes a sample, and returns the time lost since the start. It never decreases, and never
    /// exceeds the time that has passed.
    pub fn total(&mut self, cluster: &Cluster) -> Duration {
        self.add(cluster.waits()).lost
    }

    /// Adds a sample that the caller has taken, and returns the period since the start.
    pub fn add(&mut self, sample: CpuWaitSample) -> Period {
        let lost = self.waits.add(sample) + self.stalls.total();
        let length = self.start.elapsed();
        Period::new(length, lost.min(length))
    }
}

/// Each node's CPU waits in a period, across its restarts.
#[derive(Default)]
struct CpuWaits {
    last: CpuWaitSample,
    totals: BTreeMap<String, Duration>,
}

impl CpuWaits {
    /// Adds a sample, and returns the largest total, which does not depend on how often one is taken.
    fn add(&mut self, sample: CpuWaitSample) -> Duration {
        for (node, (process, waited)) in sample {
            let before = self.last.insert(node.clone(), (process, waited));
            let before = before.filter(|(earlier, _)| *earlier == process).unwrap_or_default().1;
            *self.totals.entry(node).or_default() += waited.saturating_sub(before);
        }
        self.totals.values().max().copied().unwrap_or_default()
    }
}

/// How long each node has waited for a CPU.
#[derive(Debug, Default)]
pub struct Starvation {
    /// Time from the first sample to the last.
    sampled: Duration,
    last: Option<(Duration, CpuWaitSample)>,
    nodes: BTreeMap<String, NodeWait>,
    /// The other delays of machines.
    pub delays: MachineDelays,
    /// The longest time for which the harness did not run.
    pub stall: Option<Duration>,
    /// The [`LostTime`] of the sampled period.
    pub lost: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default)]
struct NodeWait {
    sum: Duration,
    /// Length of the current stretch.
    current_stretch: Duration,
    longest: Duration,
}

impl Starvation {
    /// Adds a `sample`, taken at `now`. The origin of `now` must be the same for all
    /// samples.
    pub fn look(&mut self, now: Duration, sample: CpuWaitSample) {
        if let Some((last_time, before)) = &self.last {
            let interval = now.saturating_sub(*last_time);
            self.sampled += interval;
            for (node, (process, waited)) in &sample {
                let Some((_, waited_before)) = before.get(node).filter(|(same, _)| same == process)
                else {
                    continue;
                };
                let wait = self.nodes.entry(node.clone()).or_default();
                wait.add(waited.saturating_sub(*waited_before), interval);
            }
        }
        self.last = Some((now, sample));
    }

    /// Returns the totals in the format of the history.
    pub fn note(&self) -> Starved {
        let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        let wait =
            |it: &NodeWait| CpuWait { total_ms: millis(it.sum), longest_ms: millis(it.longest) };
        Starved {
            sampled_ms: millis(self.sampled),
            nodes: self.nodes.iter().map(|(node, it)| (node.clone(), wait(it))).collect(),
            slowest_sync_ms: self.delays.sync.map(millis),
            latest_host_ms: self.delays.link.map(millis),
            harness_stall_ms: self.stall.map(millis),
            lost_ms: self.lost.map(millis),
        }
    }
}

impl NodeWait {
    fn add(&mut self, waited: Duration, interval: Duration) {
        self.sum += waited;
        let is_continuous = waited >= interval.mul_f64(STRETCH_SHARE_MIN);
        self.current_stretch = if is_continuous { self.current_stretch + waited } else { waited };
        self.longest = self.longest.max(self.current_stretch);
        if !is_continuous {
            self.current_stretch = Duration::ZERO;
        }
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
    fn looks_between_which_a_node_only_waited_are_one_stretch() {
        let ms = Duration::from_millis;
        let mut starvation = Starvation::default();
        // Before 300 ms the node was restarted, so its count began at zero.
        let looks =
            [(0, 1, 5), (50, 1, 10), (100, 1, 60), (150, 1, 105), (200, 1, 110), (300, 2, 7)];
        for (now, process, waited) in looks {
            starvation.look(ms(now), [("n1".to_owned(), (process, ms(waited)))].into());
        }
        let expected =
            json!({ "of ms": 300, "nodes": { "n1": { "waited ms": 105, "at a stretch ms": 95 } } });
        assert_eq!(json!(starvation.note()), expected);
    }
}
