//! Simulates concurrent clients of correct systems, for benchmarks and tests.
//!
//! An operation takes effect at one random moment while it is open. After a timeout it may still
//! take effect later, or never.

use std::collections::VecDeque;

use checker::{Event, Function, Kind, Process, Value};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// A system that executes one request at a time.
pub(crate) trait System {
    /// Returns a random request. Each gets another positive `id`.
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request;

    /// Executes `request` and returns the reply.
    fn execute(&mut self, client: usize, request: &Request, rng: &mut ChaCha8Rng) -> Value;

    /// Whether the system is in an outage, during which most requests time out.
    fn is_unavailable(&self) -> bool {
        false
    }
}

pub(crate) struct Request {
    pub(crate) f: Function,
    pub(crate) argument: Value,
}

/// The parameters of a history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Workload {
    pub(crate) seed: u64,
    pub(crate) operations: i64,
    pub(crate) clients: usize,
    /// The share of operations that time out.
    pub(crate) timeouts: f64,
}

#[derive(Default)]
struct Client {
    timeouts: usize,
    request: Option<Request>,
    reply: Option<Value>,
    /// A request that has timed out and is still in the network.
    delayed: Option<Request>,
}

impl Workload {
    /// Returns the events of one run against `system`.
    pub(crate) fn run(self, mut system: impl System) -> Vec<Event> {
        let (rng, mut ids) = (&mut ChaCha8Rng::seed_from_u64(self.seed), 1..=self.operations);
        let mut clients: Vec<Client> = (0..self.clients).map(|_| Client::default()).collect();
        let mut events = Vec::new();
        while events.len() < 2 * self.operations as usize {
            let index = rng.random_range(0..self.clients);
            let client = &mut clients[index];
            let process = index + client.timeouts * self.clients;
            let mut record = |kind, request: &Request, value| {
                events.push(event(events.len(), process, kind, request.f.clone(), value));
            };
            if let Some(request) = client.delayed.take_if(|_| rng.random_ratio(1, 8)) {
                system.execute(index, &request, rng);
            }
            let Some(request) = client.request.take() else {
                client.request = ids.next().map(|id| system.request(id, rng));
                if let Some(request) = &client.request {
                    record(Kind::Invoke, request, request.argument.clone());
                }
                continue;
            };
            // There are two chances for a timeout: before and after the request is executed.
            if rng.random_bool(if system.is_unavailable() { 0.5 } else { self.timeouts / 2.0 }) {
                record(Kind::Info, &request, request.argument.clone());
                client.timeouts += 1;
                client.delayed = (client.reply.take().is_none() && rng.random()).then_some(request);
            } else if let Some(reply) = client.reply.take() {
                record(Kind::Ok, &request, reply);
            } else {
                client.reply = Some(system.execute(index, &request, rng));
                client.request = Some(request);
            }
        }
        events
    }
}

fn event(line: usize, process: usize, kind: Kind, f: Function, value: Value) -> Event {
    let (time, process) = (line as u64 * 1_000, Process::Client(process as u32));
    Event {
        time,
        process,
        kind,
        f,
        value,
        key: None,
        node: None,
        version: None,
        error: None,
        waited: 0,
    }
}

/// A FIFO queue with unique values.
#[derive(Default)]
pub(crate) struct Queue(pub(crate) VecDeque<Value>);

impl System for Queue {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        if rng.random() {
            Request { f: Function::Enqueue, argument: Value::Int(id) }
        } else {
            Request { f: Function::Dequeue, argument: Value::Nil }
        }
    }

    fn execute(&mut self, _: usize, request: &Request, _: &mut ChaCha8Rng) -> Value {
        if request.f == Function::Dequeue {
            return self.0.pop_front().unwrap_or(Value::Nil);
        }
        self.0.push_back(request.argument.clone());
        request.argument.clone()
    }
}

/// A counter that only grows.
#[derive(Default)]
pub(crate) struct Counter(i64);

impl System for Counter {
    fn request(&self, _: i64, rng: &mut ChaCha8Rng) -> Request {
        if rng.random() {
            Request { f: Function::Add, argument: Value::Int(rng.random_range(1..=5)) }
        } else {
            Request { f: Function::Read, argument: Value::Nil }
        }
    }

    fn execute(&mut self, _: usize, request: &Request, _: &mut ChaCha8Rng) -> Value {
        let Value::Int(amount) = request.argument else { return Value::Int(self.0) };
        self.0 += amount;
        Value::Int(amount)
    }
}

/// A causally consistent store with stale reads. Each client has a replica, which merges the state
/// of a random other one before every second transaction. The last writer wins.
pub(crate) struct CausalStore {
    replicas: Vec<Vec<Register>>,
    clock: u64,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Register {
    timestamp: u64,
    value: Option<i64>,
}

impl CausalStore {
    const KEYS: i64 = 200;
    const STEPS: i64 = 4;

    pub(crate) fn new(clients: usize) -> CausalStore {
        let replica = vec![Register::default(); Self::KEYS as usize];
        CausalStore { replicas: vec![replica; clients], clock: 0 }
    }
}

impl System for CausalStore {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        let step = |step| {
            let (name, value) = if rng.random() {
                ("w", Value::Int(id * Self::STEPS + step))
            } else {
                ("r", Value::Nil)
            };
            let key = Value::Int(rng.random_range(0..Self::KEYS));
            Value::List(vec![Value::Text(name.to_owned()), key, value])
        };
        Request { f: Function::Txn, argument: Value::List((0..Self::STEPS).map(step).collect()) }
    }

    fn execute(&mut self, client: usize, request: &Request, rng: &mut ChaCha8Rng) -> Value {
        let peer = rng.random_range(0..2 * self.replicas.len());
        if let Ok([own, peer]) = self.replicas.get_disjoint_mut([client, peer]) {
            own.iter_mut().zip(peer).for_each(|(own, peer)| *own = *peer.max(own));
        }
        self.clock += 1;
        let execute = |step: &Value| {
            let [name, Value::Int(key), value] = items(step) else { panic!("no step: {step}") };
            let register = &mut self.replicas[client][*key as usize];
            if let Value::Int(value) = value {
                *register = Register { timestamp: self.clock, value: Some(*value) };
            }
            let value = register.value.map_or(Value::Nil, Value::Int);
            Value::List(vec![name.clone(), Value::Int(*key), value])
        };
        Value::List(items(&request.argument).iter().map(execute).collect())
    }
}

/// Returns the items of a list. *Panics* if `value` is none.
pub(crate) fn items(value: &Value) -> &[Value] {
    let Value::List(items) = value else { panic!("no list: {value}") };
    items
}
