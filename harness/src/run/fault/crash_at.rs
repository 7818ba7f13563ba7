//! Orders a node's disk to kill its process at a point of its work.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::power_loss::discard_unsynced;
use super::{FaultAction, Healed, Target};
use crate::plan::fault::Crash;

/// A node that is ordered to end at a point.
pub(super) struct CrashAt {
    what: Crash,
    /// Number of such ends that the node's disk had counted before.
    before: u64,
}

impl CrashAt {
    pub(super) fn new(what: Crash) -> CrashAt {
        CrashAt { what, before: 0 }
    }
}

impl FaultAction for CrashAt {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.before = to.cluster.disk_hits(&self.what.node)?.crashes;
            to.cluster.end_at(to.fault, &self.what.node, self.what.point)
        })
    }

    fn heal<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            let Crash { node, power_loss, .. } = &self.what;
            let exit = to.cluster.cancel_crash(to.fault, node).await?;
            let reached = to.cluster.disk_hits(node)?.crashes.saturating_sub(self.before);
            to.evidence.has_bitten(exit.is_some() && reached > 0);
            to.evidence.note("times it got there", reached);
            let Some(exit) = exit else {
                let runs = to.cluster.is_running(node);
                to.evidence.note("exit", if runs { "it ran on" } else { NOT_RUNNING });
                return Ok(Healed::Over);
            };
            to.evidence.note("exit", exit.to_string());
            if *power_loss {
                let lost = discard_unsynced(&mut to, node)?;
                to.evidence.note("without power", lost);
            }
            Healed::start_again(std::slice::from_ref(node), to.cluster).await
        })
    }
}
