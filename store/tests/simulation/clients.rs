//! Simulated clients: each sends a request, waits for the answer, pauses, and repeats.
//!
//! For siblings, a client remembers what it read of each key, and its next write there overwrites
//! exactly that, however old it is. Sometimes it writes without having read.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use store::Policy;
use store::replication::request::{Failure, Outcome as Reply};
use store::replication::version::Context;

use crate::agenda::{Event, MS};
use crate::cluster::NODES;
use crate::letter::Key;
use crate::operation::{Asked, Operation, Outcome};
use crate::plan::{KEYS, Plan, Stream, stream};
use crate::witness::number;
use crate::world::World;

/// The number of clients in every run.
const CLIENTS: usize = 4;
/// The number of clients in a run with overload.
const CROWD: usize = 16;

/// What a client has read of a key: the values, and their context.
#[derive(Clone, Debug, Default)]
struct Past {
    context: Context,
    saw: Vec<u64>,
}

/// The clients of a run, with all their operations.
pub(crate) struct Clients {
    random: ChaCha8Rng,
    pasts: BTreeMap<(usize, Key), Past>,
    /// In the order in which they began.
    pub(crate) operations: Vec<Operation>,
    /// Begins (`true`) and ends of operations, with their times, in the order in which they
    /// happened.
    pub(crate) story: Vec<(u64, usize, bool)>,
}

impl Clients {
    /// Clients without operations.
    pub(crate) fn new(plan: &Plan) -> Clients {
        let random = stream(plan.seed, Stream::Clients);
        Clients { random, pasts: BTreeMap::new(), operations: Vec::new(), story: Vec::new() }
    }

    /// A random read or write.
    fn ask(&mut self, client: usize, key: Key) -> Asked {
        let (is_read, deletes, is_blind) = (
            self.random.random_range(0..100) < 45,
            self.random.random_range(0..100) < 15,
            self.random.random_range(0..100) < 15,
        );
        if is_read {
            return Asked::Read;
        }
        let past = self.pasts.get(&(client, key)).filter(|_| !is_blind);
        let Past { context, saw } = past.cloned().unwrap_or_default();
        Asked::Write { deletes, context, saw }
    }

    /// Updates what the client knows of the key. `covers` tells whether a context covers the write
    /// with a number.
    fn remember(&mut self, operation: usize, covers: impl Fn(&Context, u64) -> bool) {
        let Operation { client, key, asked, outcome, number: own, .. } =
            &self.operations[operation];
        if KEYS[*key].policy != Policy::Siblings {
            return;
        }
        let past = match (asked, outcome) {
            (_, Outcome::Ok(Reply::Read(record))) => {
                let context = record.as_ref().map_or_default(|it| it.record().context());
                let values = record.iter().flat_map(|it| it.record().values());
                Past { context, saw: values.map(|value| number(&value)).collect() }
            }
            // The values it knew when it wrote, and its own, unless that is a sibling of values it
            // has not read.
            (Asked::Write { saw, deletes, .. }, Outcome::Ok(Reply::Written(context))) => {
                let own = (!deletes && covers(context, *own)).then_some(*own);
                Past { context: context.clone(), saw: saw.iter().copied().chain(own).collect() }
            }
            _ => return,
        };
        self.pasts.insert((*client, *key), past);
    }
}

impl World {
    /// Schedules the first request of each client.
    pub(crate) fn start_clients(&mut self) {
        for client in 0..if self.plan.has_overload() { CROWD } else { CLIENTS } {
            self.agenda.enter(client as u64 * 10 * MS, Event::Client(client));
        }
    }

    /// Sends a client's next request, if the run has time left.
    pub(crate) fn client_speaks(&mut self, client: usize) {
        if self.agenda.now() >= self.plan.until {
            return;
        }
        // Clients do not know that a node was declared dead.
        let is_known =
            |node: &usize| self.cluster.members.contains(node) || self.nodes[*node].is_up;
        let nodes: Vec<usize> =
            (0..NODES).filter(is_known).filter(|node| self.is_near_clients(*node)).collect();
        let random = &mut self.clients.random;
        let (place, key) =
            (random.random_range(0..nodes.len()), random.random_range(0..KEYS.len()));
        let (node, key) = (nodes[place], if self.plan.has_consensus { key % 2 } else { key });
        if self.nodes[node].is_up {
            let asked = self.clients.ask(client, key);
            self.ask(client, node, key, asked);
        } else {
            self.client_thinks(client);
        }
    }

    /// Whether `node` is in the data centre of the clients, if all are in one.
    pub(crate) fn is_near_clients(&self, node: usize) -> bool {
        self.plan.clients_in.is_none_or(|centre| self.cluster.centre(node) == centre)
    }

    /// Sends a client's request to `node`. *Returns* the index of the operation.
    pub(crate) fn ask(&mut self, client: usize, node: usize, key: Key, asked: Asked) -> usize {
        let (place, began) = (self.clients.operations.len(), self.agenda.now());
        let (number, outcome) = (place as u64 + 1, Outcome::Open);
        let operation =
            Operation { number, client, key, asked, outcome, forgotten: None, node, began };
        self.note(|| format!("client {client} asks n{}: {operation:?}", node + 1));
        self.clients.operations.push(operation);
        self.clients.story.push((began, place, true));
        self.begin_asked(place);
        place
    }

    /// Handles the answer to an operation.
    pub(crate) fn client_hears(&mut self, operation: usize, result: Result<Reply, Failure>) {
        let outcome = match result {
            Ok(reply) => Outcome::Ok(reply),
            Err(failure) if failure.is_definite() => Outcome::Fail(failure),
            Err(failure) => Outcome::Info(failure.to_string()),
        };
        self.end(operation, outcome);
        self.count_seats(operation);
        let witness = &self.witness;
        self.clients.remember(operation, |context, number| witness.covers(context, number));
    }

    /// Ends an operation whose coordinator has stopped.
    pub(crate) fn client_is_left(&mut self, operation: usize) {
        self.end(operation, Outcome::Info("connection lost".to_owned()));
    }

    fn end(&mut self, operation: usize, outcome: Outcome) {
        let (now, client) = (self.agenda.now(), self.clients.operations[operation].client);
        let number = self.clients.operations[operation].number;
        self.note(|| format!("client {client} hears of operation {number}: {outcome:?}"));
        let key = self.clients.operations[operation].key;
        self.clients.operations[operation].forgotten = self.witness.last_forgotten(key);
        self.clients.operations[operation].outcome = outcome;
        self.clients.story.push((now, operation, false));
        self.client_thinks(client);
    }

    fn client_thinks(&mut self, client: usize) {
        let most = if self.clients.random.random::<bool>() { 30 } else { 250 };
        let later = self.clients.random.random_range(1..most) * MS * self.plan.slowdown();
        self.agenda.enter(later, Event::Client(client));
    }
}
