//! Executes admin commands as a node does: by its own map, which may be outdated, and by what it can
//! learn from the members that it reaches.

use store::cluster::identity::State;
use store::cluster::keyspaces::Keyspaces;
use store::cluster::map::{ClusterMap, KeyspaceChange, Refusal, Wish};
use store::cluster::topology::DEFAULT_KEYSPACE;

use crate::cluster::is_valid;
use crate::flaw::Flaw;
use crate::node::Node;
use crate::world::World;

/// An admin command, or the request of a node to join.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a run has only a few")]
pub(crate) enum Command {
    Change { wish: Wish, accepts_loss: bool },
    Alter(Keyspaces),
    Cancel,
}

/// Why a command had no effect.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CommandError {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("the node is running")]
    Alive,
    #[error("a member is unreachable, or has not settled")]
    Unsettled,
    #[error("acknowledged writes may be lost")]
    Loss,
    #[error("the settings are in use already, or need more members")]
    Invalid,
    #[error("too few members can vote")]
    NoMajority,
    #[error("no majority has voted")]
    Undecided,
    #[error("another map was decided")]
    Overtaken,
}

impl World {
    /// Executes `command` on the node `via`.
    pub(super) fn execute(&mut self, via: usize, command: &Command) -> Result<(), CommandError> {
        let result = self.require_majority(via).and_then(|()| match command {
            Command::Change { wish, accepts_loss } => self.change(via, wish, *accepts_loss),
            Command::Alter(keyspaces) => self.alter(via, keyspaces),
            Command::Cancel => self.cancel(via),
        });
        self.note(|| format!("n{} replies {result:?} to {command:?}", via + 1));
        result
    }

    fn require_majority(&mut self, via: usize) -> Result<(), CommandError> {
        let connected = self.survey(via);
        let cluster = &self.nodes[via].cluster;
        let voters: Vec<usize> = cluster.map.voters().map(|it| Node::place(&it)).collect();
        let can_vote =
            |it: &&usize| connected.contains(it) && !self.nodes[**it].identity().abstains;
        let has_majority = voters.iter().filter(can_vote).count() * 2 > voters.len();
        (has_majority || connected == cluster.members).then_some(()).ok_or(CommandError::NoMajority)
    }

    fn change(
        &mut self,
        via: usize,
        wish: &Wish,
        mut accepts_loss: bool,
    ) -> Result<(), CommandError> {
        let cluster = self.nodes[via].cluster.clone();
        let (map, topology) = (&cluster.map, &cluster.topology);
        let mut next = map.begin(wish.clone(), topology)?;
        let is_settled = self.nodes[via].state() == State::Settled;
        match (wish.clone(), &map.change) {
            (Wish::Remove(_), _) => {}
            (Wish::Replace(..), Some(change)) if self.has(Flaw::NoReplacementDuringChange) => {
                return Err(Refusal::UnderWay(change.phase).into());
            }
            (Wish::Replace(dead, member), _) => {
                accepts_loss &= !self.has(Flaw::ReplacementCannotAcceptLoss);
                if !is_settled {
                    next = map.replace_later(dead, member, topology)?;
                }
            }
            _ if is_settled && self.connected(via) == cluster.members => {}
            _ => return Err(CommandError::Unsettled),
        }
        self.guard_and_propose(via, &next, accepts_loss)
    }

    fn alter(&mut self, via: usize, to: &Keyspaces) -> Result<(), CommandError> {
        let cluster = &self.nodes[via].cluster;
        let from = cluster.keyspaces.clone();
        if from == *to || !is_valid(&cluster.map.members, to) {
            return Err(CommandError::Invalid);
        }
        self.careless.settings.extend([from.clone(), to.clone()]);
        self.change(via, &Wish::Keyspaces(KeyspaceChange::new(from, to.clone())), false)
    }

    fn cancel(&mut self, via: usize) -> Result<(), CommandError> {
        let (cluster, connected) = (self.nodes[via].cluster.clone(), self.connected(via));
        let mut map = cluster.map.clone();
        let change = map.change.as_mut().ok_or(Refusal::Nothing)?;
        change.cancelled &= !self.has(Flaw::CancelUndoesCancel);
        let absent = cluster.members.iter().filter(|node| !connected.contains(node));
        let dead = absent.map(|node| Node::name(*node)).filter(|node| change.adds(node)).collect();
        self.guard_and_propose(via, &map.cancel(dead, &cluster.topology)?, false)
    }

    /// Proposes `next`, unless it declares a running member dead or loses data without consent.
    fn guard_and_propose(
        &mut self,
        via: usize,
        next: &ClusterMap,
        accepts_loss: bool,
    ) -> Result<(), CommandError> {
        let cluster = &self.nodes[via].cluster;
        let connected: Vec<&Node> = self.connected(via).iter().map(|it| &self.nodes[*it]).collect();
        if connected.iter().any(|node| next.dead.contains(&node.id)) {
            return Err(CommandError::Alive);
        }
        let lost =
            connected.iter().filter(|it| it.state() == State::New && !it.catch_up.is_complete());
        let lost = lost.map(|node| node.id.clone()).collect();
        let is_used = |keyspace: &str| {
            let is_known = !self.has(Flaw::GuardAsksOneNode) || self.keeps_any(via, keyspace);
            is_known && keyspace != DEFAULT_KEYSPACE
        };
        let is_lossy = cluster.map.loss(next, &cluster.topology, &lost, is_used).is_some();
        if is_lossy && !accepts_loss {
            return Err(CommandError::Loss);
        }
        self.propose(via, next, is_lossy)
    }

    /// Starts `node` soon, on a new machine with an empty directory.
    pub(super) fn provide_machine(&mut self, node: usize) {
        self.restart(node);
        self.nodes[node].wipe();
        self.careless.destroyed.remove(&node);
    }
}
