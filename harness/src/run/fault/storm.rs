//! Kills a node repeatedly, each time before it has finished its start.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};

pub(super) struct Storm {
    node: Vec<String>,
    kills: u64,
}

impl Storm {
    pub(super) fn new(node: String) -> Storm {
        Storm { node: vec![node], kills: 0 }
    }

    /// Kills the node, and starts it without waiting. Does nothing if another fault has ended the
    /// node.
    async fn strike_again(&mut self, to: Target<'_>) -> Result<()> {
        let exits = to.cluster.kill(&self.node).await?;
        if exits.values().any(Option::is_some) {
            self.kills += 1;
            to.cluster.start_again(&self.node).await?;
        }
        // The first kill is an ordinary one. The effect of a storm is kills during a start.
        to.evidence.has_bitten(self.kills > 1);
        to.evidence.note("kills", self.kills);
        Ok(())
    }
}

impl FaultAction for Storm {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.strike_again(to))
    }

    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.strike_again(to))
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if self.kills == 0 {
                to.evidence.note("after the last start", NOT_RUNNING);
                return Ok(Healed::Over);
            }
            Ok(Healed::Started(self.node.clone()))
        })
    }
}
