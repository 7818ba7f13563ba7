//! Hands over misplaced records, whose keys this node no longer replicates.
//!
//! They were left behind when `n`, the members or their weights changed, and may be the only copies.
//! So each of their trees is sent to *every* one of its replicas, and only then removed here. Until then this node reports these records (see
//! [`Holdings`](crate::peer::message::Holdings)), so that no new replica answers reads before it
//! has them, and no tombstone is reaped that supersedes one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::{AntiEntropy, Remote, SESSION, Session};
use crate::cluster::placement::{Placement, TreeId};
use crate::cluster::ring::NodeId;
use crate::mark::Mark;

/// Pause between two attempts.
const TICK: Duration = Duration::from_millis(100);
/// The number of failed attempts between two warnings.
const QUIET_TICKS: u32 = 100;

impl AntiEntropy {
    /// Hands over misplaced records whenever there are some.
    pub(super) async fn relocate(&self) {
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // For each tree, the replicas that have all of its records. A restart loses this, which
        // costs another comparison.
        let mut given: BTreeMap<TreeId, BTreeSet<NodeId>> = BTreeMap::new();
        for look in 0_u32.. {
            tick.tick().await;
            let left = self.replica.misplaced_trees();
            given.retain(|tree, _| left.contains(tree));
            for tree in left {
                if let Err(why) = self.relocate_tree(tree, given.entry(tree).or_default()).await
                    && look.is_multiple_of(QUIET_TICKS)
                {
                    tracing::warn!("still holds records that it is no replica of: {why}");
                }
            }
        }
    }

    /// Sends a tree to those of its replicas that lack it, and removes it once all have it.
    async fn relocate_tree(
        &self,
        tree: TreeId,
        given: &mut BTreeSet<NodeId>,
    ) -> Result<(), String> {
        let placement = self.placement.now();
        if !placement.has_tree(tree) {
            return Ok(());
        }
        let replicas = placement.tree(tree).replicas.nodes().iter();
        for replica in replicas.filter(|node| !placement.is_dead(node)) {
            if given.contains(replica) {
                continue;
            }
            if !self.peers.is_connected(replica) {
                return Err(format!("{replica} cannot be reached"));
            }
            self.give(&placement, tree, replica)
                .await
                .map_err(|why| format!("{replica}: {why}"))?;
            given.insert(replica.clone());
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
        Ok(())
    }

    async fn give(&self, placement: &Placement, tree: TreeId, to: &NodeId) -> Result<(), String> {
        let AntiEntropy { replica, peers, stats, .. } = self;
        let _under_way = self.grace.enter();
        let session = Session::new(placement, replica, stats, to, Remote { peers, node: to });
        let done = timeout(SESSION, session.hand_over(tree)).await;
        let tally = done.map_err(|_| format!("not done within {} s", SESSION.as_secs()))?;
        match tally.map_err(|error| error.to_string())?.refused {
            0 => Ok(()),
            refused => Err(format!("refused {refused} keys or buckets")),
        }
    }
}
