//! Records the delays that the machine causes, so that they are not held against the servers.

use std::time::Duration;

use anyhow::Result;
use checker::notes::Period;
use cluster::Cluster;
use cluster::delays::MachineDelays;
use cluster::stall_watch::StallWatch;
use cluster::starvation::{LostTime, Starvation};

use crate::history::recorder::Recorder;

/// The source of a run's `starved` note.
pub(crate) struct MachineLoad {
    starvation: Starvation,
    stalls: StallWatch,
    /// `None` until the first sample.
    lost: Option<LostTime>,
    /// From the first sample to the last.
    period: Period,
    is_recorded: bool,
}

impl MachineLoad {
    pub(crate) fn watch() -> MachineLoad {
        MachineLoad {
            starvation: Starvation::default(),
            stalls: StallWatch::start(),
            lost: None,
            period: Period::default(),
            is_recorded: false,
        }
    }

    /// Samples the nodes' CPU waits. `now` is the time since the clients began.
    pub(crate) fn sample(&mut self, now: Duration, cluster: &Cluster) {
        let lost = self.lost.get_or_insert_with(|| LostTime::start(cluster));
        let counts = cluster.waits();
        self.period = lost.add(counts.clone());
        self.starvation.look(now, counts);
    }

    /// Returns the sampled period.
    pub(crate) fn period(&self) -> Period {
        self.period
    }

    pub(crate) fn record(&mut self, delays: MachineDelays, recorder: &Recorder) -> Result<()> {
        self.is_recorded = true;
        self.starvation.delays = delays;
        self.starvation.stall = Some(self.stalls.longest());
        self.starvation.lost = Some(self.period.lost);
        recorder.note(&self.starvation.note())
    }

    /// Records the measurements of a run that has ended while its clients worked. A stall after their
    /// work needs no note, because it has extended the deadlines.
    pub(crate) fn record_if_missing(&mut self, recorder: &Recorder) -> Result<()> {
        if self.is_recorded { Ok(()) } else { self.record(MachineDelays::default(), recorder) }
    }
}
