//! Restarts nodes one after the other: each is shut down (SIGTERM) and started again, and the next
//! follows once the cluster is healthy.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::BoxFuture;
use serde_json::Value;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target, millis};
use crate::cluster::catch_up;
use crate::plan::fault;

/// A rolling restart.
pub(super) struct Restart {
    /// The nodes that have yet to be restarted, the next one last.
    left: Vec<String>,
    program: Option<String>,
    /// The node that was restarted last, until the cluster is healthy again.
    last: Option<Restarted>,
    /// What the next restart waits for.
    waits_for: watch::Sender<String>,
    exits: BTreeMap<String, String>,
    took: BTreeMap<String, Value>,
}

/// A node that was started again.
struct Restarted {
    node: String,
    at: Instant,
    /// Ends when the cluster is healthy.
    health: JoinHandle<()>,
}

impl Drop for Restarted {
    fn drop(&mut self) {
        self.health.abort();
    }
}

impl Restart {
    pub(super) fn new(what: fault::Restart) -> Restart {
        let fault::Restart { nodes: mut left, program } = what;
        left.reverse();
        let (last, waits_for) = (None, watch::Sender::default());
        Restart { left, program, last, waits_for, exits: BTreeMap::new(), took: BTreeMap::new() }
    }

    /// Restarts the next node that runs.
    async fn restart_next(&mut self, to: &mut Target<'_>) -> Result<()> {
        while let Some(node) = self.left.pop() {
            let at = Instant::now();
            let exits = to.cluster.stop_in_order(std::slice::from_ref(&node)).await?;
            let exit = exits.into_values().next().flatten();
            let told = exit.map_or_else(|| NOT_RUNNING.to_owned(), |exit| exit.to_string());
            self.exits.insert(node.clone(), told);
            to.evidence.note_each("exit", &self.exits);
            if exit.is_none() {
                // Spare nodes, and those that other faults have ended.
                continue;
            }
            to.evidence.has_bitten(true);
            to.cluster.set_program(&node, self.program.as_deref())?;
            to.cluster.start_again(std::slice::from_ref(&node)).await?;
            let (name, nodes, waits_for) =
                (node.clone(), to.cluster.probes(), self.waits_for.clone());
            let health = tokio::spawn(async move {
                catch_up::until_healthy(&name, &nodes, &waits_for).await;
            });
            self.last = Some(Restarted { node, at, health });
            return Ok(());
        }
        Ok(())
    }
}

impl FaultAction for Restart {
    fn inject<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.restart_next(&mut to).await })
    }

    fn poll<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(last) = self.last.take_if(|last| last.health.is_finished()) else {
                return Ok(());
            };
            self.took.insert(last.node.clone(), millis(last.at.elapsed()));
            to.evidence.note_each("ms until the cluster was healthy", &self.took);
            self.restart_next(&mut to).await
        })
    }

    /// Restarts no further node.
    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if !self.left.is_empty() {
                to.evidence.note("not restarted", &self.left);
                to.evidence.note("because", &*self.waits_for.borrow());
            }
            Ok(match self.last.take() {
                Some(last) => Healed::Started(vec![last.node.clone()]),
                None => Healed::Over,
            })
        })
    }
}
