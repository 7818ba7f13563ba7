//! Simulated queues, sets and counters, which give wrong replies at a chosen rate.

use std::collections::VecDeque;

use checker::model::ModelName;
use checker::{Function, History, Kind, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::simulator::{Request, System, Workload};

/// An object and the operations that clients send to it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Object {
    Fifo,
    /// An unordered queue; its drains always time out.
    Unordered {
        drains: bool,
    },
    /// A set, with this share of membership tests among its reads.
    Set {
        removes: bool,
        tests: f64,
    },
    /// A counter with amounts between these bounds, whose adds may return the new total.
    Counter {
        low: i64,
        high: i64,
        totals: bool,
    },
}

impl Object {
    pub(super) fn model(self) -> ModelName {
        match self {
            Object::Fifo => ModelName::FifoQueue,
            Object::Unordered { .. } => ModelName::UnorderedQueue,
            Object::Set { .. } => ModelName::Set,
            Object::Counter { .. } => ModelName::Counter,
        }
    }

    /// Simulates a run with this many distinct `values`, or with unique ones for zero.
    pub(super) fn history(self, workload: Workload, values: i64, fault_rate: f64) -> History {
        let store = Store { object: self, values, fault_rate, held: VecDeque::new(), sum: 0 };
        let mut events = workload.run(store);
        for event in events.iter_mut().filter(|it| it.f == Function::Drain && it.kind == Kind::Ok) {
            event.kind = Kind::Info;
        }
        // A process ends with its first timeout, so each operation gets its own.
        let mut open = std::collections::BTreeMap::new();
        for (line, event) in (0..).zip(&mut events) {
            if event.kind == Kind::Invoke {
                open.insert(event.process, line);
            }
            event.process = checker::Process::Client(open[&event.process]);
        }
        History::from_events(events).unwrap()
    }
}

struct Store {
    object: Object,
    values: i64,
    fault_rate: f64,
    held: VecDeque<i64>,
    sum: i64,
}

impl System for Store {
    fn request(&self, id: i64, rng: &mut ChaCha8Rng) -> Request {
        let value = if self.values == 0 { id } else { rng.random_range(1..=self.values) };
        let recent = Value::Int(if self.values == 0 { id - rng.random_range(0..4) } else { value });
        let (f, argument) = match (self.object, rng.random()) {
            (Object::Fifo | Object::Unordered { .. }, true) => {
                (Function::Enqueue, Value::Int(value))
            }
            (Object::Unordered { drains: true }, _) if rng.random_ratio(1, 8) => {
                (Function::Drain, Value::Nil)
            }
            (Object::Fifo | Object::Unordered { .. }, _) => (Function::Dequeue, Value::Nil),
            (Object::Set { removes: true, .. }, true) if rng.random() => (Function::Remove, recent),
            (Object::Set { .. }, true) => (Function::Add, Value::Int(value)),
            (Object::Set { tests, .. }, _) if rng.random_bool(tests) => (Function::Read, recent),
            (Object::Counter { low, high, .. }, true) => {
                (Function::Add, Value::Int(rng.random_range(low..=high)))
            }
            _ => (Function::Read, Value::Nil),
        };
        Request { f, argument }
    }

    fn execute(&mut self, _: usize, request: &Request, rng: &mut ChaCha8Rng) -> Value {
        let is_faulty = rng.random_bool(self.fault_rate);
        let (Request { f, argument }, held) = (request, &mut self.held);
        let any = rng.random_range(0..held.len().max(1));
        match (self.object, f, argument.number()) {
            (Object::Counter { totals, .. }, _, amount) => {
                self.sum += amount.unwrap_or(0);
                if amount.is_none() || totals {
                    return Value::Int(self.sum + i64::from(is_faulty) * rng.random_range(-2..=2));
                }
            }
            (_, Function::Enqueue, Some(value)) => held.push_back(value),
            (_, Function::Drain, _) => held.retain(|_| rng.random()),
            (object, Function::Dequeue, _) => {
                let taken = match if is_faulty { rng.random_range(0..6) } else { 6 } {
                    0 => held.front().copied(),
                    1 | 2 => None,
                    3 => held.pop_front().and(held.pop_front()),
                    6 if object == Object::Fifo => held.pop_front(),
                    _ => held.remove(any),
                };
                return taken.map_or(Value::Nil, Value::Int);
            }
            (_, Function::Read, Some(value)) => {
                return Value::Bool(held.contains(&value) != is_faulty);
            }
            (_, Function::Read, None) => {
                let shown = held.iter().enumerate().filter(|(at, _)| !is_faulty || *at != any);
                let mut shown: Vec<i64> = shown.map(|(_, value)| *value).collect();
                if is_faulty && self.values > 0 && rng.random() {
                    shown.push(rng.random_range(1..=self.values));
                }
                shown.sort_unstable();
                shown.dedup();
                return Value::Set(shown);
            }
            (_, _, value) => {
                held.retain(|other| Some(*other) != value);
                held.extend(value.filter(|_| *f == Function::Add));
            }
        }
        if *f == Function::Add { Value::Nil } else { argument.clone() }
    }
}
