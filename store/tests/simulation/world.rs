//! The state of a simulated cluster, and its main loop.
//!
//! Everything that happens is an [`Event`] in the queue, and all random decisions are drawn from
//! streams of the seed. So a seed determines the whole run.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use store::cluster::identity::State;
use store::peer::CallError;

use crate::agenda::{Event, EventQueue, MS, Micros};
use crate::careless::Careless;
use crate::changes::Changes;
use crate::clients::Clients;
use crate::cluster::{Cluster, NODES};
use crate::consensus::Consensus;
use crate::corruption::Corruption;
use crate::flaw::Flaw;
use crate::journal::Journal;
use crate::letter::Key;
use crate::nemesis::Nemesis;
use crate::network::Network;
use crate::node::Node;
use crate::overload::Overload;
use crate::plan::{self, KEYS, Plan, Stream, stream};
use crate::reaping::Round;
use crate::shortcuts::Shortcuts;
use crate::witness::Witness;

/// Interval of a node's periodic tasks.
pub(crate) const TICK: Micros = 100 * MS;

/// The state of a simulated cluster.
pub(crate) struct World {
    pub(crate) plan: Plan,
    pub(crate) agenda: EventQueue,
    pub(crate) nodes: Vec<Node>,
    /// The latest members and placement of keys, of which some nodes may not know yet.
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) changes: Changes,
    pub(crate) careless: Careless,
    pub(crate) consensus: Consensus,
    pub(crate) corruption: Corruption,
    pub(crate) network: Network,
    pub(crate) overload: Overload,
    pub(crate) clients: Clients,
    pub(crate) nemesis: Nemesis,
    pub(crate) witness: Witness,
    pub(crate) shortcuts: Shortcuts,
    pub(crate) journal: Journal,
    /// For each key, the round in progress that may forget its tombstone.
    pub(crate) rounds: BTreeMap<Key, Round>,
    /// Decides when rounds begin.
    pub(crate) reapers: ChaCha8Rng,
    /// The names of the keys.
    pub(crate) keys: Vec<Bytes>,
    /// Random decisions of nodes.
    pub(crate) random: ChaCha8Rng,
    /// Random durations of disk writes.
    pub(crate) disks: ChaCha8Rng,
    /// The last number used for a request or a call.
    numbers: u64,
}

impl World {
    /// A new cluster, with the first events of `plan`.
    pub(crate) fn new(plan: Plan, journal: Journal) -> World {
        let cluster = Cluster::of(&plan.settings);
        let mut world = World {
            agenda: EventQueue::default(),
            nodes: (0..NODES).map(|node| Node::new(node, cluster.clone())).collect(),
            cluster,
            changes: Changes::default(),
            careless: Careless::default(),
            consensus: Consensus::default(),
            corruption: Corruption::default(),
            network: Network::new(&plan),
            overload: Overload::new(),
            clients: Clients::new(&plan),
            nemesis: Nemesis::new(&plan),
            witness: Witness::default(),
            shortcuts: Shortcuts::default(),
            journal,
            keys: (0..KEYS.len()).map(|key| plan::name(key).into()).collect(),
            rounds: BTreeMap::new(),
            reapers: stream(plan.seed, Stream::Reapers),
            random: stream(plan.seed, Stream::Nodes),
            disks: stream(plan.seed, Stream::Disks),
            numbers: 0,
            plan,
        };
        for node in 0..NODES {
            world.agenda.enter(node as u64 * 7 * MS, Event::Tick(node));
        }
        // The cluster is new, so every directory holds all that was acknowledged.
        for node in world.cluster.members.clone() {
            world.nodes[node].identity = Some(world.cluster.identity(node, State::Settled));
            world.start(node);
        }
        // Without anti-entropy, a replica that misses the request to forget a tombstone would keep
        // it forever.
        if world.plan.has_crashes {
            world.agenda.enter(0, Event::Reap);
        }
        world
    }

    /// Executes the next event.
    pub(crate) fn step(&mut self) {
        match self.agenda.next().expect("every node schedules its next tick") {
            Event::Ask(letter) => self.deliver(letter),
            Event::Answer(from, back, heard) => self.carry_back(from, back, heard),
            Event::Heard(back, heard) => self.hear(back, heard),
            Event::Durable { node, life } => self.land(node, life),
            Event::Wake { node, life, request, patience } => {
                self.wake(node, life, request, patience);
            }
            Event::Tick(node) => self.tick(node),
            Event::Reap => self.reap(),
            Event::Client(client) => self.client_speaks(client),
            Event::Strike => self.strike(),
            Event::Mend => self.mend(),
            Event::Start(node) => self.start(node),
            Event::Restart => self.restart_all(),
            Event::Reshape => self.reshape(),
            Event::OperatorAction => self.make_mistake(),
        }
    }

    /// The next number for a request or a call.
    pub(crate) fn next_number(&self) -> u64 {
        self.numbers + 1
    }

    /// Assigns a number to a request or a call.
    pub(crate) fn number(&mut self) -> u64 {
        self.numbers += 1;
        self.numbers
    }

    /// Whether the simulated store has this flaw.
    pub(crate) fn has(&self, flaw: Flaw) -> bool {
        self.plan.flaw == Some(flaw)
    }

    /// Appends a line to the journal, if it is recorded.
    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        self.journal.note(self.agenda.now(), line);
    }

    /// Whether two nodes are up, count each other as members, and messages pass in both directions.
    pub(crate) fn reach(&self, one: usize, other: usize) -> bool {
        let is_up = self.nodes[one].is_up && self.nodes[other].is_up;
        let knows = |one: usize, other: usize| self.nodes[one].cluster.members.contains(&other);
        let are_members =
            self.has(Flaw::DeadKeepAcknowledging) || (knows(one, other) && knows(other, one));
        is_up
            && are_members
            && self.network.passes(one, other)
            && self.network.passes(other, one)
            && !(self.plan.is_careless() && self.is_handshake_refused(one, other))
    }

    /// Runs a node's periodic tasks: links, hints, anti-entropy.
    fn tick(&mut self, node: usize) {
        self.agenda.enter(TICK, Event::Tick(node));
        if self.nodes[node].is_up && self.plan.is_careless() {
            self.sometimes_back_up(node);
            self.exchange_reports(node);
        }
        if self.nodes[node].is_up {
            self.look_at_links(node);
            self.learn_map(node);
        }
        // The node ends if the map that it has learned does not list it.
        if self.nodes[node].is_up {
            let ticks = self.plan.handover_ticks;
            if ticks == 1 || self.random.random_range(0..ticks) == 0 {
                self.replay_hints(node);
                self.relocate(node);
            }
            self.repair_corruption(node);
            self.compare(node);
            self.remember_state(node);
        }
    }

    fn look_at_links(&mut self, node: usize) {
        for other in (0..NODES).filter(|other| *other != node) {
            let (reaches, life) = (self.reach(node, other), self.nodes[other].life);
            match self.nodes[node].links[other] {
                Some(linked) if reaches && linked == life => {}
                // A restarted node closes the old connection at once; a cut is noticed only after a
                // while.
                Some(_) if reaches || self.network.is_noticed() => self.lose_link(node, other),
                None if reaches => self.nodes[node].links[other] = Some(life),
                _ => {}
            }
        }
    }

    fn lose_link(&mut self, node: usize, other: usize) {
        self.note(|| format!("n{} loses its connection to n{}", node + 1, other + 1));
        self.nodes[node].links[other] = None;
        let waiting = self.nodes[node].waiting.iter();
        let lost: Vec<u64> =
            waiting.filter(|(_, call)| call.to == other).map(|(number, _)| *number).collect();
        for call in lost {
            let back = self.back(node, call);
            self.hear(back, Err(CallError::Lost));
        }
    }
}
