//! Makes the disk of a node fail, full or slow.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::power_loss::discard_unsynced;
use super::{FaultAction, Healed, Target};
use crate::cluster::disk::Orders;
use crate::plan::fault::{BadDisk, Trouble};

/// A faulty disk.
pub(super) struct Disk {
    what: BadDisk,
    /// Failures and slow fsyncs counted before the fault began.
    before: [u64; 2],
}

impl Disk {
    pub(super) fn new(what: BadDisk) -> Disk {
        Disk { what, before: [0; 2] }
    }

    /// Returns how many operations have failed and how many were slow since the node's first start.
    fn hits(&self, to: &mut Target<'_>) -> Result<[u64; 2]> {
        let hits = to.cluster.disk_hits(&self.what.node)?;
        Ok([hits.failures(), hits.slow_syncs])
    }
}

impl FaultAction for Disk {
    fn inject<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.before = self.hits(&mut to)?;
            to.cluster.order_disk(to.fault, &self.what.node, &orders(self.what.trouble))
        })
    }

    fn heal<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            let node = std::slice::from_ref(&self.what.node);
            let mut exits = None;
            if self.what.power_loss {
                exits = Some(to.cluster.power_off(node).await?);
            }
            // The orders are withdrawn before the counts are read. Otherwise a node that was
            // refused an operation in between would keep running.
            to.cluster.order_disk(to.fault, &self.what.node, &Orders::default())?;
            let now = self.hits(&mut to)?;
            let [failed, slow] = [0, 1].map(|kind| now[kind].saturating_sub(self.before[kind]));
            to.evidence.has_bitten(failed + slow > 0);
            to.evidence.note("operations that failed", failed);
            to.evidence.note("syncs that were slow", slow);
            if failed + slow == 0 {
                let trouble = self.what.trouble;
                to.evidence.note_unchecked(&format!(
                    "a disk fault ({trouble}) affected no operation in the server's data directory"
                ));
            }
            if failed > 0 && exits.is_none() {
                exits = Some(to.cluster.power_off(node).await?);
            }
            if let Some(exits) = exits {
                let exit = exits.into_values().next().flatten();
                let ended = exit.map_or_else(|| "it had given up".to_owned(), |it| it.to_string());
                to.evidence.note("switched off", ended);
                let lost = discard_unsynced(&mut to, &self.what.node)?;
                to.evidence.note("without power", lost);
                return Healed::start_again(node, to.cluster).await;
            }
            Ok(Healed::Over)
        })
    }
}

/// Returns the orders that cause this trouble.
fn orders(trouble: Trouble) -> Orders {
    let sound = Orders::default();
    match trouble {
        Trouble::FailingWrites(failing_writes) => Orders { failing_writes, ..sound },
        Trouble::FailingSyncs(failing_syncs) => Orders { failing_syncs, ..sound },
        Trouble::Full => Orders { full: 1.0, ..sound },
        Trouble::SlowSyncs(slow_syncs) => Orders { slow_syncs, ..sound },
    }
}
