//! Simulated relocation: after a change of settings, records that are misplaced on a node are sent
//! to all their current replicas, and only then removed.
//!
//! Each key has its own tree here.

use store::peer::CallError;
use store::replication::request::{Call, Reply};
use store::replication::version::Encoded;

use crate::disk::{Change, Then};
use crate::flaw::Flaw;
use crate::letter::{Ask, Key};
use crate::node::{Errand, Node};
use crate::plan::DEADLINE;
use crate::world::World;

impl World {
    /// The keys of which `me` has a record without being a replica.
    pub(crate) fn misplaced(&self, me: usize) -> Vec<Key> {
        if self.has(Flaw::MisplacedForgotten) {
            return Vec::new();
        }
        let held = self.nodes[me].disk.copies.keys();
        let cluster = &self.nodes[me].cluster;
        held.filter(|key| !cluster.is_owner(me, **key)).copied().collect()
    }

    /// The misplaced keys that have a live replica. The others stay until they get one.
    pub(crate) fn to_hand_over(&self, me: usize) -> Vec<Key> {
        let mut keys = self.misplaced(me);
        if !self.has(Flaw::StrandedRecordsDeleted) {
            keys.retain(|key| !self.live_replicas(me, *key).is_empty());
        }
        keys
    }

    fn live_replicas(&self, me: usize, key: Key) -> Vec<usize> {
        let cluster = &self.nodes[me].cluster;
        cluster
            .placement(me)
            .live_replicas(cluster.home(key).tree)
            .iter()
            .map(Node::place)
            .collect()
    }

    /// Sends each misplaced record to the next replica that lacks it.
    pub(crate) fn relocate(&mut self, me: usize) {
        for key in self.to_hand_over(me) {
            let node = &self.nodes[me];
            let given = node.given.get(&key);
            let is_lacking = |node: &usize| given.is_none_or(|given| !given.contains(node));
            let Some(to) = self.live_replicas(me, key).into_iter().find(is_lacking) else {
                if !node.disk.is_flying(key) {
                    self.remove(me, key);
                }
                continue;
            };
            let mut under_way = node.waiting.values().map(|call| &call.errand);
            if node.links[to].is_some() && !under_way.any(|it| *it == Errand::Give(key)) {
                let record = node.disk.copies[&key].clone();
                let ask = Ask::Call(Call::Store(Encoded::of(record)));
                let deadline = self.agenda.now() + DEADLINE;
                self.call((me, Errand::Give(key)), to, (key, ask), deadline);
            }
        }
    }

    /// Removes a record that all replicas have. Its counters must not be assigned again if the node
    /// becomes a replica once more, so the floor rises.
    fn remove(&mut self, me: usize, key: Key) {
        let node = &mut self.nodes[me];
        let counter =
            node.disk.copies[&key].counter().expect("the simulation has no server vectors");
        node.floor = node.floor.max(counter);
        node.given.remove(&key);
        let floor = node.floor;
        self.write(me, Change::Removed(key, floor), Then::Nothing);
    }

    /// Handles the answer of a replica to which a misplaced record was sent.
    pub(crate) fn given(
        &mut self,
        me: usize,
        to: usize,
        key: Key,
        heard: &Result<Reply, CallError>,
    ) {
        if let Ok(Reply::Done) = heard {
            self.nodes[me].given.entry(key).or_default().insert(to);
        }
    }
}
