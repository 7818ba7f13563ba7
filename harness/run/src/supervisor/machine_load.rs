//! Measures CPU starvation and stalls of the test machine, and records them in the history as a `starved` note, so that
//! checkers do not blame the servers for those delays.

use std::time::Duration;

use anyhow::Result;
use checker::notes::Period;
use cluster::Cluster;
use cluster::delays::MachineDelays;
use cluster::stall_watch::StallWatch;
use cluster::starvation::{StallTimer, Starvation};

use crate::history::recorder::Recorder;

pub(crate) struct MachineLoad {
    starvation: Starvation,
    stall_watch: StallWatch,
    /// Measures the time for which nodes waited for a CPU, or the harness did not run. `None` until the first sample.
    stall_timer: Option<StallTimer>,
    /// The time from the first sample to the last, and how much of it was lost to such stalls.
    pub(crate) period: Period,
    is_recorded: bool,
}

impl MachineLoad {
    pub(crate) fn watch() -> MachineLoad {
        MachineLoad {
            starvation: Starvation::default(),
            stall_watch: StallWatch::start(),
            stall_timer: None,
            period: Period::default(),
            is_recorded: false,
        }
    }

    /// Samples how long each node has waited for a CPU. `now` is the time since the clients started.
    pub(crate) fn sample(&mut self, now: Duration, cluster: &Cluster) {
        let stall_meter = self.stall_timer.get_or_insert_with(|| StallTimer::start(cluster));
        let counts = cluster.cpu_waits();
        self.period = stall_meter.add(counts.clone());
        self.starvation.add_sample(now, counts);
    }

    pub(crate) fn record(&mut self, delays: MachineDelays, recorder: &Recorder) -> Result<()> {
        self.is_recorded = true;
        self.starvation.delays = delays;
        self.starvation.longest_harness_stall = Some(self.stall_watch.longest());
        self.starvation.stall_time = Some(self.period.stall_time);
        recorder.record_note(&self.starvation.to_history_note())
    }

    /// Records the note if the run was cut short before `record` was called. Stalls after the clients have stopped need
    /// no note, because deadlines are extended for them.
    pub(crate) fn record_if_missing(&mut self, recorder: &Recorder) -> Result<()> {
        if self.is_recorded { Ok(()) } else { self.record(MachineDelays::default(), recorder) }
    }
}
