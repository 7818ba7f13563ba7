//! Generates the history of one model in one shape.
//!
//! The system is atomic. A faulty one loses its latest updates once, late in the run, and answers
//! the last of its final reads from the same old state. That need not be visible in every history.

use std::cell::{Cell, RefCell};

use checker::{Event, Function, Kind, Process, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde_json::json;

use crate::models::{Model, State};
use crate::shape::Shape;
use crate::simulator::{Request, System, Workload, items};

/// An outage lasts for 50 of every 1,000 requests.
const BURST: (i64, i64) = (50, 1_000);

/// The states of all keys. Requests and replies are pairs of a key and a value.
struct Keys {
    model: Model,
    shape: Shape,
    operations: i64,
    last_id: Cell<i64>,
    states: RefCell<Vec<State>>,
    /// The states that a faulty system goes back to.
    earlier: RefCell<Vec<State>>,
}

impl System for &Keys {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        self.last_id.set(id);
        let mut states = self.states.borrow_mut();
        if self.shape.is_faulty() && id == self.operations / 2 {
            self.earlier.replace(states.clone());
        } else if self.shape.is_faulty() && id == self.operations / 2 + 900.min(self.operations / 3)
        {
            let earlier = self.earlier.borrow();
            states.iter_mut().zip(&*earlier).for_each(|(it, old)| it.roll_back(self.model, old));
        }
        let key = rng.random_range(0..states.len());
        let (f, argument) = self.model.request(id, self.shape, &states[key], rng);
        Request { f: convert(&json!(f)), argument: convert(&json!([key, f, argument])) }
    }

    fn execute(&mut self, client: usize, request: &Request, _: &mut ChaCha8Rng) -> Value {
        let (key, f, argument): (usize, String, _) = convert(&json!(request.argument));
        let reply = self.model.execute(&mut self.states.borrow_mut()[key], client, &f, &argument);
        convert(&json!([key, f, reply]))
    }

    fn is_unavailable(&self) -> bool {
        let id = self.last_id.get();
        self.shape.has_bursts() && (id + BURST.1 / 2) % BURST.1 < BURST.0
    }
}

fn convert<T: serde::de::DeserializeOwned>(value: &serde_json::Value) -> T {
    T::deserialize(value).unwrap()
}

/// Returns the events of a history with the final reads that `check` needs.
pub(crate) fn generate(
    model: Model,
    shape: Shape,
    check: &str,
    operations: i64,
    seed: u64,
) -> Vec<Event> {
    let states = vec![State::default(); if model.is_transactional() { 1 } else { shape.keys() }];
    let keys = Keys {
        model,
        shape,
        operations,
        last_id: Cell::new(0),
        states: RefCell::new(states),
        earlier: RefCell::default(),
    };
    let workload =
        Workload { seed, operations, clients: shape.clients(), timeouts: shape.timeouts() };
    let mut events = workload.run(&keys);
    for event in &mut events {
        let [key, _, value] = items(&event.value) else { panic!("no triple: {}", event.value) };
        event.key = (!model.is_transactional()).then(|| format!("k{key}"));
        event.value = value.clone();
    }
    if let Some(f) = model.final_read(check) {
        append_final_reads(&mut events, &keys, f);
    }
    events
}

fn append_final_reads(events: &mut Vec<Event>, keys: &Keys, f: &str) {
    let function: Function = convert(&json!(f));
    let nodes = if function == Function::ReadReplica { 3 } else { 1 };
    let (mut states, mut earlier) = (keys.states.take(), keys.earlier.take());
    for (key, node) in (0..states.len()).flat_map(|key| (1..=nodes).map(move |node| (key, node))) {
        let is_stale = keys.shape.is_faulty() && node == nodes;
        let state = if is_stale { &mut earlier[key] } else { &mut states[key] };
        let argument = json!((f == "poll").then_some(0));
        let reply = convert(&keys.model.execute(state, 0, f, &argument));
        for (kind, value) in [(Kind::Invoke, convert(&argument)), (Kind::Ok, reply)] {
            let last = events.last().unwrap().clone();
            events.push(Event {
                time: last.time + 1_000,
                process: Process::Client(u32::MAX / 2),
                kind,
                f: function.clone(),
                key: Some(format!("k{key}")),
                value,
                node: (nodes > 1).then(|| format!("n{node}")),
                ..last
            });
        }
    }
}
