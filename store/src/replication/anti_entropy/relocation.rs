//! Hands over misplaced records, whose keys this node no longer replicates.
//!
//! They were left behind when `n`, the members or their weights changed, and may be the only copies.
//! So each of their trees is sent to *every* live replica, and removed here only after their fsync. If it
//! has none, it stays. Until then this node reports these records (see
//! [`Holdings`](crate::peer::message::Holdings)), so that no new replica answers reads before it
//! has them, and no tombstone is reaped that supersedes one of them.

use std::time::{Duration, Instant};

use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::{AntiEntropy, Remote, SESSION, Session};
use crate::cluster::placement::{Placement, TreeId};
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::peer::message::{Ask, TellHoldings};

/// Pause between two attempts.
const TICK: Duration = Duration::from_millis(100);
/// The number of failed attempts between two warnings.
const QUIET_TICKS: u32 = 100;

impl AntiEntropy {
    /// Hands over misplaced records whenever there are some.
    pub(super) async fn relocate(&self) {
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for attempt in 0_u32..=u32::MAX {
            tick.tick().await;
            let mut removed = 0;
            for tree in self.replica.misplaced_trees() {
                match self.relocate_tree(tree).await {
                    Ok(records) => removed += records,
                    Err(why) if attempt.is_multiple_of(QUIET_TICKS) => {
                        tracing::warn!("still holds records that it is not a replica of: {why}");
                    }
                    Err(_) => {}
                }
            }
            self.replica.reclaim(removed);
        }
    }

    /// Sends a tree to those of its replicas that lack it, and removes it once all have it. Returns the
    /// number of records removed.
    async fn relocate_tree(&self, tree: TreeId) -> Result<u64, String> {
        let placement = self.placement.now();
        if !placement.has_tree(tree) {
            return Ok(0);
        }
        let replicas = placement.live_replicas(tree);
        if replicas.is_empty() {
            return Err(
                "their replicas were declared dead, so they stay until there are others".into()
            );
        }
        if let Some(replica) = replicas.iter().find(|node| !self.peers.is_connected(node)) {
            return Err(format!("{replica} cannot be reached"));
        }
        for replica in &replicas {
            self.give(&placement, tree, replica)
                .await
                .map_err(|why| format!("{replica}: {why}"))?;
        }
        let (mut removed, mut after) = (0, None);
        loop {
            let (replica, begun) = (self.replica.clone(), Instant::now());
            let page = self.background.run(move || replica.remove_misplaced(tree, after.as_ref()));
            let page = page.await.map_err(|why| why.to_string())?;
            let (page, last) = page.map_err(|why| why.to_string())?;
            removed += page;
            after = last;
            if after.is_none() {
                break;
            }
            // Nobody waits for this, so half of the time is left to requests.
            sleep(begun.elapsed()).await;
        }
        let tree = &placement.tree(tree).name;
        Mark::HandedOver.hit();
        tracing::info!(tree, removed, "handed records over to the replicas of their keys");
        Ok(removed)
    }

    async fn give(&self, placement: &Placement, tree: TreeId, to: &NodeId) -> Result<(), String> {
        let AntiEntropy { replica, peers, stats, .. } = self;
        let _under_way = self.grace.enter();
        let session = Session::new(placement, replica, stats, to, Remote { peers, node: to });
        let done = timeout(SESSION, session.hand_over(tree)).await;
        let tally = done.map_err(|_| format!("not done within {} s", SESSION.as_secs()))?;
        let refused = tally.map_err(|error| error.to_string())?.refused;
        if refused > 0 {
            return Err(format!("refused {refused} keys or buckets"));
        }
        let sync = Ask::Holdings(TellHoldings { wants_sync: true, ..TellHoldings::default() });
        let answer = peers.call(to, sync, Instant::now() + SESSION).await;
        answer.map(drop).map_err(|error| error.to_string())
    }
}
