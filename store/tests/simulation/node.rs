//! A simulated node: its durable and its volatile state.
//!
//! ```text
//! durable    records and hints (on its disk), its identity, the number of its starts
//! volatile   requests, open calls, connections, the queue of hints (loaded again from disk)
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use store::cluster::identity::{Identity, State};
use store::cluster::keyspaces::Keyspaces;
use store::cluster::owners::Owners;
use store::cluster::ring::NodeId;
use store::cluster::topology::Topology;
use store::replication::handoff::readdress;
use store::replication::hint::{Acknowledged, Hint, HintId, HintQueue};
use store::replication::request::{CallId, Goal, Request};
use store::replication::shortcut::{Acknowledgements, Agreement};
use store::replication::version::{Actor, Encoded, FallbackActors, Nonce};

use crate::agenda::Micros;
use crate::catch_up::Fetches;
use crate::cluster::{Cluster, NODES};
use crate::consensus::Proposer;
use crate::disk::Disk;
use crate::letter::{CallNumber, Key, Return};

/// The size limit of hints, so high that none is ever dropped.
const HINT_BYTES: usize = 1 << 30;

/// The origin of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Asker {
    /// A client's operation.
    Client(usize),
    /// Another node, which forwarded an update.
    Node(Return),
    /// No asker waits: the client was answered before a request took its record over.
    Nobody,
}

/// How a request is served.
pub(crate) enum Work {
    /// By a request, which handles every case.
    Request(Box<Request>),
    /// By a proposal to these replicas.
    Proposal(Box<Proposer>, Owners),
    /// This node is the only replica, and waits for its disk.
    Alone,
    /// Other replicas are asked whether they have the same copy as this node.
    Agreement { agreement: Agreement, own: Encoded, goal: Goal },
    /// A record was sent to all replicas.
    Acknowledgements { acknowledgements: Acknowledgements, record: Encoded },
}

/// What a request is for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Task {
    pub(crate) asker: Asker,
    pub(crate) key: Key,
    pub(crate) deadline: Micros,
    /// Whether the asker has its answer.
    pub(crate) is_answered: bool,
}

/// A request in progress.
pub(crate) struct Running {
    pub(crate) work: Work,
    pub(crate) task: Task,
    pub(crate) is_read: bool,
}

/// The purpose of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Errand {
    /// A call of a request.
    Request(u64, CallId),
    /// A call of a proposal, and its round.
    Vote(u64, u64),
    /// The timer of a proposal that backs off, and its round.
    BackOff(u64, u64),
    /// Store a record on this node, the only replica.
    Alone(u64),
    /// A question of a request to a replica whether it has the same copy.
    Agree(u64, NodeId),
    /// A record of a request for a replica, sent to all at once.
    Acknowledge(u64, NodeId),
    /// Send a hint to its owner.
    Hint(NodeId, HintId),
    /// Fetch a key from another replica for anti-entropy, begun at this time.
    Fetch(Key, Micros),
    /// Ask another node for its holdings while catching up; asked at this time.
    Holdings(Micros),
    /// Send a newer record to another replica, or have it forget a tombstone.
    Push,
    /// Hand over a misplaced record to a replica.
    Give(Key),
    /// Send a tombstone to another replica, in a round of reaping that began at this time.
    Compare(Key, Micros),
}

/// An open call.
#[derive(Clone, Debug)]
pub(crate) struct Waiting {
    pub(crate) to: usize,
    pub(crate) errand: Errand,
}

/// A node.
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) is_up: bool,
    /// The number of its starts.
    pub(crate) life: u64,
    /// The number of the start before the last, according to its directory.
    pub(crate) last_boot: u64,
    /// The keyspaces in its configuration file, if the operator is careless.
    pub(crate) file: Keyspaces,
    /// The time of its last start.
    pub(crate) started: Micros,
    /// The members and the placement of keys that it knows of.
    pub(crate) cluster: Arc<Cluster>,
    /// Those it knew of before, until the change has settled.
    pub(crate) former: Option<Arc<Cluster>>,
    /// When it began to use them, if that was while it worked.
    pub(crate) adopted: Option<Micros>,
    pub(crate) actor: Actor,
    /// The actors by which it numbers writes of keys whose primaries it does not reach.
    pub(crate) fallback_actors: Arc<FallbackActors>,
    sequence: u64,
    pub(crate) disk: Disk,
    /// When the last queued write will be durable.
    pub(crate) disk_busy_until: Micros,
    pub(crate) hints: HintQueue,
    /// The place of each hint on disk.
    pub(crate) stored: BTreeMap<HintId, u64>,
    next_hint: u64,
    /// Hints that were sent to their owners and not yet acknowledged.
    pub(crate) sent: BTreeSet<HintId>,
    /// For each other node, the start to which there is a connection.
    pub(crate) links: Vec<Option<u64>>,
    pub(crate) running: BTreeMap<u64, Running>,
    pub(crate) waiting: BTreeMap<CallNumber, Waiting>,
    pub(crate) catch_up: Fetches,
    /// The identity of its directory, as durable as the disk; `None` if there is no directory.
    pub(crate) identity: Option<Identity>,
    /// For each misplaced key, the replicas that have received its record.
    pub(crate) given: BTreeMap<Key, BTreeSet<usize>>,
    /// The highest counter forgotten with a tombstone.
    pub(crate) floor: u64,
}

impl Node {
    /// The node with index `at`, which was never started.
    pub(crate) fn new(at: usize, cluster: Arc<Cluster>) -> Node {
        let id = Node::name(at);
        Node {
            actor: Actor::new(id.clone(), 1),
            id,
            is_up: false,
            life: 0,
            last_boot: 0,
            file: cluster.keyspaces.clone(),
            started: 0,
            cluster,
            former: None,
            adopted: None,
            fallback_actors: Arc::default(),
            sequence: 0,
            disk: Disk::default(),
            disk_busy_until: 0,
            hints: HintQueue::new(HINT_BYTES),
            stored: BTreeMap::new(),
            next_hint: 0,
            sent: BTreeSet::new(),
            links: vec![None; NODES],
            running: BTreeMap::new(),
            waiting: BTreeMap::new(),
            catch_up: Fetches::default(),
            identity: None,
            given: BTreeMap::new(),
            floor: 0,
        }
    }

    /// The name of the node with this index.
    pub(crate) fn name(at: usize) -> NodeId {
        NodeId::new(&format!("n{}", at + 1)).expect("the name is valid")
    }

    /// The index of a node.
    pub(crate) fn place(id: &NodeId) -> usize {
        id.as_str()[1..].parse::<usize>().expect("names end with a number") - 1
    }

    /// A unique nonce for a write of this node.
    pub(crate) fn nonce(&mut self) -> Nonce {
        self.sequence += 1;
        Nonce { epoch: self.life, sequence: self.sequence }
    }

    /// The identity of its directory. *Requires* that it has one.
    pub(crate) fn identity(&self) -> &Identity {
        self.identity.as_ref().expect("a started node has an identity")
    }

    /// The identity of its directory, to change it. *Requires* that it has one.
    pub(crate) fn identity_mut(&mut self) -> &mut Identity {
        self.identity.as_mut().expect("a started node has an identity")
    }

    /// How complete its data is known to be.
    pub(crate) fn state(&self) -> State {
        self.identity.as_ref().map_or(State::New, |identity| identity.state)
    }

    /// Whether its last start was with this topology.
    pub(crate) fn has_entered(&self, topology: &Topology) -> bool {
        self.identity.as_ref().is_some_and(|it| it.topologies.last() == Some(topology))
    }

    /// Deletes its directory. A node with a new directory is a new actor.
    pub(crate) fn wipe(&mut self) {
        (self.disk, self.identity) = (Disk::default(), None);
        self.become_another_actor();
    }

    /// Draws a new actor for further writes.
    pub(crate) fn become_another_actor(&mut self) {
        self.actor = Actor::new(self.id.clone(), self.life + 1);
    }

    /// The time since its last start.
    pub(crate) fn age(&self, now: Micros) -> Duration {
        Duration::from_micros(now - self.started)
    }

    /// Takes a hint, and returns its place on disk. If it counts as a copy, the `heirs` must have
    /// it after its owner.
    pub(crate) fn take(&mut self, hint: Hint, heirs: Option<Vec<NodeId>>, now: Micros) -> u64 {
        let age = self.age(now);
        let taken = match heirs {
            Some(heirs) => self.hints.take_copy(hint, heirs, age),
            None => self.hints.take(hint, age),
        };
        let id = taken.expect("the size limit of hints is never reached");
        let number = self.next_hint;
        self.next_hint += 1;
        self.stored.insert(id, number);
        number
    }

    /// Marks the hint at this place on disk as durable.
    pub(crate) fn confirm(&mut self, number: u64, owner: &NodeId) {
        let id = self.stored.iter().find(|(_, stored)| **stored == number);
        let (id, _) = id.expect("a hint is queued before it is durable");
        self.hints.confirm(owner, *id);
    }

    /// Handles an owner's acknowledgement. *Returns* the hint's place on disk if it is dropped.
    pub(crate) fn acknowledge(&mut self, owner: &NodeId, id: HintId) -> Option<u64> {
        let acknowledged = self.hints.acknowledge(owner, id);
        if acknowledged == Acknowledged::Unknown {
            return None;
        }
        let stored = self.stored.remove(&id).expect("a queued hint is on disk");
        if let Acknowledged::PassedOn(id) = acknowledged {
            self.stored.insert(id, stored);
            return None;
        }
        Some(stored)
    }

    /// Drops the hint at this place on disk, which corruption has taken.
    pub(crate) fn forget_hint(&mut self, number: u64) {
        while let Some((&id, _)) = self.stored.iter().find(|(_, stored)| **stored == number) {
            let has_it = |owner: &&NodeId| self.hints.of(owner).any(|(its, _)| its == id);
            let owner = self.hints.owners().find(has_it).expect("a stored hint is queued").clone();
            self.acknowledge(&owner, id);
        }
    }

    /// The number of hints taken so far.
    pub(crate) fn hints_taken(&self) -> u64 {
        self.next_hint
    }

    /// Clears all volatile state.
    pub(crate) fn stop(&mut self) {
        self.is_up = false;
        self.hints = HintQueue::new(HINT_BYTES);
        self.fallback_actors = Arc::default();
        self.stored.clear();
        self.sent.clear();
        self.links.fill(None);
        self.given.clear();
        self.running.clear();
        self.waiting.clear();
        self.disk_busy_until = 0;
    }

    /// Whether it stores records of `key`. Until a change has settled, it also takes those of its
    /// former keys, from coordinators that do not know of the change.
    pub(crate) fn takes(&self, key: Key) -> bool {
        let me = Node::place(&self.id);
        let clusters = [Some(&self.cluster), self.former.as_ref()].into_iter().flatten();
        clusters.into_iter().any(|cluster| cluster.is_owner(me, key))
    }

    /// Starts again with the data on its disk.
    pub(crate) fn start(&mut self, now: Micros) {
        let cluster = self.cluster.clone();
        let placement = cluster.placement(Node::place(&self.id));
        (self.former, self.adopted) = (None, None);
        self.is_up = true;
        self.started = now;
        self.life += 1;
        self.floor = self.disk.floor;
        self.next_hint = self.disk.hints.keys().next_back().map_or(0, |last| last + 1);
        let is_settled = self.state() == State::Settled;
        for (number, hint) in &self.disk.hints {
            let (hint, heirs) = readdress(placement, hint.clone(), is_settled);
            let id = self.hints.load(hint, heirs);
            self.stored.insert(id.expect("the size limit of hints is never reached"), *number);
        }
    }
}
