//! Measures how long nodes waited for a CPU (*starvation*), and how long the harness itself did not run (*stalls*). It
//! records both in the history as a `starved` entry, so that checkers do not blame the servers for those delays.

use std::time::Duration;

use anyhow::Result;
use checker::notes::Period;
use cluster::Cluster;
use cluster::delays::MachineDelays;
use cluster::stall_watch::StallWatch;
use cluster::starvation::{StallTimer, Starvation};

use crate::history::recorder::Recorder;

pub(crate) struct MachineLoad {
    starvation: Starvation, // The content of the `starved` entry.
    longest_stall_watch: StallWatch,
    /// Adds up the time lost to starvation and stalls. `None` until the first sample.
    stall_timer: Option<StallTimer>,
    /// The time from the first sample to the last, and how much of it was lost according to `stall_timer`.
    pub(crate) period: Period,
    is_recorded: bool,
}

impl MachineLoad {
    pub(crate) fn start() -> MachineLoad {
        MachineLoad {
            starvation: Starvation::default(),
            longest_stall_watch: StallWatch::start(),
            stall_timer: None,
            period: Period::default(),
            is_recorded: false,
        }
    }

    /// Samples how long each node has waited for a CPU. `now` is the time since the clients started.
    pub(crate) fn sample(&mut self, now: Duration, cluster: &Cluster) {
        let timer = self.stall_timer.get_or_insert_with(|| StallTimer::start(cluster));
        let cpu_waits = cluster.cpu_waits();
        self.period = timer.add(cpu_waits.clone());
        self.starvation.add_sample(now, cpu_waits);
    }

    /// Writes the `starved` entry. `delays` holds the slowest fsync and the slowest heartbeat of a remote host.
    pub(crate) fn record(&mut self, delays: MachineDelays, recorder: &Recorder) -> Result<()> {
        self.is_recorded = true;
        self.starvation.delays = delays;
        self.starvation.longest_harness_stall = Some(self.longest_stall_watch.longest());
        self.starvation.stall_time = Some(self.period.stall_time);
        recorder.record_note(&self.starvation.to_history_note())
    }

    /// Records the `starved` entry if the run was cut short before `record` was called. Later stalls, after the clients
    /// have stopped, need no entry, because the harness then extends its deadlines by the time lost.
    pub(crate) fn record_if_missing(&mut self, recorder: &Recorder) -> Result<()> {
        if self.is_recorded { Ok(()) } else { self.record(MachineDelays::default(), recorder) }
    }
}
