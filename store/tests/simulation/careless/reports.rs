//! What members tell each other when they connect and while they run: checkpoints, starts, votes and
//! maps. A report takes no time.

use store::cluster::identity::Identity;

use crate::cluster::NODES;
use crate::flaw::Flaw;
use crate::world::World;

impl World {
    /// Whether the handshake of two running nodes fails.
    pub(crate) fn is_handshake_refused(&self, one: usize, other: usize) -> bool {
        let [ours, theirs] = [one, other].map(|node| &self.nodes[node].cluster);
        let differs = ours.map.epoch == theirs.map.epoch && ours.digest != theirs.digest;
        (differs && !self.has(Flaw::FileOverridesCluster))
            || self.is_old_copy(one, other)
            || self.is_old_copy(other, one)
    }

    /// Whether `member` remembers a later checkpoint of the directory of `node`.
    pub(super) fn is_old_copy(&self, node: usize, member: usize) -> bool {
        let checkpoint = self.nodes[node].identity.as_ref().and_then(|it| it.checkpoint);
        let history = self.nodes[member].identity().roster.members.get(&self.nodes[node].id);
        checkpoint.zip(history).is_some_and(|(it, history)| it.is_behind(&history.checkpoints))
            && !self.has(Flaw::OldCopyAdmitted)
    }

    /// The running nodes that list `node` as a member, and have a route to it and back.
    pub(super) fn diallers(&self, node: usize) -> Vec<usize> {
        let dials = |other: &usize| {
            let has_route = self.network.passes(node, *other) && self.network.passes(*other, node);
            let it = &self.nodes[*other];
            *other != node && it.is_up && has_route && it.cluster.members.contains(&node)
        };
        (0..NODES).filter(dials).collect()
    }

    /// Reports to all members, and acts on their answers.
    pub(crate) fn exchange_reports(&mut self, me: usize) {
        for other in self.diallers(me) {
            if self.is_old_copy(me, other) {
                return self.refuse_directory(me);
            }
            let [ours, theirs] = [me, other].map(|node| self.nodes[node].cluster.clone());
            if ours.members.contains(&other) {
                self.report(me, other);
            } else if theirs.map.epoch > ours.map.epoch {
                self.adopt(me, &theirs);
            }
        }
        self.recover_votes(me);
    }

    fn report(&mut self, me: usize, to: usize) {
        let Identity { boot, checkpoint, .. } = *self.nodes[me].identity();
        let (id, forgotten) = (self.nodes[me].id.clone(), self.nodes[me].last_boot + 1..boot);
        let history = self.nodes[to].identity_mut().roster.members.entry(id).or_default();
        history.record(boot, checkpoint.expect("each start stores a checkpoint"));
        if history.boots.iter().any(|boot| forgotten.contains(boot)) {
            self.note(|| format!("n{} has run with another directory", me + 1));
            self.nodes[me].last_boot = boot;
            self.nodes[me].identity_mut().distrust();
            self.restart_catch_up(me);
        }
        if let Some(backup) = self.careless.backups.get_mut(&me) {
            backup.known_outdated_by.iter_mut().for_each(|members| members[to] = true);
        }
    }

    /// Ends an abstention once all members have reported their votes.
    fn recover_votes(&mut self, me: usize) {
        if !self.nodes[me].identity().abstains {
            return;
        }
        let (cluster, connected) = (self.nodes[me].cluster.clone(), self.survey(me));
        if connected != cluster.members || self.nodes[me].cluster.map != cluster.map {
            return;
        }
        for other in connected {
            if self.nodes[other].cluster.map.epoch == cluster.map.epoch {
                let votes = self.nodes[other].identity().votes.clone();
                self.nodes[me].identity_mut().votes.merge(votes);
            }
        }
        self.nodes[me].identity_mut().abstains = false;
    }

    /// Lets `me` adopt the latest map of the members that it reaches. *Returns* these, and `me`.
    pub(super) fn survey(&mut self, me: usize) -> Vec<usize> {
        loop {
            let (connected, epoch) = (self.connected(me), self.nodes[me].cluster.map.epoch);
            let mut clusters = connected.iter().map(|node| &self.nodes[*node].cluster);
            match clusters.find(|it| it.map.epoch > epoch).cloned() {
                Some(later) => self.adopt(me, &later),
                None => return connected,
            }
        }
    }

    /// Advances the checkpoint of a node that reaches all members, and tells them.
    pub(crate) fn announce_checkpoint(&mut self, me: usize) {
        self.advance_checkpoint(me);
        for other in self.connected(me).into_iter().filter(|other| *other != me) {
            self.report(me, other);
        }
    }

    /// Advances the checkpoint of a node that has reaped or handed over a record.
    pub(crate) fn advance_checkpoint(&mut self, node: usize) {
        self.nodes[node].identity_mut().checkpoint.get_or_insert_default().removals += 1;
        if let Some(backup) = self.careless.backups.get_mut(&node) {
            backup.known_outdated_by.get_or_insert_default();
        }
    }
}
