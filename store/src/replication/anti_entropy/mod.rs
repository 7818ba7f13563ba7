//! Anti-entropy: replicas compare Merkle trees in the background, and exchange the records that
//! differ.
//!
//! ```text
//! every second, or on KV.REPAIR          AntiEntropy  chooses another replica
//!                                          Session    all trees shared with that node: sends and waits
//!                                            Exchange one tree: decides, as a pure value
//! requests of other nodes                Answers
//! after a start that may lack data       catch_up     exchanges with all members until nothing is missing
//!                                          copying    first fetches the parts that are missing
//! after a change of replicas             relocation   moves misplaced records to their replicas
//!
//! every minute      Reaper               finds tombstones that may be forgotten, tree by tree
//!                     Reaping            decides, as a pure value
//! ```
//!
//! This repairs writes that were neither retried nor kept as hints. Equal trees cost one round
//! trip. Traffic and disk reads are proportional to the difference: the walk down the trees ends at
//! buckets of a few keys, which are adjacent on disk.
//!
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.7.

mod answers;
mod catch_up;
mod chunks;
mod copying;
mod exchange;
mod missing;
mod pages;
mod reaper;
mod reaping;
mod relocation;
mod session;
mod tally;

pub use answers::Answers;
pub use exchange::{Exchange, Found, LOOK, Need};
pub use pages::Nonsense;
pub use reaper::Reaper;
pub use reaping::{NotSettled, Reaping, Step};
pub use session::{Other, Session, SessionError};
pub use tally::Tally;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::sync::CancellationToken;

use crate::background::Background;
use crate::bug::Bug;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::identity::IdentityFile;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::metrics::stats::Stats;
use crate::peer::gossip::View;
use crate::peer::grace::Grace;
use crate::peer::message::{Answer, Ask};
use crate::peer::{CallError, Peers};
use crate::replication::replica::{Replica, ReplicaError};
use crate::storage::lsm::KeyRanges;

/// Pause between rounds.
const TICK: Duration = Duration::from_secs(1);
/// Timeout for one answer: the other node may need hundreds of reads from a slow disk.
const PATIENCE: Duration = Duration::from_secs(5);
/// Timeout for one session. A node that lost its disk may need many sessions; each continues where
/// the last one ended, because equal parts are skipped, and other nodes get their turn in between.
const SESSION: Duration = Duration::from_mins(1);

/// Compares this node's records with those of other replicas.
pub struct AntiEntropy {
    /// Knows which trees are shared with which node.
    pub placement: CurrentPlacement,
    /// The records of this node.
    pub replica: Arc<Replica>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// Which nodes are believed to be up.
    pub view: Arc<View>,
    /// Counts exchanges.
    pub stats: Arc<Stats>,
    /// Tracks exchanges in progress.
    pub grace: Arc<Grace>,
    /// Stores how complete this node's data is.
    pub identity: Arc<IdentityFile>,
    /// Stores records of other replicas, and removes those that moved away.
    pub background: Arc<Background>,
    /// Reads records for other replicas, which must not wait for that.
    pub readers: Arc<Background>,
}

/// Why a repair did not finish; phrased to follow the name of the other node.
#[derive(Debug, thiserror::Error)]
pub enum RepairError {
    /// The session failed.
    #[error(transparent)]
    Session(#[from] SessionError),
    /// The session took too long. Records exchanged before stay.
    #[error("timed out after {} s; the rest is deferred", .0.as_secs())]
    Late(Duration),
}

/// The result of a repair with each other node.
pub type Repair = BTreeMap<NodeId, Result<Tally, RepairError>>;

impl AntiEntropy {
    /// Compares with one random replica after another until `shutdown`.
    pub async fn run(self: Arc<Self>, mut random: ChaCha8Rng, shutdown: CancellationToken) {
        let rounds = async {
            let mut tick = interval(TICK);
            tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                tick.tick().await;
                self.view.advance_tag_clock(self.replica.floor());
                self.round(random.next_u64()).await;
            }
        };
        let rounds = async { tokio::join!(self.catch_up(), self.relocate(), rounds) };
        tokio::select! {
            () = shutdown.cancelled() => {}
            _ = rounds => {}
        }
    }

    /// Compares with all `others`, one after the other, including those believed down.
    pub async fn repair(&self, others: Vec<NodeId>) -> Repair {
        let mut repair = Repair::new();
        for other in others {
            let compared = self.compare(&other).await;
            repair.insert(other, compared);
        }
        repair
    }

    /// The nodes that share keys with this node, in ascending order.
    pub fn replicas(&self) -> Vec<NodeId> {
        self.placement.get().fellows().into_iter().collect()
    }

    /// The handler for requests of other nodes that compare with this one.
    pub fn answers(&self) -> Answers {
        Answers {
            placement: self.placement.clone(),
            replica: self.replica.clone(),
            stats: self.stats.clone(),
            readers: self.readers.clone(),
        }
    }

    /// Compares with a random replica, or with all in this data centre if a distant one waits for that.
    async fn round(&self, random: u64) {
        if Bug::HintsOverflow.is_planted() || self.replica.must_copy() {
            return;
        }
        let mut others = self.replicas();
        others.retain(|node| self.view.is_up(node) && self.peers.is_connected(node));
        if self.replica.intake().must_ask_near() {
            others.retain(|node| self.placement.get().is_near(node));
            for other in &others {
                if self.compare_unless_deferred(other).await {
                    return;
                }
            }
            self.replica.intake().asked_near(self.replica.age());
        } else if let Some(at) = random.checked_rem(others.len() as u64) {
            self.compare_unless_deferred(&others[at as usize]).await;
        }
    }

    /// Runs a periodic exchange. Returns whether it has ended because another source has the turn.
    async fn compare_unless_deferred(&self, other: &NodeId) -> bool {
        let Err(error) = self.exchange(other, true).await else { return false };
        Mark::MerkleInterrupted.hit();
        tracing::debug!("anti-entropy with {other} aborted: {error}");
        let RepairError::Session(SessionError::Call(error)) = error else { return false };
        error == CallError::Refused(answers::DEFERRED.to_owned())
    }

    async fn compare(&self, other: &NodeId) -> Result<Tally, RepairError> {
        self.exchange(other, false).await
    }

    async fn exchange(&self, other: &NodeId, may_defer: bool) -> Result<Tally, RepairError> {
        let remote = Remote { peers: &self.peers, node: other };
        let AntiEntropy { placement: current, replica, stats, .. } = self;
        let placement = current.now();
        let mut session = Session::new(&placement, replica, stats, other, remote);
        session.may_defer = may_defer;
        let _under_way = self.grace.enter();
        let began = replica.age();
        let done = timeout(SESSION, session.run_with_state()).await;
        let (tally, state) = done.map_err(|_| RepairError::Late(SESSION))??;
        self.inherit_losses(other, state.lost.clone()).await?;
        // With other replicas, another set of keys must be exchanged.
        if tally.refused == 0 && Arc::ptr_eq(&placement, &current.now()) {
            replica.has_exchanged(other, began);
            replica.note_source(other, began, &state);
        }
        Ok(tally)
    }

    /// Must precede everything by which this node counts as complete thanks to `source`.
    async fn inherit_losses(&self, source: &NodeId, lost: KeyRanges) -> Result<(), SessionError> {
        if lost.is_empty() || self.replica.is_complete() {
            return Ok(());
        }
        let (replica, identity, source) =
            (self.replica.clone(), self.identity.clone(), source.clone());
        let inherit = move || replica.inherit_losses(identity.engine().tree(), &source, &lost);
        Ok(self.background.run(inherit).await?.map_err(ReplicaError::from)?)
    }
}

/// The other node, reached over its link.
struct Remote<'a> {
    peers: &'a Peers,
    node: &'a NodeId,
}

impl Other for Remote<'_> {
    async fn ask(&self, ask: Ask) -> Result<Answer, CallError> {
        self.peers.call_in_background(self.node, ask, PATIENCE).await
    }
}

#[cfg(test)]
mod scripts;
#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
