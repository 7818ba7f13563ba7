//! Copies a node's data directory, and later restarts the node on that old copy.
//!
//! The node is paused during the copy, which is therefore a state that a kill could have left. A
//! server that notices the rollback may exit instead of catching up. That is safe and no crash: it
//! then gets an empty directory, as after a wipe.

use std::slice::from_ref;

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};

const OUTCOME: &str = "on the old copy";

pub(super) struct Rollback {
    node: String,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Idle,
    Copied,
    /// The node was started on the copy, and has neither caught up nor exited.
    Restored,
}

impl Rollback {
    pub(super) fn new(node: String) -> Rollback {
        Rollback { node, stage: Stage::Idle }
    }
}

impl FaultAction for Rollback {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if to.cluster.pause(&self.node).await?.is_none() {
                to.evidence.note("files copied", NOT_RUNNING);
                return Ok(());
            }
            let copied = to.cluster.copy_disk(&self.node);
            to.cluster.resume(&self.node).await?;
            let copied = copied?;
            to.evidence.note("files copied", copied.files);
            to.evidence.note("bytes copied", copied.bytes);
            self.stage = Stage::Copied;
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if self.stage != Stage::Copied {
                return Ok(Healed::Over);
            }
            let node = from_ref(&self.node);
            let Some(exit) = to.cluster.kill(node).await?.into_values().next().flatten() else {
                to.evidence.note("exit", NOT_RUNNING);
                return Ok(Healed::Over);
            };
            to.evidence.note("exit", exit.to_string());
            let changed = to.cluster.roll_back_disk(&self.node)?;
            to.evidence.has_bitten(changed > 0);
            to.evidence.note("files rolled back", changed);
            self.stage = Stage::Restored;
            Healed::start_again(node, to.cluster).await
        })
    }

    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if self.stage == Stage::Restored
                && let Some(exit) = to.cluster.exit_on_old_copy(&self.node)?
            {
                self.stage = Stage::Idle;
                to.evidence.note(OUTCOME, format!("{exit}; restarted with an empty directory"));
                to.cluster.erase(&self.node)?;
                to.cluster.start_again(from_ref(&self.node)).await?;
            }
            Ok(())
        })
    }

    fn is_over(&self) -> bool {
        self.stage != Stage::Restored
    }

    fn measure<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            // An exit that was excused since the last poll must still lead to a restart.
            self.poll(Target { fault: to.fault, cluster: to.cluster, evidence: to.evidence })
                .await?;
            if self.stage == Stage::Restored {
                to.evidence.note(OUTCOME, "it kept running");
            }
            to.cluster.end_rollback(&self.node)
        })
    }
}
