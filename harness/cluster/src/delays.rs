//! Measures the test machines' disk and network delays, so that the servers are not blamed for the resulting timeouts.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use super::Cluster;
use super::hosts::{Agent, NodeCall};
use super::sync_watch::FsyncWatch;
use crate::tasks::try_join_all;

/// The longest delays that the test machines have caused. A field is `None` if it was not measured.
#[derive(Clone, Copy, Debug, Default)]
pub struct MachineDelays {
    pub(crate) slowest_fsync: Option<Duration>,
    /// The longest delay of a remote host's reply to a heartbeat. Client requests use the same network path.
    pub(crate) slowest_heartbeat: Option<Duration>,
}

/// A measurement in progress.
pub enum DelayWatch {
    /// Times fsyncs on this machine.
    Local(FsyncWatch),
    /// Times fsyncs on each remote host, through the agent that runs the node there.
    Hosts(Vec<Agent>),
}

impl Cluster {
    /// Begins to measure delays. For local nodes, fsyncs are timed in `run_dir`, on the same disk as their data.
    pub async fn watch_delays(&self, run_dir: &Path) -> Result<DelayWatch> {
        let agents = self.agents();
        if agents.is_empty() {
            return Ok(DelayWatch::Local(FsyncWatch::start(run_dir)));
        }
        for agent in &agents {
            agent.call_node::<()>(NodeCall::WatchDisk).await?;
            agent.take_longest_delay(); // Discards the heartbeat delays from before the measurement.
        }
        Ok(DelayWatch::Hosts(agents))
    }
}

impl DelayWatch {
    /// Ends the measurement, and returns the longest delays.
    pub async fn finish(self) -> Result<MachineDelays> {
        match self {
            DelayWatch::Local(watch) => {
                Ok(MachineDelays { slowest_fsync: watch.finish().await?, slowest_heartbeat: None })
            }
            DelayWatch::Hosts(agents) => {
                let calls = agents.iter().map(|agent| agent.call_node(NodeCall::SlowestSync));
                let fsyncs: Vec<Option<Duration>> = try_join_all(calls.collect()).await?;
                Ok(MachineDelays {
                    slowest_fsync: fsyncs.into_iter().flatten().max(),
                    slowest_heartbeat: agents.iter().map(Agent::take_longest_delay).max(),
                })
            }
        }
    }
}
