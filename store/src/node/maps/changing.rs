//! Begins changes of members and weights, or says why they are impossible now.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tokio::time::sleep;

use super::ballots::DECISION;
use super::{Maps, PATIENCE, TICK};
use crate::client::command::ChangeOfMembers;
use crate::cluster::identity::State;
use crate::cluster::map::{ClusterMap, Refusal, Wish};
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::config::Member;
use crate::node::check::WEIGHT_MAX;
use crate::node::directory;
use crate::peer::CallError;
use crate::peer::message::{Ask, TOO_OLD, TellMap};

/// How long a change waits for the end of the last one. Shorter than a handshake.
const SETTLING: Duration = Duration::from_millis(1200);

/// Why a change of members or weights did not begin.
#[derive(Debug, thiserror::Error)]
pub(in crate::node) enum ChangeError {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("the last change has not settled yet: wait until INFO says `catching_up:0`")]
    Unsettled,
    #[error(
        "`{0}` cannot be reached: every member takes part in a change, unless it is declared dead"
    )]
    Away(NodeId),
    #[error("`{0}` works: let it leave instead of declaring it dead")]
    Alive(NodeId),
    #[error("`{0}` runs a release that cannot change its members while it works: upgrade it first")]
    TooOld(NodeId),
    #[error(
        "members would be taken out that may hold the only copies of acknowledged writes in keyspace \
         `{0}`; add ACCEPT-LOSS if they are lost"
    )]
    Loss(String),
    #[error("another change was decided at the same time")]
    Overtaken,
    #[error(
        "{} within {} s: more than half of the members must agree",
        ChangeOfMembers::UNDECIDED,
        DECISION.as_secs()
    )]
    Undecided,
}

impl ChangeError {
    /// Whether the same change may be possible later.
    pub(in crate::node) fn may_pass(&self) -> bool {
        match self {
            ChangeError::Refused(why) => matches!(why, Refusal::UnderWay(_)),
            ChangeError::Unsettled
            | ChangeError::Away(_)
            | ChangeError::Alive(_)
            | ChangeError::Overtaken
            | ChangeError::Undecided => true,
            ChangeError::TooOld(_) | ChangeError::Loss(_) => false,
        }
    }
}

impl Maps {
    /// Begins a change of members or weights. Returns when its first step is decided.
    pub(in crate::node) async fn change(
        &self,
        wish: Wish,
        accepts_loss: bool,
    ) -> Result<ClusterMap, ChangeError> {
        let current = self.current();
        if let Wish::Join(member) | Wish::Replace(_, member) = &wish
            && current
                .members
                .iter()
                .any(|known| known.node == member.node && is_same(known, member))
            && !current.dead.iter().any(|dead| dead.as_str() == member.node)
        {
            // The answer to an earlier request was lost, or the member has lost its disk since.
            return Ok(current);
        }
        let keyspaces = Topology::of(&self.config);
        current.begin(wish.clone(), &keyspaces)?;
        let dead = match &wish {
            Wish::Remove(node) | Wish::Replace(node, _) => Some(node),
            _ => None,
        };
        if let Some(dead) = dead {
            if self.coordinator.view.is_up(dead) {
                return Err(ChangeError::Alive(dead.clone()));
            }
            self.check_copies(&current, dead, accepts_loss)?;
        }
        // With a dead member, the others could wait forever for the end of the last change. And of two
        // dead members, one must be removed first.
        let is_removal = matches!(wish, Wish::Remove(_));
        match self.check_members(dead).await {
            Err(ChangeError::Away(_)) if is_removal => {}
            checked => checked?,
        }
        if !is_removal && current.change.is_none() {
            self.wait_until_settled().await?;
        }
        self.propose(self.current().begin(wish, &keyspaces)?).await
    }

    /// Waits for a short time until all members have settled in the current map.
    async fn wait_until_settled(&self) -> Result<(), ChangeError> {
        let begun = Instant::now();
        while self.identity.state() != State::Settled {
            if begun.elapsed() > SETTLING {
                return Err(ChangeError::Unsettled);
            }
            sleep(TICK).await;
        }
        Ok(())
    }

    /// Executes the command `KV.CHANGE`.
    pub(in crate::node) async fn carry_out(
        &self,
        change: ChangeOfMembers,
    ) -> Result<ClusterMap, String> {
        let name = |node: &str| NodeId::new(node).map_err(|error| error.to_string());
        let (wish, accepts_loss) = match &change {
            ChangeOfMembers::Leave(node) => (Wish::Leave(name(node)?), false),
            ChangeOfMembers::Remove { node, accepts_loss } => {
                (Wish::Remove(name(node)?), *accepts_loss)
            }
            ChangeOfMembers::Weight(node, weight) => {
                if *weight > WEIGHT_MAX {
                    return Err(format!("a weight is at most {WEIGHT_MAX}"));
                }
                (Wish::Reweigh(name(node)?, *weight), false)
            }
            ChangeOfMembers::Cancel => {
                return self.cancel().await.map_err(|error| error.to_string());
            }
        };
        self.change(wish, accepts_loss).await.map_err(|error| error.to_string())
    }

    /// Undoes the change that is under way. Members that are down are declared dead.
    pub(in crate::node) async fn cancel(&self) -> Result<ClusterMap, ChangeError> {
        let current = self.current();
        let joins = current.change.iter().flat_map(|change| {
            change.to.keys().filter(|node| !change.from.contains_key(*node)).cloned()
        });
        let dead = joins.filter(|node| !self.coordinator.view.is_up(node)).collect();
        self.propose(current.cancel(dead, &Topology::of(&self.config))?).await
    }

    /// Refuses to take a member out that may hold the only copies of acknowledged writes.
    fn check_copies(
        &self,
        current: &ClusterMap,
        dead: &NodeId,
        accepts_loss: bool,
    ) -> Result<(), ChangeError> {
        let before = current.topology(&Topology::of(&self.config));
        let mut after = before.clone();
        after.members.retain(|node, _| node != dead && !current.dead.contains(node));
        let is_used = |keyspace: &str| directory::holds_any(&*self.engine, keyspace);
        match before.irreplaceable(&after, is_used).filter(|_| !accepts_loss) {
            Some(loss) => Err(ChangeError::Loss(loss.keyspace)),
            None => Ok(()),
        }
    }

    /// Checks that all members can take part in a change.
    async fn check_members(&self, dead: Option<&NodeId>) -> Result<(), ChangeError> {
        let epoch = self.current().epoch;
        let others = self.coordinator.peers.nodes();
        let asked = others.into_iter().filter(|node| Some(node) != dead).map(async |node| {
            let ask = Ask::Map(TellMap { epoch, map: None });
            match self.coordinator.peers.call(&node, ask, Instant::now() + PATIENCE).await {
                Err(CallError::Refused(why)) if why == TOO_OLD => Err(ChangeError::TooOld(node)),
                Err(_) => Err(ChangeError::Away(node)),
                Ok(_) => Ok(()),
            }
        });
        join_all(asked).await.into_iter().collect()
    }
}

fn is_same(one: &Member, other: &Member) -> bool {
    (one.client, one.peer) == (other.client, other.peer)
}
