//! What a node knows of the members: for `KV.MEMBERS` and `INFO`.

use std::collections::BTreeMap;

use super::Maps;
use crate::cluster::membership::{Health, Suspicion};
use crate::cluster::ring::NodeId;
use crate::config::Member;

/// What a node knows of a member.
pub(in crate::node) struct KnownMember {
    pub(in crate::node) member: Member,
    /// The part of all keys of which it is the first replica.
    pub(in crate::node) share: f64,
    pub(in crate::node) health: &'static str,
    pub(in crate::node) suspicions: Vec<Suspicion>,
    /// Why the cluster waits for it before the next step or change; empty if it does not.
    pub(in crate::node) awaited: String,
}

impl Maps {
    /// All members, and what this node knows of them.
    pub(in crate::node) fn members(&self) -> Vec<KnownMember> {
        let (view, placement) = (&self.coordinator.view, self.coordinator.placement.now());
        let shares = placement.shares();
        let map = self.current();
        let is_waiting = !map.is_complete() || !self.is_settled_in(&map);
        let dead = map.dead;
        let health: BTreeMap<NodeId, Health> = view.members().into_iter().collect();
        let known = |member: Member| {
            let node = NodeId::new(&member.node).expect("the names were validated");
            let health = match health.get(&node) {
                _ if dead.contains(&node) => "dead",
                Some(Health::Up) => "up",
                Some(Health::Suspected) => "suspected",
                Some(Health::Down) | None => "down",
            };
            let share = shares.get(&node).copied().unwrap_or(0.0);
            let is_awaited = (is_waiting || self.gate.is_foreign(&node)) && !dead.contains(&node);
            let awaited = if is_awaited { self.obstacle(&node, map.epoch) } else { String::new() };
            KnownMember { suspicions: view.suspicions(&node), member, share, health, awaited }
        };
        map.members.into_iter().map(known).collect()
    }

    /// What keeps a live member from settling in the map of `epoch`, as far as it has reported.
    fn obstacle(&self, node: &NodeId, epoch: u64) -> String {
        if node == self.me() {
            return self.backlog();
        }
        if self.volatile().opinions.get(node).is_some_and(|it| it.other_keyspaces.is_some()) {
            return "runs with other keyspaces: compare `schism store keyspace list` of both nodes, and restart \
                    the wrong one with a corrected file".to_owned();
        }
        if self.gate.is_foreign(node) {
            return "has the data directory of another cluster: start it with its own or an empty one".to_owned();
        }
        if !self.coordinator.peers.is_connected(node) {
            return format!(
                "cannot be reached: start it, remove it with `schism store remove`, or start \
                 another node with `replaces: {node}`"
            );
        }
        match self.volatile().reports.get(node) {
            Some(report) if report.epoch < epoch => format!("has not confirmed epoch {epoch}"),
            report => {
                report.and_then(|it| Some(it.status.as_ref()?.backlog.clone())).unwrap_or_default()
            }
        }
    }
}
