//! Repairs the cluster after the last mistake, by the commands of `docs/store/membership.md`.
//!
//! The operator knows which machines are gone, and otherwise acts on the members that the nodes list
//! and on the errors that they return.

use store::cluster::identity::State;
use store::cluster::map::{ClusterMap, Refusal, Wish};

use super::commands::{Command, CommandError};
use crate::agenda::{MS, Micros};
use crate::cluster::{Cluster, NODES, is_valid, keyspaces, member};
use crate::flaw::Flaw;
use crate::node::Node;
use crate::operator::counts;
use crate::plan::KEYSPACES;
use crate::world::World;

/// The pause between two attempts of the operator.
const PAUSE: Micros = 500 * MS;
/// The number of attempts after which the cluster counts as stuck.
const ATTEMPTS: u32 = 80;

impl World {
    /// Follows the runbook until the cluster is healthy.
    pub(crate) fn repair(&mut self) -> Result<(), String> {
        let mut attempts = 0;
        while let Some(illness) = self.illness() {
            if attempts == ATTEMPTS {
                let reply = &self.careless.last_reply;
                return Err(format!("no command leads on: {reply}; {illness}"));
            }
            attempts += 1;
            let until = self.agenda.now() + PAUSE;
            while self.agenda.now() < until {
                self.step();
            }
            self.attempt_repair();
        }
        Ok(())
    }

    /// Why the cluster is not healthy, if it is not.
    pub(super) fn illness(&self) -> Option<String> {
        let map = &self.cluster.map;
        let mut members = self.cluster.members.iter().map(|node| &self.nodes[*node]);
        let of_member = members.find_map(|node| match node.state() {
            _ if !node.is_up => Some(format!("{} is down", node.id)),
            _ if node.cluster.map != *map => Some(format!("{} uses another map", node.id)),
            State::Settled => None,
            state => Some(format!("{} is {state:?}", node.id)),
        });
        of_member.or_else(|| (!map.is_complete()).then(|| "a change is under way".to_owned()))
    }

    fn attempt_repair(&mut self) {
        let mut running = self.cluster.members.clone();
        running.retain(|node| self.nodes[*node].is_up);
        let maps = running.iter().map(|node| &self.nodes[*node].cluster);
        let Some(latest) = maps.max_by_key(|cluster| cluster.map.epoch).cloned() else { return };
        if latest.map.epoch != self.cluster.map.epoch {
            // The last decision is known to no running node.
            self.cluster = latest.clone();
        }
        let via = running[self.nemesis.lot(running.len())];
        let mut has_no_majority = false;
        for node in 0..NODES {
            if !latest.members.contains(&node) {
                self.stop(node, false);
            } else if !self.careless.destroyed.contains(&node) {
                self.correct_file(node);
                self.start(node);
            } else if self.nodes[via].is_up
                && let Err(error) = self.retire(via, node)
            {
                self.careless.last_reply = error.to_string();
                has_no_majority = matches!(error, CommandError::NoMajority);
            }
        }
        if has_no_majority && !self.has(Flaw::NoOfflineRecovery) {
            self.recover();
        }
    }

    /// Restarts a node that runs with other keyspaces than the cluster, with a corrected file.
    fn correct_file(&mut self, node: usize) {
        let own = &self.nodes[node].cluster;
        if own.map.epoch == self.cluster.map.epoch && own.keyspaces != self.cluster.keyspaces {
            self.nodes[node].file = self.cluster.keyspaces.clone();
            self.stop(node, true);
        }
    }

    /// Once all survivors run and still have no majority: stops them, lists only them in their files,
    /// and runs `schism store recover` on each.
    fn recover(&mut self) {
        let mut survivors = self.cluster.members.clone();
        survivors.retain(|node| !self.careless.destroyed.contains(node));
        let mut nodes = survivors.iter().map(|node| &self.nodes[*node]);
        if !nodes.all(|node| node.is_up && node.cluster.map == self.cluster.map) {
            return;
        }
        self.note(|| "the operator recovers the cluster offline".to_owned());
        self.careless.seen.insert("offline recovery");
        let members: Vec<_> = survivors.iter().map(|node| member(*node, 1, 1)).collect();
        let mut file = self.cluster.keyspaces.clone();
        if !is_valid(&members, &file) {
            file = keyspaces(&[counts(members.len(), 1, members.len()); KEYSPACES.len()]);
        }
        let map = match &self.cluster.map {
            ClusterMap { epoch: 0, .. } => ClusterMap::first(members),
            map => map.recovered(members, file.clone()),
        };
        self.cluster = Cluster::new(map, file.clone(), 1);
        self.careless.decided.clear();
        self.rounds.clear();
        for node in 0..NODES {
            self.restart(node);
        }
        for node in survivors {
            let node = &mut self.nodes[node];
            (node.cluster, node.file) = (self.cluster.clone(), file.clone());
            let identity = node.identity_mut();
            (identity.accept_loss, identity.keyspaces) = (true, None);
            if self.cluster.map.epoch > 0 {
                identity.use_map(self.cluster.map.clone());
            }
        }
    }

    /// Removes a dead member, or replaces it if too few would be left.
    fn retire(&mut self, via: usize, dead: usize) -> Result<(), CommandError> {
        match self.insist(via, Wish::Remove(Node::name(dead))) {
            Err(CommandError::Refused(Refusal::TooFew { .. })) => {}
            result => return result,
        }
        let is_free = |node: &usize| !self.cluster.map.has_member(Node::name(*node).as_str());
        let Some(name) = (0..NODES).find(is_free) else {
            self.provide_machine(dead);
            return Ok(());
        };
        self.insist(via, Wish::Replace(Node::name(dead), member(name, 1, 1)))
    }

    /// Sends a command, and accepts the loss if the store demands it.
    fn insist(&mut self, via: usize, wish: Wish) -> Result<(), CommandError> {
        match self.execute(via, &Command::Change { wish: wish.clone(), accepts_loss: false }) {
            Err(CommandError::Loss) => {
                self.execute(via, &Command::Change { wish, accepts_loss: true })
            }
            result => result,
        }
    }
}
