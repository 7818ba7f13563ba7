//! Prevents a node from opening further files and connections.
//!
//! The soft limit of the running process is lowered until every number below it is in use. Open
//! files stay open, and closed ones can be replaced. The node must keep serving its existing
//! clients and peers, must not close its log, and must accept new connections again later. The
//! harness tries to connect a new client until one is not served, because a connection may just
//! have been closed and made room.
//!
//! A node that is still starting is not affected until it serves clients. Without files it could
//! only end, and that would be caused by the fault, not by the store.

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::cluster::process::FilesEvidence;

pub(super) struct OutOfFiles {
    node: String,
    /// Whether the limit is lowered.
    is_short: bool,
    /// Whether a new client was refused, or got no answer.
    is_closed: bool,
}

impl OutOfFiles {
    pub(super) fn new(node: String) -> OutOfFiles {
        OutOfFiles { node, is_short: false, is_closed: false }
    }

    /// Lowers the limit to the files in use, and checks whether a new client is served.
    async fn shut(&mut self, to: Target<'_>) -> Result<()> {
        let Some(FilesEvidence { open, limit }) = to.cluster.deny_files(&self.node).await? else {
            return Ok(());
        };
        self.is_short = true;
        to.evidence.note("files open", open);
        to.evidence.note("soft limit", limit);
        self.is_closed = !to.cluster.answers_new_client(&self.node).await?;
        to.evidence.has_bitten(self.is_closed);
        to.evidence.note("a new client", if self.is_closed { "not served" } else { "served" });
        Ok(())
    }
}

impl FaultAction for OutOfFiles {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.shut(to))
    }

    fn poll<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { if self.is_closed { Ok(()) } else { self.shut(to).await } })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            let runs = to.cluster.allow_files(&self.node)?;
            if self.is_short && runs {
                // The node was not restarted, but must serve new clients again before the fault is
                // over.
                return Ok(Healed::Started(vec![self.node.clone()]));
            }
            to.evidence.note("a new client, afterwards", NOT_RUNNING);
            Ok(Healed::Over)
        })
    }
}
