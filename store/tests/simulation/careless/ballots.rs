//! Agreement on the next map, by the store's [`Proposal`] and the votes in each directory.
//!
//! A ballot takes no time, and reaches the members that are connected. The news of its result may be
//! lost, so a decided map can be known to its proposer alone.

use store::cluster::agreement::{Progress, Proposal};
use store::cluster::map::ClusterMap;

use super::commands::CommandError;
use crate::cluster::Cluster;
use crate::node::Node;
use crate::world::World;

impl World {
    /// Lets `proposer` have `map` decided.
    pub(crate) fn propose(
        &mut self,
        proposer: usize,
        map: &ClusterMap,
        accepts_loss: bool,
    ) -> Result<(), CommandError> {
        let decided = self.run_ballot(proposer, map).ok_or(CommandError::Undecided)?;
        self.note(|| format!("n{} has decided {decided:?}", proposer + 1));
        let (before, after) = (self.nodes[proposer].cluster.clone(), self.cluster.with(decided));
        let epoch = after.map.epoch;
        let connected = self.connected(proposer);
        if epoch >= self.cluster.map.epoch {
            self.cluster = after.clone();
        }
        match self.careless.decided.insert(epoch, after.map.clone()) {
            None => self.follow_decision(&before, &after, accepts_loss),
            Some(earlier) if earlier == after.map => {}
            Some(_) => self.witness.violations.push(format!("epoch {epoch} has two maps")),
        }
        for node in connected {
            let is_behind = self.nodes[node].is_up && self.nodes[node].cluster.map.epoch < epoch;
            if is_behind && (node == proposer || self.nemesis.lot(3) > 0) {
                self.adopt(node, &after);
            }
        }
        if after.map == *map { Ok(()) } else { Err(CommandError::Overtaken) }
    }

    /// Stops the members that were declared dead, and starts those that were admitted.
    fn follow_decision(&mut self, before: &Cluster, after: &Cluster, accepts_loss: bool) {
        for dead in after.map.dead.difference(&before.map.dead) {
            self.record_removal(Node::place(dead), accepts_loss);
        }
        for &node in after.members.iter().filter(|node| !before.members.contains(node)) {
            self.careless.backups.remove(&node);
            self.nodes[node].file = after.keyspaces.clone();
            self.provide_machine(node);
        }
        let change = after.map.change.as_ref();
        let events = [
            ("accepted loss", accepts_loss),
            ("pending replacement", !after.map.pending.is_empty()),
            ("cancellation", change.is_some_and(|it| it.cancelled)),
            ("altered keyspace", change.is_some_and(|it| it.keyspaces.is_some())),
        ];
        self.careless.seen.extend(events.iter().filter(|it| it.1).map(|it| it.0));
    }

    /// The members that `node` reaches, including itself.
    pub(super) fn connected(&self, node: usize) -> Vec<usize> {
        let members = self.nodes[node].cluster.members.iter().copied();
        members.filter(|other| *other == node || self.reach(node, *other)).collect()
    }

    fn run_ballot(&mut self, proposer: usize, map: &ClusterMap) -> Option<ClusterMap> {
        let current = self.nodes[proposer].cluster.clone();
        let mut voters = self.connected(proposer);
        voters.retain(|voter| {
            let node = &self.nodes[*voter];
            let is_asked =
                node.cluster.map == current.map && current.map.voters().any(|it| it == node.id);
            *voter == proposer || (is_asked && !node.identity().abstains)
        });
        voters.sort_by_key(|voter| *voter != proposer);
        let mut proposal =
            Proposal::new(Node::name(proposer), self.number(), map.clone(), current.map.voters());
        loop {
            let (ballot, question) = (proposal.ballot().clone(), proposal.question().clone());
            let mut answers = voters.iter().filter_map(|voter| {
                let identity = self.nodes[*voter].identity_mut();
                let vote = identity.votes.answer(&ballot, &question);
                (!identity.abstains).then(|| proposal.hear(&identity.node, vote))
            });
            match answers.find(|progress| *progress != Progress::Pending)? {
                Progress::Ask => {}
                Progress::Decided(map) => return Some(map),
                Progress::Pending | Progress::Overtaken(_) => return None,
            }
        }
    }
}
