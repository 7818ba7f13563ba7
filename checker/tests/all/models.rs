//! Generates histories for every model, and defines the behaviour of each model a second time.
//!
//! [`Kind::apply`] is the sequential specification on recorded operations and plain values. It
//! shares no code with the crate's models.

use std::collections::BTreeSet;

use checker::model::{FailedCas, ModelName};
use checker::{Event, Function, History, Kind as Phase, Operation, Outcome, Process, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// The kind of object that a generated history uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Register(FailedCas),
    Texts,
    Lists,
    Set,
    Counter,
    Growing,
    Queue,
    Unordered,
    Lock,
    Mutex,
}

/// The state of any kind of object.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct State {
    value: Option<i64>,
    pieces: Vec<String>,
    elements: BTreeSet<i64>,
    sum: i64,
    queue: Vec<i64>,
    holder: Option<u32>,
}

impl Kind {
    pub(crate) fn model(self) -> ModelName {
        match self {
            Kind::Register(_) => ModelName::Register,
            Kind::Texts | Kind::Lists => ModelName::KeyValue,
            Kind::Set => ModelName::Set,
            Kind::Counter => ModelName::Counter,
            Kind::Growing => ModelName::GrowOnlyCounter,
            Kind::Queue => ModelName::FifoQueue,
            Kind::Unordered => ModelName::UnorderedQueue,
            Kind::Lock => ModelName::Lock,
            Kind::Mutex => ModelName::Mutex,
        }
    }

    /// Returns the state after `f` and its reply, or `None` if `f` is impossible in `state`.
    fn serve(
        self,
        state: &State,
        process: u32,
        f: &Function,
        argument: &Value,
    ) -> Option<(State, Value)> {
        let mut next = state.clone();
        let mut reply = argument.clone();
        let piece = |argument: &Value| match argument {
            Value::Text(text) => text.clone(),
            other => other.to_string(),
        };
        match (self, f, argument) {
            (Kind::Register(_), Function::Write, Value::Int(value)) => next.value = Some(*value),
            (Kind::Register(_), Function::Delete, _) => next.value = None,
            (Kind::Register(_), Function::Read, _) => {
                reply = state.value.map_or(Value::Nil, Value::Int);
            }
            (Kind::Register(_), Function::Cas, Value::Set(pair)) => {
                if state.value != Some(pair[0]) {
                    return None;
                }
                next.value = Some(pair[1]);
            }
            (Kind::Texts | Kind::Lists, Function::Write, value) => next.pieces = vec![piece(value)],
            (Kind::Texts | Kind::Lists, Function::Append, value) => next.pieces.push(piece(value)),
            (Kind::Texts | Kind::Lists, Function::Delete, _) => next.pieces.clear(),
            (Kind::Texts, Function::Read, _) => reply = Value::Text(state.pieces.concat()),
            (Kind::Lists, Function::Read, _) => {
                reply = Value::Set(state.pieces.iter().map(|p| p.parse().unwrap()).collect());
            }
            (Kind::Set, Function::Add, Value::Int(element)) => _ = next.elements.insert(*element),
            (Kind::Set, Function::Remove, Value::Int(element)) => _ = next.elements.remove(element),
            (Kind::Set, Function::Read, Value::Int(element)) => {
                reply = Value::Bool(state.elements.contains(element));
            }
            (Kind::Set, Function::Read, _) => {
                reply = Value::Set(state.elements.iter().copied().collect());
            }
            (Kind::Counter | Kind::Growing, Function::Add, Value::Int(amount)) => {
                next.sum += amount;
            }
            (Kind::Counter | Kind::Growing, Function::Read, _) => reply = Value::Int(state.sum),
            (Kind::Queue, Function::Enqueue, Value::Int(value)) => next.queue.push(*value),
            (Kind::Unordered, Function::Enqueue, Value::Int(value)) => {
                next.queue.push(*value);
                next.queue.sort_unstable();
            }
            (Kind::Queue | Kind::Unordered, Function::Dequeue, _) => {
                let first = (!next.queue.is_empty()).then(|| next.queue.remove(0));
                reply = first.map_or(Value::Nil, Value::Int);
            }
            (Kind::Lock | Kind::Mutex, Function::Acquire, _) => {
                if state.holder.is_some() {
                    return None;
                }
                next.holder = Some(process);
            }
            (Kind::Lock | Kind::Mutex, Function::Release, _) => {
                let own = state.holder == Some(process) || self == Kind::Mutex;
                if !own || state.holder.is_none() {
                    return None;
                }
                next.holder = None;
            }
            other => panic!("unsupported operation: {other:?}"),
        }
        Some((next, reply))
    }

    /// Returns every possible state after `operation`; none if it cannot have happened as recorded.
    pub(crate) fn after(self, state: &State, operation: &Operation) -> Vec<State> {
        if (self, &operation.f) != (Kind::Unordered, &Function::Dequeue) {
            return self.apply(state, operation).into_iter().collect();
        }
        let is_taken = |value: &i64| match operation.reply() {
            Some(reply) => *reply == Value::Int(*value),
            None => true,
        };
        let without = |at: usize| {
            let mut next = state.clone();
            next.queue.remove(at);
            next
        };
        let places = 0..state.queue.len();
        let taken = places.filter(|at| is_taken(&state.queue[*at])).map(without);
        let finds_nothing = state.queue.is_empty() && operation.reply().is_none_or(Value::is_nil);
        taken.chain(finds_nothing.then(|| state.clone())).collect()
    }

    /// Returns the state after `operation`, if it can have happened as recorded.
    fn apply(self, state: &State, operation: &Operation) -> Option<State> {
        let Operation { process, f, argument, .. } = operation;
        match &operation.outcome {
            Outcome::Info => Some(self.serve(state, *process, f, argument)?.0),
            Outcome::Ok(reply) => {
                let (next, served) = self.serve(state, *process, f, argument)?;
                let tells = matches!(f, Function::Read | Function::Dequeue);
                (!tells || served == *reply).then_some(next)
            }
            Outcome::Fail => match argument {
                Value::Set(pair) => (state.value != Some(pair[0])).then(|| state.clone()),
                _ => panic!("failed operations other than cas need no explanation"),
            },
        }
    }

    /// Whether an order must explain `operation`.
    pub(crate) fn counts(self, operation: &Operation) -> bool {
        let observes = self == Kind::Register(FailedCas::ObservedDifference);
        let failed = operation.outcome == Outcome::Fail;
        !failed || observes && operation.f == Function::Cas
    }

    fn ask(self, rng: &mut ChaCha8Rng, fresh: i64) -> (Function, Value) {
        let small = rng.random_range(1..4);
        let unique = rng.random_bool(0.6);
        let value = if unique { fresh } else { small };
        let piece =
            if self == Kind::Lists { Value::Int(value) } else { Value::Text(format!("<{value}>")) };
        match (self, rng.random_range(0..8)) {
            (Kind::Register(_), 0 | 1) => (Function::Write, Value::Int(small)),
            (Kind::Register(_), 2..=4) => {
                (Function::Cas, Value::Set(vec![small, rng.random_range(1..4)]))
            }
            (Kind::Register(_), 5) => (Function::Delete, Value::Nil),
            (Kind::Texts | Kind::Lists, 0..=3) => (Function::Append, piece),
            (Kind::Texts, 4) => (Function::Write, piece),
            (Kind::Texts | Kind::Lists, 5) if rng.random_bool(0.3) => {
                (Function::Delete, Value::Nil)
            }
            (Kind::Set, 0..=2) | (Kind::Growing, 0..=3) => (Function::Add, Value::Int(small)),
            (Kind::Set, 3 | 4) => (Function::Remove, Value::Int(small)),
            (Kind::Set, 5) => (Function::Read, Value::Int(small)),
            (Kind::Counter, 0..=3) => (Function::Add, Value::Int(small - 2)),
            (Kind::Queue, 0..=3) => (Function::Enqueue, Value::Int(value)),
            // With repeated values, it is not always possible to tell what an unanswered dequeue
            // took.
            (Kind::Unordered, 0..=3) => (Function::Enqueue, Value::Int(fresh)),
            (Kind::Queue | Kind::Unordered, _) => (Function::Dequeue, Value::Nil),
            (Kind::Lock | Kind::Mutex, 0..=4) => (Function::Acquire, Value::Nil),
            (Kind::Lock | Kind::Mutex, _) => (Function::Release, Value::Nil),
            _ => (Function::Read, Value::Nil),
        }
    }

    /// Returns a random reply to `f`, which may be correct.
    fn lie(self, rng: &mut ChaCha8Rng, truth: &Value, most: i64) -> Value {
        let mut several = |lowest: i64| -> Vec<i64> {
            (lowest..most.max(3)).filter(|_| rng.random_bool(0.4)).collect()
        };
        match (self, truth) {
            (_, Value::Bool(held)) => Value::Bool(!held),
            (Kind::Texts, _) => {
                let words: Vec<String> =
                    several(1).iter().map(|value| format!("<{value}>")).collect();
                Value::Text(words.concat())
            }
            (Kind::Lists | Kind::Set, _) => Value::Set(several(1)),
            (Kind::Counter | Kind::Growing, Value::Int(sum)) => {
                Value::Int(sum + rng.random_range(-1..=1))
            }
            _ if rng.random_bool(0.2) => Value::Nil,
            _ => Value::Int(rng.random_range(1..most.max(4))),
        }
    }
}

/// Parameters of a generated history: like `support::Plan`, but for all kinds of objects.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tale {
    pub(crate) kind: Kind,
    pub(crate) operations: usize,
    pub(crate) clients: u32,
    /// Per thousand completions, how many are `info`; per thousand replies, how many are random.
    pub(crate) info: u32,
    pub(crate) lies: u32,
}

struct Open {
    process: u32,
    f: Function,
    argument: Value,
    /// The reply, once the operation took effect; an error if it could not.
    effect: Option<Result<Value, Refused>>,
}

/// The operation was impossible at that moment.
struct Refused;

impl Tale {
    pub(crate) fn tell(self, rng: &mut ChaCha8Rng) -> History {
        let mut state = State::default();
        let (mut open, mut idle) = (Vec::<Open>::new(), (0..self.clients).collect::<Vec<u32>>());
        let (mut asked, mut next, mut processes) = (0, 1, self.clients);
        let mut events = Vec::new();
        while asked < self.operations || !open.is_empty() {
            let lot = rng.random_range(0..3);
            if lot == 0 && asked < self.operations && !idle.is_empty() {
                let process = idle.swap_remove(rng.random_range(0..idle.len()));
                let (f, argument) = self.kind.ask(rng, next);
                (asked, next) = (asked + 1, next + 1);
                events.push((process, Phase::Invoke, f.clone(), argument.clone()));
                open.push(Open { process, f, argument, effect: None });
            } else if lot > 0 && !open.is_empty() {
                let at = rng.random_range(0..open.len());
                let of = &mut open[at];
                let info = lot == 2 && rng.random_range(0..1000) < self.info;
                if of.effect.is_none() && !info {
                    let served = self.kind.serve(&state, of.process, &of.f, &of.argument);
                    let served = served.map(|(after, reply)| {
                        state = after;
                        reply
                    });
                    of.effect = Some(served.ok_or(Refused));
                }
                if lot == 2 {
                    let Open { process, f, argument, effect } = open.swap_remove(at);
                    let lies = rng.random_range(0..1000) < self.lies;
                    let (phase, value) = match effect {
                        None => (Phase::Info, Value::Nil),
                        _ if info => (Phase::Info, Value::Nil),
                        Some(Ok(truth))
                            if lies && matches!(f, Function::Read | Function::Dequeue) =>
                        {
                            (Phase::Ok, self.kind.lie(rng, &truth, next))
                        }
                        Some(Err(Refused)) if lies => (Phase::Ok, argument),
                        Some(Ok(truth)) => (Phase::Ok, truth),
                        Some(Err(Refused)) => (Phase::Fail, Value::Nil),
                    };
                    if phase == Phase::Info {
                        processes += 1;
                    }
                    idle.push(if phase == Phase::Info { processes - 1 } else { process });
                    events.push((process, phase, f, value));
                }
            }
        }
        recorded(events)
    }
}

pub(crate) fn recorded(events: Vec<(u32, Phase, Function, Value)>) -> History {
    let event = |(at, (process, kind, f, value)): (usize, (u32, Phase, Function, Value))| Event {
        time: at as u64 * 1_000,
        process: Process::Client(process),
        kind,
        f,
        key: Some("k:1".to_owned()),
        value,
        node: None,
        version: None,
        error: None,
        waited: 0,
    };
    let events = events.into_iter().enumerate().map(event);
    History::from_events(events).expect("generated histories are well-formed")
}
