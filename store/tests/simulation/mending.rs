//! Background repair of simulated replicas: hinted handoff and anti-entropy.

use std::collections::BTreeSet;

use rand::RngExt;

use store::cluster::ring::NodeId;
use store::peer::CallError;
use store::replication::hint::{Hint, HintId};
use store::replication::request::{Call, Reply};
use store::replication::version::{Encoded, Record};

use crate::agenda::Micros;
use crate::disk::{Change, Then};
use crate::flaw::Flaw;
use crate::letter::{Ask, Key};
use crate::node::{Errand, Node};
use crate::plan::DEADLINE;
use crate::world::World;

/// The number of hints sent to one owner concurrently.
const WINDOW: usize = 8;

impl World {
    /// Sends the first hints to each owner that is connected.
    pub(crate) fn replay_hints(&mut self, me: usize) {
        let node = &self.nodes[me];
        let is_here =
            |owner: &&NodeId| **owner == node.id || node.links[Node::place(owner)].is_some();
        let owners = node.hints.owners().filter(is_here);
        let due: Vec<(HintId, Hint)> = owners
            .flat_map(|owner| node.hints.of(owner).take(WINDOW))
            .filter(|(id, _)| !node.sent.contains(id))
            .map(|(id, hint)| (id, hint.clone()))
            .collect();
        let deadline = self.agenda.now() + DEADLINE;
        for (id, Hint { owner, key, record }) in due {
            if !self.has_background_room(me, Node::place(&owner)) {
                continue;
            }
            let key =
                self.keys.iter().position(|name| *name == key).expect("a hint has a simulated key");
            self.nodes[me].sent.insert(id);
            if owner == self.nodes[me].id {
                self.join(me, key, record, Then::TookOver(id));
                continue;
            }
            if self.has(Flaw::HintDroppedWhenSent) {
                self.drop_hint(me, &owner, id);
            }
            let errand = Errand::Hint(owner.clone(), id);
            let ask = Ask::Call(Call::Store(Encoded::of(record)));
            self.call((me, errand), Node::place(&owner), (key, ask), deadline);
        }
    }

    /// Handles the owner's answer to a hint.
    pub(crate) fn hint_was_answered(
        &mut self,
        me: usize,
        owner: &NodeId,
        id: HintId,
        reply: &Result<Reply, CallError>,
    ) {
        self.nodes[me].sent.remove(&id);
        match reply {
            Ok(Reply::Done) => self.drop_hint(me, owner, id),
            Err(CallError::Refused(_)) => {
                let node = &mut self.nodes[me];
                if let Some(later) = node.hints.postpone(owner, id) {
                    let stored = node.stored.remove(&id).expect("a queued hint is on disk");
                    node.stored.insert(later, stored);
                }
            }
            _ => {}
        }
    }

    /// Handles a hint whose owner is this node itself, after its record was joined with the local
    /// copy.
    pub(crate) fn took_over(&mut self, me: usize, id: HintId) {
        let owner = self.nodes[me].id.clone();
        self.nodes[me].sent.remove(&id);
        self.drop_hint(me, &owner, id);
    }

    /// Drops a hint that its owner has, unless other replicas must have it too.
    fn drop_hint(&mut self, me: usize, owner: &NodeId, id: HintId) {
        if let Some(stored) = self.nodes[me].acknowledge(owner, id) {
            self.note(|| format!("n{} drops its hint {stored} for {owner}", me + 1));
            self.write(me, Change::NoHint(stored), Then::Nothing);
        }
    }

    /// Sometimes compares the local records with those of another replica.
    pub(crate) fn compare(&mut self, me: usize) {
        if !self.plan.has_crashes {
            return;
        }
        let catch_up = &self.nodes[me].catch_up;
        if !catch_up.is_done() || catch_up.owes_exchanges(self.agenda.now()) {
            self.catch_up(me);
        }
        if self.random.random_range(0..self.plan.idle_ticks) == 0 {
            let members = &self.nodes[me].cluster.members;
            let other = members[self.random.random_range(0..members.len())];
            self.compare_with(me, other);
        }
    }

    /// Compares with another replica: fetches each record that differs, joins it, and sends the
    /// result back if the other one has an older record.
    pub(crate) fn compare_with(&mut self, me: usize, other: usize) {
        // Nodes that place keys differently exchange nothing.
        let is_alike = self.nodes[me].cluster.digest == self.nodes[other].cluster.digest;
        if other == me || self.nodes[me].links[other].is_none() || !is_alike {
            return;
        }
        let began = self.agenda.now();
        let deadline = began + DEADLINE;
        self.begin_comparison(me, other);
        let shared: Vec<Key> = self.nodes[me].cluster.shared(me, other).collect();
        let (differing, equal): (Vec<Key>, Vec<Key>) =
            shared.into_iter().partition(|key| self.differ(me, other, *key));
        // In the store, every comparison exchanges the floors.
        self.nodes[me].floor = self.nodes[me].floor.max(self.nodes[other].floor);
        for key in equal {
            self.has_fetched(me, other, key, began);
        }
        for key in differing {
            let errand = Errand::Fetch(key, began);
            self.call((me, errand), other, (key, Ask::Fetch), deadline);
        }
    }

    /// Whether two replicas hold different records of the key, as their Merkle trees would show.
    fn differ(&self, one: usize, other: usize, key: Key) -> bool {
        self.nodes[one].disk.copies.get(&key) != self.nodes[other].disk.copies.get(&key)
    }

    /// Handles the fetched record of another replica.
    pub(crate) fn fetched(
        &mut self,
        me: usize,
        other: usize,
        key: Key,
        began: Micros,
        reply: Result<Reply, CallError>,
    ) {
        let Ok(Reply::Copy(theirs)) = self.check_readable(me, key).and(reply) else { return };
        let theirs = theirs.map(Encoded::into_record);
        match theirs.clone() {
            Some(record) => {
                self.join(me, key, record, Then::Fetched { other, key, theirs, began });
            }
            None => self.has_joined(me, other, key, None, began),
        }
    }

    /// Continues after the fetched record was joined and is durable.
    pub(crate) fn has_joined(
        &mut self,
        me: usize,
        other: usize,
        key: Key,
        theirs: Option<&Record>,
        began: Micros,
    ) {
        self.has_fetched(me, other, key, began);
        // In the store, every comparison exchanges the floors.
        self.nodes[me].floor = self.nodes[me].floor.max(self.nodes[other].floor);
        let ours = self.nodes[me].disk.copies.get(&key).cloned();
        if let Some(record) = ours.filter(|ours| Some(ours) != theirs) {
            let deadline = self.agenda.now() + DEADLINE;
            let ask = Ask::Call(Call::Store(Encoded::of(record)));
            self.call((me, Errand::Push), other, (key, ask), deadline);
        }
    }

    /// The keys whose replicas hold different records.
    pub(crate) fn divergent(&self) -> BTreeSet<Key> {
        let differs = |key: &Key| {
            let primaries = self.cluster.primaries(*key).iter();
            let held: Vec<_> =
                primaries.map(|node| self.nodes[*node].disk.copies.get(key)).collect();
            held.windows(2).any(|two| two[0] != two[1])
        };
        (0..self.keys.len()).filter(differs).collect()
    }
}
