//! Generates histories of transactions from a simulated database, for benchmarks and tests.

use std::collections::{BTreeMap, VecDeque};

use checker::{Event, Function, Isolation, Kind, Process, Value};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// What keys hold.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Data {
    Lists,
    Registers,
    /// Registers whose replies have the version of each value.
    VersionedRegisters,
}

/// The parameters of a history.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    pub(crate) seed: u64,
    pub(crate) data: Data,
    /// What the database keeps.
    pub(crate) isolation: Isolation,
    pub(crate) transactions: usize,
    pub(crate) clients: usize,
    /// The fewest and the most steps of a transaction.
    pub(crate) steps: (usize, usize),
    /// How many keys are in use at a time.
    pub(crate) keys: usize,
    /// After this many writes a key is replaced by a new one.
    pub(crate) writes_per_key: i64,
    /// How many commits a transaction that only reads may be behind.
    pub(crate) lag: i64,
    /// Of a thousand transactions, how many end as `info`, and how many more abort.
    pub(crate) crashed: u32,
    pub(crate) aborted: u32,
}

impl Default for Plan {
    fn default() -> Plan {
        Plan {
            seed: 1,
            data: Data::Lists,
            isolation: Isolation::Serializable,
            transactions: 1_000,
            clients: 30,
            steps: (4, 4),
            keys: 10,
            writes_per_key: 32,
            lag: 0,
            crashed: 10,
            aborted: 0,
        }
    }
}

/// A step: its key, and the value that it writes or `None` for a read.
type Step = (i64, Option<i64>);

/// A transaction that has not ended.
struct Running {
    process: u32,
    steps: Vec<Step>,
    /// The steps done so far, with their results.
    done: Vec<Vec<Value>>,
    /// The number of commits that it sees.
    snapshot: Option<i64>,
    has_committed: Option<bool>,
}

struct Database {
    plan: Plan,
    rng: ChaCha8Rng,
    /// For each key, its values with the numbers of their commits.
    logs: BTreeMap<i64, Vec<(i64, i64)>>,
    commits: i64,
    /// The keys in use, each with the number of writes asked.
    active: Vec<(i64, i64)>,
    next_key: i64,
}

impl Plan {
    /// Calls `record` with each event of the history.
    pub(crate) fn generate(self, mut record: impl FnMut(Event)) {
        let (next_key, rng) =
            (i64::try_from(self.keys).unwrap(), ChaCha8Rng::seed_from_u64(self.seed));
        let active = (0..next_key).map(|key| (key, 0)).collect();
        let mut database =
            Database { plan: self, rng, logs: BTreeMap::new(), commits: 0, active, next_key };
        let mut processes = 0..;
        let mut idle: VecDeque<u32> = processes.by_ref().take(self.clients).collect();
        let (mut running, mut left, mut time) = (Vec::<Running>::new(), self.transactions, 0);
        while left > 0 || !running.is_empty() {
            time += 1_000;
            let at =
                database.rng.random_range(0..running.len() + usize::from(left > 0) * idle.len());
            if at >= running.len() {
                let transaction = database.invoke(idle.pop_front().unwrap());
                record(event(
                    time,
                    transaction.process,
                    Kind::Invoke,
                    asked(&transaction, self.data),
                ));
                running.push(transaction);
                left -= 1;
            } else if let Some(has_committed) = running[at].has_committed {
                let transaction = running.swap_remove(at);
                let (process, asked) = (transaction.process, asked(&transaction, self.data));
                let (kind, value) = match has_committed {
                    _ if database.rng.random_ratio(self.crashed, 1_000) => (Kind::Info, asked),
                    true => (Kind::Ok, transaction.done),
                    false => (Kind::Fail, asked),
                };
                record(event(time, process, kind, value));
                idle.push_back(if kind == Kind::Info {
                    processes.next().unwrap()
                } else {
                    process
                });
            } else {
                database.advance(&mut running[at]);
            }
        }
    }
}

/// Returns an event of a transaction with these steps.
pub(crate) fn event(time: u64, process: u32, kind: Kind, steps: Vec<Vec<Value>>) -> Event {
    Event {
        time,
        process: Process::Client(process),
        kind,
        f: Function::Txn,
        key: None,
        value: Value::List(steps.into_iter().map(Value::List).collect()),
        node: None,
        version: None,
        error: None,
        waited: 0,
    }
}

fn asked(transaction: &Running, data: Data) -> Vec<Vec<Value>> {
    transaction.steps.iter().map(|step| parts(*step, data)).collect()
}

fn parts((key, value): Step, data: Data) -> Vec<Value> {
    let write = if data == Data::Lists { "append" } else { "w" };
    let name = Value::Text(if value.is_some() { write } else { "r" }.to_owned());
    vec![name, Value::Int(key), value.map_or(Value::Nil, Value::Int)]
}

impl Database {
    fn invoke(&mut self, process: u32) -> Running {
        let count = self.rng.random_range(self.plan.steps.0..=self.plan.steps.1);
        let steps = (0..count).map(|_| self.step()).collect();
        Running { process, steps, done: Vec::new(), snapshot: None, has_committed: None }
    }

    fn step(&mut self) -> Step {
        let active = &mut self.active[self.rng.random_range(0..self.plan.keys)];
        if self.rng.random() {
            return (active.0, None);
        }
        if active.1 == self.plan.writes_per_key {
            *active = (self.next_key, 0);
            self.next_key += 1;
        }
        active.1 += 1;
        (active.0, Some(active.1))
    }

    /// Does the next part of `transaction`: all of it, its snapshot, one step or its commit.
    fn advance(&mut self, transaction: &mut Running) {
        let is_read_only = transaction.steps.iter().all(|step| step.1.is_none());
        let lag = if is_read_only { self.rng.random_range(0..=self.plan.lag) } else { 0 };
        let snapshot = *transaction.snapshot.get_or_insert(self.commits - lag);
        let was_done = transaction.done.len() == transaction.steps.len();
        while transaction.done.len() < transaction.steps.len() {
            if self.plan.isolation < Isolation::Snapshot {
                return self.run_step(transaction, self.commits);
            }
            self.run_step(transaction, snapshot);
        }
        if was_done || self.plan.isolation == Isolation::Serializable {
            transaction.has_committed = Some(self.commit(transaction, snapshot));
        }
    }

    fn run_step(&mut self, transaction: &mut Running, snapshot: i64) {
        let (before, (key, value)) = (
            &transaction.steps[..transaction.done.len()],
            transaction.steps[transaction.done.len()],
        );
        let mut parts = parts((key, value), self.plan.data);
        let is_dirty = self.plan.isolation == Isolation::ReadUncommitted;
        let log = self.logs.entry(key).or_default();
        if let Some(value) = value {
            log.extend(is_dirty.then_some((self.commits, value)));
        } else {
            let seen = &log[..log.partition_point(|(commit, _)| *commit <= snapshot)];
            let own = before.iter().filter(|step| step.0 == key && !is_dirty).filter_map(|it| it.1);
            let mut all = seen
                .iter()
                .map(|(commit, value)| (Some(*commit), *value))
                .chain(own.map(|it| (None, it)));
            if self.plan.data == Data::Lists {
                parts[2] = Value::Set(all.map(|(_, value)| value).collect());
            } else if let Some((commit, value)) = all.next_back() {
                parts[2] = Value::Int(value);
                parts.extend(
                    commit.filter(|_| self.plan.data == Data::VersionedRegisters).map(Value::Int),
                );
            }
        }
        transaction.done.push(parts);
    }

    /// Commits `transaction`, unless it aborts by chance or because of a conflict.
    fn commit(&mut self, transaction: &mut Running, snapshot: i64) -> bool {
        let reads_own = |key: i64| {
            let mut later =
                transaction.steps.iter().skip_while(|step| step.0 != key || step.1.is_none());
            later.any(|step| *step == (key, None))
        };
        let conflicts = |(key, value): &Step| {
            // Without snapshots, only an append that was read back holds a place in its list.
            let is_held = self.plan.isolation >= Isolation::Snapshot || reads_own(*key);
            value.is_some()
                && is_held
                && self.logs[key].last().is_some_and(|last| last.0 > snapshot)
        };
        let is_dirty = self.plan.isolation == Isolation::ReadUncommitted;
        let has_conflict = !is_dirty && transaction.steps.iter().any(conflicts);
        if has_conflict || self.rng.random_ratio(self.plan.aborted, 1_000) {
            return false;
        }
        self.commits += 1;
        for ((key, value), parts) in transaction.steps.iter().zip(&mut transaction.done) {
            let Some(value) = value.filter(|_| !is_dirty) else { continue };
            self.logs.entry(*key).or_default().push((self.commits, value));
            if self.plan.data == Data::VersionedRegisters {
                parts.push(Value::Int(self.commits));
            }
        }
        true
    }
}
