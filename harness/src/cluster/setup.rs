//! Runs the `setup` command of a target, once its nodes can take it.
//!
//! Behind a subprocess client and without a `ready` check, a node counts as ready when its port is
//! open, which can be long before it answers. The client's `init` tells more, but may itself need the
//! setup, or succeed without connecting. So the harness waits for `init` only for a while, and
//! repeats a setup that fails.

use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::{Instant, sleep, timeout};
use workloads::{BrokenClient, Speaks};

use super::Cluster;
use super::probe::Probe;
use crate::plan::suite::Suite;

const RETRY_PAUSE: Duration = Duration::from_millis(500);

impl Cluster {
    /// Runs the command that makes one cluster of the nodes, if the target has one.
    pub(super) async fn set_up(&self, suite: &Suite) -> Result<()> {
        let first = self.nodes.values().next();
        let Some(node) = first.filter(|node| !node.setup.is_empty()) else { return Ok(()) };
        let Probe::Other(server) = &node.probe else { return Ok(()) };
        let may_be_early = server.ready.is_none() && matches!(server.speaks, Speaks::Command(_));
        if may_be_early {
            let _ =
                timeout(self.timeouts.startup() / 2, self.await_init(suite, &server.speaks)).await;
        }
        let (limit, start) = (self.timeouts.setup(), Instant::now());
        let run = || server.machine.run(&node.setup, limit);
        let first_result = run().await;
        while first_result.is_err() && may_be_early && start.elapsed() < limit {
            sleep(RETRY_PAUSE).await;
            if run().await.is_ok() {
                return Ok(());
            }
        }
        // Later attempts may only complain about what the first one has left.
        first_result.with_context(|| format!("no success within {limit:?} (`timeouts.setup`)"))
    }

    async fn await_init(&self, suite: &Suite, client: &Speaks) {
        let Some(load) = suite.workloads.first() else { return };
        let Some(connector) = load.workload.build().connector_to(client, &[]) else { return };
        for node in self.nodes.values() {
            while let Err(error) = connector.connect(node.client, suite.connect_timeout()).await
                && BrokenClient::of(&error).is_none()
            {
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}
