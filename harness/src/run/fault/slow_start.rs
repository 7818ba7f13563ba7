//! Kills a node, and slows down its next start.
//!
//! From its start on, the node is paused and continued in turns. So it listens but hardly answers,
//! and recovers too slowly. Other nodes believe that it is back long before it is.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};

pub(super) struct SlowStart {
    node: Vec<String>,
    owns_kill: bool,
    is_stopped: bool,
    stops: u64,
}

impl SlowStart {
    pub(super) fn new(node: String) -> SlowStart {
        SlowStart { node: vec![node], owns_kill: false, is_stopped: false, stops: 0 }
    }

    /// Pauses the node if it is running, or continues it if it is paused.
    async fn turn(&mut self, to: Target<'_>) -> Result<()> {
        if !self.owns_kill {
            return Ok(());
        }
        if self.is_stopped {
            to.cluster.resume(&self.node[0]).await?;
        } else if to.cluster.pause(&self.node[0]).await?.is_some() {
            self.stops += 1;
        }
        self.is_stopped = !self.is_stopped;
        to.evidence.has_bitten(self.stops > 0);
        to.evidence.note("times it was stopped", self.stops);
        Ok(())
    }
}

impl FaultAction for SlowStart {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let exits = to.cluster.kill(&self.node).await?;
            self.owns_kill = exits.values().any(Option::is_some);
            if self.owns_kill {
                to.cluster.start_again(&self.node).await?;
            }
            self.turn(to).await
        })
    }

    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.turn(to))
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if !self.owns_kill {
                to.evidence.note("after its restart", NOT_RUNNING);
                return Ok(Healed::Over);
            }
            to.cluster.resume(&self.node[0]).await?;
            Ok(Healed::Started(self.node.clone()))
        })
    }
}
