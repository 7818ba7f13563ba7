//! Runs [`Reaping`]: finds tombstones, asks all members, and has the tombstones forgotten.
//!
//! For each tree, the first replica by name does this. If it is down, no other takes its place,
//! because reaping needs every member. A round that fails has forgotten nothing.
//!
//! Each pass reads the buckets of a keyspace in which something is due, to its end. A round covers tombstones of all trees that this node
//! leads there, because its cost does not depend on their number.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::future::{BoxFuture, join_all};
use futures_util::stream::FuturesUnordered;
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::reaping::{NotSettled, Reaping, Step};
use super::{AntiEntropy, RepairError};
use crate::bug::Bug;
use crate::cluster::placement::TreeId;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::peer::CallError;
use crate::peer::message::{Answer, Ask, Calm, Forget, KeyHash, Settle};
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::{Listed, ReplicaError};
use crate::replication::settle::{Settling, Undelivered};

/// Timeout for a member to settle, or for a replica to forget.
const PATIENCE: Duration = Duration::from_secs(5);
/// The pages of tombstones in one round, which limits its memory: 32,768 keys, or 16 MiB of them.
const ROUND_PAGES: usize = 64;
/// The pages that are forgotten concurrently, and so share round trips and fsyncs.
const CONCURRENT_PAGES: usize = 4;
const CONCURRENT_PROPOSALS: usize = 256;

/// Reaps tombstones.
pub struct Reaper {
    /// Compares trees with other replicas.
    pub anti_entropy: Arc<AntiEntropy>,
    /// Settles this node.
    pub settling: Arc<Settling>,
}

/// Has every member store a checkpoint and report it to all others.
type Checkpointer = dyn Fn() -> BoxFuture<'static, Result<(), String>> + Sync;

/// Why a round failed.
#[derive(Debug, thiserror::Error)]
enum RoundError {
    #[error("failed to store checkpoints: {0}")]
    Checkpoint(String),
    #[error("{0}: {1}")]
    Compare(NodeId, RepairError),
    #[error("{0} left out some keys of a comparison")]
    LeftOut(NodeId),
    #[error("{0}: {1}")]
    Call(NodeId, CallError),
    #[error("this node {0}")]
    Settle(#[from] Undelivered),
    #[error("{0} {1}")]
    NotSettled(NodeId, NotSettled),
    #[error(transparent)]
    Replica(#[from] ReplicaError),
}

impl Reaper {
    /// Goes through the trees at this interval until `shutdown`. Skips passes while `is_paused`.
    pub(crate) async fn run(
        self,
        checkpoint: &Checkpointer,
        coordinator: Option<&Arc<Coordinator>>,
        is_paused: impl Fn() -> bool,
        every: Duration,
        shutdown: CancellationToken,
    ) {
        let mut tick = interval(every);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let rounds = async {
            loop {
                tick.tick().await;
                if Bug::ReapedOnTimer.is_planted() {
                    self.forget_after(every).await;
                    continue;
                }
                if is_paused() {
                    continue;
                }
                for trees in self.led() {
                    if let Err(error) = self.reap(&trees, checkpoint, coordinator).await {
                        self.postpone(&error);
                    }
                }
            }
        };
        tokio::select! {
            () = shutdown.cancelled() => {}
            () = rounds => {}
        }
    }

    fn postpone(&self, error: &RoundError) {
        Mark::ReapingPostponed.hit();
        self.anti_entropy.stats.reaping_failures.add();
        tracing::debug!("tombstone reaping postponed: {error}");
    }

    /// The trees whose first replica is this node, grouped by keyspace.
    fn led(&self) -> Vec<BTreeSet<TreeId>> {
        let placement = self.anti_entropy.placement.now();
        let mut led = BTreeMap::<_, BTreeSet<TreeId>>::new();
        for (id, tree) in placement.my_trees() {
            if tree.replicas.nodes().first() == Some(placement.me()) {
                led.entry(&tree.keyspace).or_default().insert(id);
            }
        }
        led.into_values().collect()
    }

    /// Runs rounds for trees of one keyspace until its end, or until a round fails.
    async fn reap(
        &self,
        trees: &BTreeSet<TreeId>,
        checkpoint: &Checkpointer,
        coordinator: Option<&Arc<Coordinator>>,
    ) -> Result<(), RoundError> {
        let replica = &self.anti_entropy.replica;
        let mut after = None;
        while replica.has_due_buckets(trees) {
            self.can_succeed()?;
            let now_ms = if replica.expiring() > 0 { self.slowest_clock_ms().await? } else { 0 };
            let found = replica.find_tombstones(trees, after.as_ref(), ROUND_PAGES, now_ms).await?;
            if let Some(coordinator) = coordinator {
                // A read decides them. The next pass reaps the tombstones, or tries again.
                for keys in found.undecided.chunks(CONCURRENT_PROPOSALS) {
                    let reads =
                        join_all(keys.iter().map(|key| coordinator.read(key.clone(), None)));
                    if reads.await.iter().all(Result::is_err) {
                        break;
                    }
                }
            }
            self.round(found.pages, checkpoint).await?;
            after = found.resume_after;
            if after.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Values are reaped by the slowest clock of all members, so that one fast clock destroys nothing.
    async fn slowest_clock_ms(&self) -> Result<u64, RoundError> {
        let mut slowest = self.anti_entropy.replica.now_ms();
        for node in self.anti_entropy.peers.nodes() {
            match self.ask(&node, Ask::Time(())).await? {
                Answer::Time(now_ms) => slowest = slowest.min(now_ms),
                _ => return Err(RoundError::Call(node, CallError::Confused)),
            }
        }
        Ok(slowest)
    }

    /// Implements [`Bug::ReapedOnTimer`]: forgets this node's tombstones after `grace`, without
    /// asking whether all replicas have them.
    async fn forget_after(&self, grace: Duration) {
        let AntiEntropy { placement, replica, stats, .. } = &*self.anti_entropy;
        let mut old = Vec::new();
        for (tree, _) in placement.now().my_trees() {
            let page = replica.list_tombstones(tree, None).await;
            old.push((tree, page.unwrap_or_default().keys));
        }
        tokio::time::sleep(grace).await;
        for (tree, tombstones) in old {
            let forgotten = replica.forget(tree, &tombstones).await;
            stats.tombstones_reaped.add_all(forgotten.unwrap_or_default());
        }
    }

    /// Checks whether a round can succeed at all. Without this check a round that is bound to fail
    /// would read records to find tombstones.
    fn can_succeed(&self) -> Result<(), RoundError> {
        if !Reaping::minds_hints() {
            return Ok(());
        }
        let AntiEntropy { placement, peers, .. } = &*self.anti_entropy;
        let away = peers.nodes().into_iter().find(|node| !peers.is_connected(node));
        if let Some(away) = away {
            return Err(RoundError::Call(away, CallError::NotConnected));
        }
        match self.settling.hints.pending() {
            0 => Ok(()),
            kept => {
                let why = NotSettled::Hints(kept as u64);
                Err(RoundError::NotSettled(placement.me().clone(), why))
            }
        }
    }

    async fn round(
        &self,
        mut pages: Vec<(TreeId, Vec<Listed>)>,
        checkpoint: &Checkpointer,
    ) -> Result<(), RoundError> {
        let AntiEntropy { placement, peers, .. } = &*self.anti_entropy;
        let placement = placement.now();
        if pages.is_empty() || !pages.iter().all(|(tree, _)| placement.has_tree(*tree)) {
            return Ok(());
        }
        let replicas = pages.iter().flat_map(|(tree, _)| placement.tree(*tree).replicas.nodes());
        let fellows = replicas.filter(|node| *node != placement.me()).cloned().collect();
        let members = peers.nodes().into_iter().chain([placement.me().clone()]).collect();
        let mut reaping = Reaping::begin(fellows, members);
        loop {
            match reaping.step() {
                Step::Compare(fellows) => {
                    for fellow in fellows {
                        if let Err(error) = self.compare(&fellow).await {
                            // The round goes on for the trees that need no comparison with it.
                            pages.retain(|(tree, _)| {
                                !placement.tree(*tree).replicas.contains(&fellow)
                            });
                            if pages.is_empty() {
                                return Err(error);
                            }
                            self.postpone(&error);
                        }
                        reaping.compared(&fellow);
                    }
                }
                Step::Settle(members) => {
                    if reaping.needs_checkpoint() {
                        checkpoint().await.map_err(RoundError::Checkpoint)?;
                    }
                    let asked = members.into_iter().map(|member| self.settle(member));
                    let mut asked: FuturesUnordered<_> = asked.collect();
                    while let Some(settled) = asked.next().await {
                        let (member, calm) = settled?;
                        let settled = reaping.settled(&member, calm);
                        settled.map_err(|why| RoundError::NotSettled(member, why))?;
                    }
                }
                Step::Forget => break,
            }
        }
        for pages in pages.chunks(CONCURRENT_PAGES) {
            let results = join_all(pages.iter().map(|(tree, keys)| self.forget(*tree, keys))).await;
            results.into_iter().collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    async fn compare(&self, fellow: &NodeId) -> Result<(), RoundError> {
        let compared = self.anti_entropy.compare(fellow).await;
        let tally = compared.map_err(|error| RoundError::Compare(fellow.clone(), error))?;
        if tally.refused > 0 { Err(RoundError::LeftOut(fellow.clone())) } else { Ok(()) }
    }

    async fn settle(&self, member: NodeId) -> Result<(NodeId, Calm), RoundError> {
        if member == *self.anti_entropy.placement.me() {
            return Ok((member, self.settling.settle().await?));
        }
        match self.ask(&member, Ask::Settle(Settle {})).await? {
            Answer::Calm(calm) => Ok((member, calm)),
            _ => Err(RoundError::Call(member, CallError::Confused)),
        }
    }

    /// The other replicas forget first. If this node stops in between, it still has the tombstones,
    /// and the next round finds them.
    async fn forget(&self, tree: TreeId, tombstones: &[Listed]) -> Result<(), RoundError> {
        let AntiEntropy { placement, replica, .. } = &*self.anti_entropy;
        let placement = placement.now();
        if !placement.has_tree(tree) {
            return Ok(());
        }
        let name = &placement.tree(tree).name;
        let keys = tombstones.iter().cloned().map(|(key, hash)| KeyHash { key, hash });
        let keys: Vec<KeyHash> = keys.collect();
        let replicas = placement.tree(tree).replicas.nodes();
        for fellow in replicas.iter().filter(|node| *node != placement.me()) {
            let ask = Ask::Forget(Forget { tree: name.clone(), keys: keys.clone() });
            self.ask(fellow, ask).await?;
        }
        let forgotten = replica.forget(tree, tombstones).await?;
        self.anti_entropy.stats.tombstones_reaped.add_all(forgotten);
        Mark::TombstoneReaped.hit_if(|| forgotten > 0);
        tracing::debug!(tree = name, forgotten, "reaped tombstones");
        Ok(())
    }

    async fn ask(&self, node: &NodeId, ask: Ask) -> Result<Answer, RoundError> {
        let answer = self.anti_entropy.peers.call(node, ask, Instant::now() + PATIENCE).await;
        answer.map_err(|error| RoundError::Call(node.clone(), error))
    }
}
