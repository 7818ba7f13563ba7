//! Settling: waits until everything that this node has begun is finished, and everything it sent is
//! delivered.
//!
//! Afterwards, no request or exchange of this node has a copy of a record that was read before, and
//! no message with one is on its way. Only hints may still contain one, and these are counted.
//! Settling is needed before tombstones are forgotten, see
//! [`reaping`](crate::replication::anti_entropy::Reaping).

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;

use crate::cluster::identity::IdentityFile;
use crate::cluster::ring::NodeId;
use crate::metrics::stats::Stats;
use crate::peer::grace::Grace;
use crate::peer::message::{Ask, Calm, Ping};
use crate::peer::{CallError, Peers};
use crate::replication::handoff::Hints;
use crate::replication::replica::Replica;

/// Timeout for another node to receive all that was sent to it.
const PATIENCE: Duration = Duration::from_secs(3);

/// Waits for everything that this node has begun.
pub struct Settling {
    /// Requests and exchanges in progress.
    pub grace: Arc<Grace>,
    /// The hints held for other nodes.
    pub hints: Arc<Hints>,
    /// The records of this node, including misplaced ones.
    pub replica: Arc<Replica>,
    /// Whether the cluster has settled since its topology changed.
    pub identity: Arc<IdentityFile>,
    /// Counts the hints taken.
    pub stats: Arc<Stats>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// Identifies the start of this node.
    pub boot: u64,
}

/// Another node cannot be reached, so messages to it may be delivered much later.
#[derive(Debug, thiserror::Error)]
#[error("cannot confirm delivery to {0}: {1}")]
pub struct Undelivered(NodeId, CallError);

impl Settling {
    /// Waits until all that was begun before is finished and delivered. Returns the state of the
    /// hints after that.
    ///
    /// # Errors
    ///
    /// If another node cannot be reached: messages to it may still be on their way.
    pub async fn settle(&self) -> Result<Calm, Undelivered> {
        self.replica.fallback_actors.load().forget_values();
        self.grace.passed().await;
        // Must be read before the queue: a hint taken in between is then found in the queue, or
        // raises the count the next time.
        let hints_taken = self.stats.hints_taken.get();
        // A misplaced record counts as a hint, because it will be sent to other nodes and may be
        // older than a tombstone. So does any record of a removed member, until the cluster has
        // settled without it. Nor is anything forgotten while a replica fetches what corruption has taken.
        let unsettled = u64::from(self.identity.is_changed() || self.replica.is_repairing());
        let hints_kept = self.hints.pending() as u64 + self.replica.misplaced() + unsettled;
        let calm = Calm { hints_kept, hints_taken, boot: self.boot };
        // Nodes begin to process our messages in the order in which they arrive, also over a new
        // connection. So once the ping is answered, earlier messages have begun; the other node's
        // own grace period, which the caller awaits the next time, covers their completion.
        let deadline = Instant::now() + PATIENCE;
        let delivered = self.peers.nodes().into_iter().map(async |node| {
            let ping = self.peers.call(&node, Ask::Ping(Ping {}), deadline).await;
            ping.map_err(|error| Undelivered(node, error))
        });
        try_join_all(delivered).await?;
        Ok(calm)
    }
}
