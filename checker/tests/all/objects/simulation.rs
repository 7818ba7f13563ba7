//! Runs concurrent clients against a simulated server. Requests fail, time out before or after
//! they take effect, arrive long after their timeout, and are cut off by crashes.

use checker::{History, Options};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

pub(super) const CLIENTS: usize = 3;
/// The time between two events.
const TICK_MS: u64 = 10;

/// A server with its clients. Process `p` belongs to client `p % CLIENTS`.
pub(super) trait System: Default {
    /// A request, with room for its result.
    type Call: Clone;
    const HAS_FINAL_TIMEOUTS: bool = false;

    fn request(&mut self, world: &mut World, process: usize) -> Self::Call;
    /// Executes the call and fills in its result. Returns false if it needs more time.
    fn apply(&mut self, world: &mut World, op: &mut Op<Self::Call>) -> bool;
    /// Reacts to what the client has recorded.
    fn complete(&mut self, _world: &mut World, _op: &Op<Self::Call>) {}
    /// Restarts the server, which also happens before the final reads.
    fn restart(&mut self, _world: &mut World) {}
    /// Returns the final read that follows those in `so_far`.
    fn final_request(_so_far: &[Op<Self::Call>]) -> Option<Self::Call> {
        None
    }
    /// Changes a result at random.
    fn garble(call: &mut Self::Call, world: &mut World);
    fn format(op: &Op<Self::Call>) -> Edn;
}

/// An operation as text. Further fields may follow each part.
pub(super) struct Edn {
    pub(super) f: String,
    pub(super) argument: String,
    pub(super) result: String,
}

impl Edn {
    pub(super) fn new(f: &str, argument: &dyn ToString, result: &dyn ToString) -> Edn {
        Edn { f: f.to_owned(), argument: argument.to_string(), result: result.to_string() }
    }
}

pub(super) fn or_nil(value: Option<i64>) -> String {
    value.map_or("nil".to_owned(), |value| value.to_string())
}

pub(super) fn vector(items: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", items.into_iter().collect::<Vec<_>>().join(" "))
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Outcome {
    Ok,
    Fail,
    Info,
}

#[derive(Clone)]
pub(super) struct Op<C> {
    pub(super) process: usize,
    pub(super) invoked_ms: u64,
    pub(super) completed_ms: u64,
    pub(super) outcome: Outcome,
    pub(super) is_final: bool,
    pub(super) call: C,
}

impl<C> Op<C> {
    pub(super) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    pub(super) fn precedes(&self, other: &Op<C>) -> bool {
        self.is_ok() && self.completed_ms < other.invoked_ms
    }
}

/// The clock, the random source, and how the system behaves.
pub(super) struct World {
    rng: ChaCha8Rng,
    pub(super) now_ms: u64,
    /// The chance of a timeout at each step of a request.
    pub(super) trouble_rate: f64,
    behaviours: Vec<&'static str>,
    pub(super) defect: Option<&'static str>,
    last_value: i64,
}

impl World {
    pub(super) fn new(seed: u64, allowed: &[&'static str]) -> World {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let behaviours = allowed.iter().copied().filter(|_| rng.random()).collect();
        World { rng, now_ms: 0, trouble_rate: 0.03, behaviours, defect: None, last_value: 0 }
    }

    pub(super) fn always(&self, behaviour: &str) -> bool {
        self.behaviours.contains(&behaviour) || self.defect == Some(behaviour)
    }

    pub(super) fn sometimes(&mut self, behaviour: &str) -> bool {
        self.always(behaviour) && self.chance(0.4)
    }

    pub(super) fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    pub(super) fn index(&mut self, length: usize) -> usize {
        self.rng.random_range(0..length)
    }

    pub(super) fn between(&mut self, low: i64, high: i64) -> i64 {
        self.rng.random_range(low..=high)
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.index(items.len())]
    }

    pub(super) fn new_value(&mut self) -> i64 {
        self.last_value += 1;
        self.last_value
    }

    /// Returns a value that was used, or nil.
    pub(super) fn any_value(&mut self) -> Option<i64> {
        Some(self.between(0, self.last_value)).filter(|value| *value > 0)
    }

    /// Drops, repeats or swaps one of `items`.
    pub(super) fn garble_list<T: Copy>(&mut self, items: &mut Vec<T>) {
        if items.is_empty() {
            return;
        }
        let (one, other) = (self.index(items.len()), self.index(items.len()));
        match self.index(4) {
            0 => items.insert(one, items[other]),
            1 => items.swap(one, other),
            _ => _ = items.remove(one),
        }
    }

    fn invoke<C>(&mut self, process: usize, call: C) -> Op<C> {
        self.now_ms += TICK_MS;
        let (invoked_ms, outcome) = (self.now_ms, Outcome::Ok);
        Op { process, invoked_ms, completed_ms: 0, outcome, is_final: false, call }
    }
}

struct Pending<C> {
    op: Op<C>,
    is_applied: bool,
}

struct Simulation<'w, S: System> {
    world: &'w mut World,
    system: S,
    processes: [usize; CLIENTS],
    pending: [Option<Pending<S::Call>>; CLIENTS],
    /// Requests that have timed out, and are still in the network.
    delayed: Vec<Op<S::Call>>,
    completed: Vec<Op<S::Call>>,
}

/// Returns `length` operations and the final reads, in order of invocation.
pub(super) fn simulate<S: System>(world: &mut World, length: usize) -> Vec<Op<S::Call>> {
    let (system, pending, delayed, completed) = Default::default();
    let mut simulation =
        Simulation::<S> { world, system, processes: [0, 1, 2], pending, delayed, completed };
    while simulation.completed.len() < length {
        let started = simulation.completed.len() + simulation.pending.iter().flatten().count();
        // One client is slow, so that whole operations of the others fit within its own.
        let client = simulation.world.pick(&[0, 0, 0, 0, 1, 1, 2]);
        simulation.step_client(client, started < length);
        simulation.step_network();
    }
    simulation.read_finally();
    simulation.completed.sort_by_key(|op| op.invoked_ms);
    simulation.completed
}

impl<S: System> Simulation<'_, S> {
    fn step_client(&mut self, client: usize, may_start: bool) {
        let Some(Pending { mut op, is_applied }) = self.pending[client].take() else {
            self.pending[client] = may_start.then(|| {
                let call = self.system.request(self.world, self.processes[client]);
                Pending { op: self.world.invoke(self.processes[client], call), is_applied: false }
            });
            return;
        };
        if self.world.chance(self.world.trouble_rate) {
            self.delayed.extend((!is_applied).then(|| Op { outcome: Outcome::Info, ..op.clone() }));
            self.complete(op, Outcome::Info);
        } else if is_applied {
            self.complete(op, Outcome::Ok);
        } else if self.world.chance(self.world.trouble_rate / 2.0) {
            self.complete(op, Outcome::Fail);
        } else {
            let is_applied = self.system.apply(self.world, &mut op);
            self.pending[client] = Some(Pending { op, is_applied });
        }
    }

    fn step_network(&mut self) {
        if self.world.chance(0.1)
            && let Some(mut late) = self.delayed.pop()
        {
            self.system.apply(self.world, &mut late);
        }
        if self.world.chance(self.world.trouble_rate / 10.0) {
            for pending in std::mem::take(&mut self.pending).into_iter().flatten() {
                self.complete(pending.op, Outcome::Info);
            }
            self.system.restart(self.world);
        }
    }

    fn read_finally(&mut self) {
        self.system.restart(self.world);
        let first = self.completed.len();
        while let Some(call) = S::final_request(&self.completed[first..]) {
            let mut op = Op { is_final: true, ..self.world.invoke(self.processes[0], call) };
            while !self.system.apply(self.world, &mut op) {}
            let times_out = S::HAS_FINAL_TIMEOUTS && self.world.chance(self.world.trouble_rate);
            self.complete(op, if times_out { Outcome::Info } else { Outcome::Ok });
        }
    }

    fn complete(&mut self, op: Op<S::Call>, outcome: Outcome) {
        self.world.now_ms += TICK_MS;
        let op = Op { completed_ms: self.world.now_ms, outcome, ..op };
        if outcome == Outcome::Info {
            self.processes[op.process % CLIENTS] += CLIENTS;
        }
        self.system.complete(self.world, &op);
        self.completed.push(op);
    }
}

pub(super) fn to_edn<S: System>(ops: &[Op<S::Call>]) -> String {
    let mut lines = std::collections::BTreeMap::new();
    for op in ops {
        let Edn { f, argument, result } = S::format(op);
        let (process, mark) = (op.process, if op.is_final { " :final? true" } else { "" });
        let outcome = ["ok", "fail", "info"][op.outcome as usize];
        for (ms, kind, value) in
            [(op.invoked_ms, "invoke", argument), (op.completed_ms, outcome, result)]
        {
            let fields = format!(":process {process} :type :{kind} :f :{f} :value {value}{mark}");
            lines.insert(ms, format!("{{:time {ms}000000 {fields}}}\n"));
        }
    }
    lines.into_values().collect()
}

pub(super) fn parse(text: &str) -> History {
    History::read(text.as_bytes(), &Options::default())
        .unwrap_or_else(|error| panic!("{error}\n{text}"))
}
