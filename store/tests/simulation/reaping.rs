//! Simulated reaping of tombstones: the store's [`Reaping`] decides when they are forgotten.
//!
//! Each key has its own tree here, and its first replica runs the rounds. A comparison only sends
//! the tombstone to the other replicas. Whether a node has settled is determined from the
//! simulation's global state: none of its requests, calls and messages that began before it was
//! asked is left, and it reaches all other nodes. Requests to forget a tombstone are ordinary
//! messages, which may be late or lost.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;

use store::cluster::ring::NodeId;
use store::peer::CallError;
use store::peer::message::Calm;
use store::replication::anti_entropy::{Reaping, Step};
use store::replication::request::{Call, Reply};
use store::replication::version::{Encoded, Record};

use crate::agenda::{Event, MS, Micros};
use crate::disk::{Change, Then};
use crate::flaw::Flaw;
use crate::letter::{Ask, Key};
use crate::node::{Errand, Node, Work};
use crate::plan::{DEADLINE, KEYS};
use crate::world::World;

/// Interval at which rounds continue.
const TICK: Micros = 10 * MS;
/// Timeout of a round.
const PATIENCE: Micros = 3_000 * MS;

/// A round in which the tombstone of a key may be forgotten.
pub(crate) struct Round {
    reaping: Reaping,
    tombstone: Record,
    /// The node that runs the round, and its start.
    leader: (usize, u64),
    began: Micros,
    /// Replicas with which a comparison is in progress.
    comparing: BTreeSet<usize>,
    /// Members that were asked to settle, each with the next call number at that time.
    settling: BTreeMap<usize, u64>,
}

impl World {
    /// Begins rounds, and continues those in progress.
    pub(crate) fn reap(&mut self) {
        self.agenda.enter(TICK, Event::Reap);
        for key in 0..KEYS.len() {
            match self.rounds.remove(&key) {
                Some(round) => self.go_on(key, round),
                None if self.reapers.random_range(0..4) == 0 => self.begin_round(key),
                None => {}
            }
        }
    }

    fn begin_round(&mut self, key: Key) {
        let leader = self.cluster.owners(key)[0];
        let node = &self.nodes[leader];
        let Some(tombstone) =
            node.disk.copies.get(&key).filter(|it| it.is_reapable(self.clock_ms(0)))
        else {
            return;
        };
        if !node.is_up {
            return;
        }
        let tombstone = tombstone.clone();
        if self.has(Flaw::ReapsAtOnce) {
            return self.forget_everywhere(leader, key, &tombstone);
        }
        let (cluster, name) = (&node.cluster, |node: &usize| Node::name(*node));
        let fellows = cluster.owners(key).iter().filter(|it| **it != leader).map(name).collect();
        let members = cluster.members.iter().map(name).collect();
        let round = Round {
            reaping: Reaping::begin(fellows, members),
            tombstone,
            leader: (leader, node.life),
            began: self.agenda.now(),
            comparing: BTreeSet::new(),
            settling: BTreeMap::new(),
        };
        self.go_on(key, round);
    }

    /// Executes the next step of the round. The round ends unless it is stored again.
    fn go_on(&mut self, key: Key, mut round: Round) {
        let (leader, life) = round.leader;
        let is_led = self.nodes[leader].is_up && self.nodes[leader].life == life;
        if !is_led || self.agenda.now() > round.began + PATIENCE {
            return;
        }
        match round.reaping.step() {
            Step::Compare(fellows) => {
                for fellow in fellows.iter().map(Node::place) {
                    if round.comparing.insert(fellow) {
                        let ask = Ask::Call(Call::Store(Encoded::of(round.tombstone.clone())));
                        let deadline = self.agenda.now() + DEADLINE;
                        let errand = Errand::Compare(key, round.began);
                        self.call((leader, errand), fellow, (key, ask), deadline);
                    }
                }
            }
            Step::Settle(members) => {
                if !self.settle(&mut round, &members) {
                    return;
                }
            }
            Step::Forget => return self.forget_everywhere(leader, key, &round.tombstone),
        }
        self.rounds.insert(key, round);
    }

    /// Handles the answer of a replica to which the tombstone was sent.
    pub(crate) fn compared(
        &mut self,
        (leader, began): (usize, Micros),
        fellow: usize,
        key: Key,
        heard: &Result<Reply, CallError>,
    ) {
        let is_it = |round: &&mut Round| (round.leader.0, round.began) == (leader, began);
        match (self.rounds.get_mut(&key).filter(is_it), heard) {
            (Some(round), Ok(Reply::Done)) => round.reaping.compared(&Node::name(fellow)),
            (Some(_), _) => drop(self.rounds.remove(&key)),
            (None, _) => {}
        }
    }

    /// Asks members to settle, and checks which have. *Returns* whether the round continues.
    fn settle(&mut self, round: &mut Round, members: &BTreeSet<NodeId>) -> bool {
        for member in members {
            let place = Node::place(member);
            let next = self.next_number();
            if !round.settling.contains_key(&place) {
                self.nodes[place].fallback_actors.forget_values();
            }
            let asked = *round.settling.entry(place).or_insert(next);
            if !self.has_settled(place, asked) {
                continue;
            }
            if round.reaping.needs_checkpoint() {
                self.announce_checkpoint(place);
            }
            let calm = self.calm(place);
            if round.reaping.settled(member, calm).is_err() {
                return false;
            }
        }
        // All members have settled this time; the next time they are asked again.
        let members_in_all = self.nodes[round.leader.0].cluster.members.len();
        if !matches!(round.reaping.step(), Step::Settle(left) if left.len() < members_in_all) {
            round.settling.clear();
        }
        true
    }

    fn calm(&self, place: usize) -> Calm {
        let node = &self.nodes[place];
        if self.has(Flaw::ReapsDespiteHints) {
            return Calm { hints_kept: 0, hints_taken: 0, boot: node.life };
        }
        let mut hints_kept = node.hints.len() + node.disk.hints_leaving();
        let is_changed = node.identity.as_ref().is_some_and(|it| it.topologies.len() > 1);
        hints_kept +=
            self.misplaced(place).len() + usize::from(is_changed || self.is_repairing(place));
        let hints_kept = hints_kept as u64;
        Calm { hints_kept, hints_taken: node.hints_taken(), boot: node.life }
    }

    /// Whether everything that the node began before the number `asked` has ended.
    fn has_settled(&self, place: usize, asked: u64) -> bool {
        let node = &self.nodes[place];
        let mut others = node.cluster.members.iter().filter(|other| **other != place);
        if !node.is_up || !others.all(|other| self.reach(place, *other)) {
            return false;
        }
        if self.has(Flaw::ReapsDespiteMessages) {
            return true;
        }
        // A read that only compares copies is not admitted, and nothing waits for it.
        let is_read = |request: &u64| {
            let running = node.running.get(request);
            running.is_some_and(|it| it.is_read && matches!(it.work, Work::Agreement { .. }))
        };
        let running = node.running.keys().filter(|request| !is_read(request));
        let waiting = node.waiting.iter().filter(|(_, waiting)| match &waiting.errand {
            Errand::Agree(request, _) => !is_read(request),
            _ => true,
        });
        let is_under_way = running.chain(waiting.map(|(call, _)| call)).any(|it| *it < asked);
        let sent = |event: &Event| match event {
            Event::Ask(letter) => letter.from.node == place && letter.from.call < asked,
            _ => false,
        };
        !is_under_way && !self.agenda.events().any(sent)
    }

    fn forget_everywhere(&mut self, leader: usize, key: Key, tombstone: &Record) {
        self.note(|| format!("n{} has {} forgotten", leader + 1, tombstone.version()));
        let deadline = self.agenda.now() + DEADLINE;
        let replicas = self.nodes[leader].cluster.owners(key).to_vec();
        for replica in replicas {
            let ask = (key, Ask::Forget(tombstone.digest()));
            self.call((leader, Errand::Push), replica, ask, deadline);
        }
    }

    /// Forgets the tombstone with this digest, unless the key has another record by now.
    pub(crate) fn forget(&mut self, me: usize, key: Key, digest: u64) {
        let node = &mut self.nodes[me];
        let newest = node.disk.newest(key).filter(|own| own.digest() == digest);
        if let Some(tombstone) = newest.filter(|own| own.is_reapable(u64::MAX)).cloned() {
            let counter = tombstone.counter().expect("the simulation has no server vectors");
            if self.plan.flaw != Some(Flaw::FloorForgotten) {
                node.floor = node.floor.max(counter);
            }
            let floor = node.floor;
            self.witness.forgets(me, key, tombstone);
            self.write(me, Change::Forgotten(key, floor), Then::Nothing);
        }
    }
}
