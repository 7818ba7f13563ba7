//! Stops the whole cluster and starts it with other settings: another `n`, `r` or `w`, other
//! members or weights.
//!
//! The store decides whether a change is allowed
//! ([`Identity::enter`](store::cluster::identity::Identity::enter)). If one node refuses, all continue with
//! their old settings. The simulated operator follows the rules that the store cannot check:
//!
//! - after a disk was lost, no member is removed before every node has caught up;
//! - settings are not changed again before every member has started with them once;
//! - a removed member returns with an empty directory.

use std::sync::Arc;

use store::cluster::identity::{Identity, State};
use store::cluster::roster::Checkpoint;

use crate::agenda::{Event, MS};
use crate::cluster::Cluster;
use crate::flaw::Flaw;
use crate::letter::Key;
use crate::plan::KEYS;
use crate::world::World;

/// How often the settings were changed, and how often the store refused.
#[derive(Clone, Debug, Default)]
pub(crate) struct Changes {
    pub(crate) made: u64,
    pub(crate) refused: u64,
    /// Changes while the cluster worked.
    pub(crate) begun: u64,
    pub(crate) cancelled: u64,
    /// The digest of the topology of each epoch.
    pub(crate) topologies: Vec<u64>,
}

impl World {
    /// Stops all nodes, and starts them with the next settings of the plan.
    pub(crate) fn restart_all(&mut self) {
        if self.agenda.now() >= self.plan.until {
            return;
        }
        let has_entered = |node: &usize| self.nodes[*node].has_entered(&self.cluster.topology);
        if !self.cluster.members.iter().all(has_entered) {
            return self.agenda.enter(100 * MS, Event::Restart);
        }
        let Some(settings) = self.plan.changes.pop_front() else { return };
        let is_orderly = self.nemesis.lot(2) == 0;
        for node in self.cluster.members.clone() {
            self.stop(node, is_orderly);
        }
        let next = Cluster::of(&settings);
        self.note(|| format!("all nodes are stopped, to be started with {settings:?}"));
        let is_gone = |node: &usize| !next.members.contains(node);
        if self.nemesis.has_lost_disk && self.cluster.members.iter().any(is_gone) {
            self.note(|| "the operator thinks better of it".to_owned());
        } else if self.may_enter(&next) {
            self.take_over(next);
        } else {
            self.changes.refused += 1;
            self.note(|| "that is refused".to_owned());
        }
        for node in self.cluster.members.clone() {
            let later = self.nemesis.ms(20, 600);
            self.agenda.enter(later, Event::Start(node));
        }
        let later = self.nemesis.ms(200, 3_000);
        self.agenda.enter(later, Event::Restart);
    }

    fn may_enter(&self, next: &Cluster) -> bool {
        next.members.iter().all(|node| {
            let identity = self.nodes[*node].identity.clone();
            let is_used = |keyspace: &str| self.keeps_any(*node, keyspace);
            identity.is_none_or(|mut it| it.enter(next.topology.clone(), 1, is_used).is_ok())
        })
    }

    /// Whether `node` has a record of `keyspace`.
    pub(crate) fn keeps_any(&self, node: usize, keyspace: &str) -> bool {
        let is_of = |key: &Key| KEYS[*key].name == keyspace;
        self.nodes[node].disk.copies.keys().any(is_of)
    }

    fn take_over(&mut self, next: Arc<Cluster>) {
        self.changes.made += 1;
        let is_gone = |node: &usize| !next.members.contains(node);
        // The data of a removed member is as lost as if its disk were.
        self.nemesis.is_short |= self.cluster.members.iter().any(is_gone);
        self.rounds.clear();
        let is_new = |node: &&usize| !self.cluster.members.contains(node);
        for node in next.members.iter().filter(is_new) {
            self.nodes[*node].wipe();
        }
        for node in &mut self.nodes {
            node.cluster = next.clone();
        }
        self.cluster = next;
    }

    /// The identity of a member's directory when it starts.
    pub(crate) fn enter(&mut self, node: usize) -> Identity {
        let cluster = self.nodes[node].cluster.clone();
        let found = self.nodes[node].identity.take();
        if !self.plan.flaw.is_some_and(Flaw::keeps_actor) {
            self.nodes[node].become_another_actor();
        }
        let mut identity = found.unwrap_or_else(|| cluster.identity(node, State::New));
        let boot = self.nodes[node].life + 1;
        self.nodes[node].last_boot =
            if identity.state == State::New { boot } else { identity.boot };
        let entered = identity.enter(cluster.topology.clone(), boot, |it| self.keeps_any(node, it));
        entered.expect("all members were asked before the change");
        identity.checkpoint.get_or_insert(Checkpoint::new(boot));
        self.nodes[node].identity = Some(identity.clone());
        identity
    }
}
