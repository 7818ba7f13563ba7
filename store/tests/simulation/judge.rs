//! Checks the guarantees of the store after a run:
//!
//! - Registers are linearizable. The project's own checker decides this, as for a real run. A read
//!   of a deleted register counts as a read of the write that deleted it, which its tag identifies,
//!   so that every value is unique and the verdict exact. A read that finds no record counts as a
//!   read of the last forgotten delete: by then all replicas had that tombstone, so no later read
//!   may find anything older.
//! - No acknowledged sibling is lost, unless a client that had *read* it requested a write.
//! - Values that an acknowledged write has overwritten or deleted do not return.
//! - A write that definitely failed never left a trace on any disk.
//! - In the end all replicas have equal records.
//!
//! Two more are checked during the run (see `witness`): an acknowledgement requires a quorum of
//! disks with the write, and dots are unique.

use std::collections::{BTreeMap, BTreeSet};

use checker::{Checker, Event, Function, History, Kind, Linearizability, Process, Value, Verdict};
use store::Policy;
use store::replication::request::Outcome as Reply;
use store::replication::version::{Encoded, Record};

use crate::cluster::NODES;
use crate::letter::Key;
use crate::operation::{Asked, Operation, Outcome};
use crate::plan::{KEYS, name};
use crate::witness::number;
use crate::world::World;

fn value_of(number: u64) -> Value {
    Value::Int(number.try_into().expect("a run has few operations"))
}

fn siblings() -> impl Iterator<Item = Key> {
    (0..KEYS.len()).filter(|key| KEYS[*key].policy == Policy::Siblings)
}

impl World {
    /// Violations found in the replicas' records.
    pub(crate) fn judge_replicas(&self) -> Vec<String> {
        let mut violations: Vec<String> =
            self.divergent().into_iter().map(|key| self.difference(key)).collect();
        for key in siblings() {
            for node in self.cluster.primaries(key).iter().copied() {
                violations.extend(self.judge_siblings(key, self.nodes[node].disk.copies.get(&key)));
            }
        }
        violations
    }

    /// Violations found in the answers to clients; `last` are the last reads of all keys.
    pub(crate) fn judge_answers(&self, last: &[usize]) -> Vec<String> {
        let mut violations = self.check_registers();
        for key in siblings() {
            let read = &self.clients.operations[last[key]];
            let Outcome::Ok(Reply::Read(read)) = &read.outcome else {
                unreachable!("the last reads succeeded")
            };
            violations
                .extend(self.judge_siblings(key, read.as_ref().map(Encoded::record).as_deref()));
        }
        violations.extend(self.judge_failures());
        violations
    }

    /// Violations found in the answers about registers, under consensus or not.
    pub(crate) fn check_registers(&self) -> Vec<String> {
        match self.plan.has_consensus {
            true if (0..KEYS.len()).any(|key| {
                self.plan.is_under_consensus(key) && self.corruption.forfeited.contains(&key)
            }) =>
            {
                Vec::new()
            }
            true => self.check_consensus(),
            false => self.judge_registers(),
        }
    }

    fn difference(&self, key: Key) -> String {
        let held = self.cluster.primaries(key).iter().copied().map(|node| {
            let copy = self.nodes[node].disk.copies.get(&key);
            format!("n{}: {}", node + 1, copy.map_or("nothing".into(), Record::version))
        });
        let held: Vec<String> = held.collect();
        format!("{}: the replicas differ in the end: {}", name(key), held.join(", "))
    }

    fn of_key(&self, key: Key) -> impl Iterator<Item = &Operation> {
        self.clients.operations.iter().filter(move |operation| operation.key == key)
    }

    /// Violations found in the siblings that a replica holds, or that the last read returned.
    fn judge_siblings(&self, key: Key, held: Option<&Record>) -> Vec<String> {
        if self.careless.forfeited.contains(&key) || self.corruption.forfeited.contains(&key) {
            return Vec::new();
        }
        let values = held.map_or_default(Record::values);
        let live: BTreeSet<u64> = values.iter().map(|value| number(value)).collect();
        let overwritten: BTreeSet<u64> =
            self.of_key(key).flat_map(Operation::saw).copied().collect();
        let written = || self.of_key(key).filter(|operation| operation.is_written());
        let lost = written()
            .filter_map(Operation::value)
            .filter(|value| !live.contains(value) && !overwritten.contains(value))
            .map(|value| format!("{}: {value} was acknowledged, and is lost", name(key)));
        let back = written()
            .flat_map(|operation| operation.saw().iter().map(move |value| (operation, value)))
            .filter(|(_, value)| live.contains(value) && !self.careless.may_be_stale.contains(&key))
            .map(|(by, value)| {
                format!("{}: {value} was overwritten by {} and is back", name(key), by.number)
            });
        lost.chain(back).collect()
    }

    fn judge_failures(&self) -> impl Iterator<Item = String> {
        let failed = self.clients.operations.iter().filter(|operation| operation.has_failed());
        let seen = failed.filter(|operation| self.witness.has_seen(operation.number));
        seen.map(|Operation { key, number, outcome, .. }| {
            format!("{}: the write of {number} left a trace, and yet: {outcome:?}", name(*key))
        })
    }

    /// Whether `key` is a register that no accident has exempted from the check.
    fn is_linearizable(&self, key: Key) -> bool {
        self.plan.policy(key) == Policy::Register && !self.careless.may_be_stale.contains(&key)
    }

    fn judge_registers(&self) -> Vec<String> {
        if !(0..KEYS.len()).any(|key| self.is_linearizable(key)) {
            return Vec::new();
        }
        let (history, mut violations) = self.history();
        let finding = Linearizability::register("register").check(&history);
        if finding.verdict() != Verdict::Valid {
            violations.push(format!("register: {}: {}", finding.verdict(), finding.summary));
            violations.extend(finding.anomalies.into_iter().map(|anomaly| {
                format!(
                    "{}: {}: {}",
                    anomaly.key.unwrap_or_default(),
                    anomaly.name,
                    anomaly.because
                )
            }));
        }
        violations
    }

    /// The clients' operations on registers, as a harness would record them, and answers that are
    /// impossible in any history.
    fn history(&self) -> (History, Vec<String>) {
        let (mut events, mut violations) = (Vec::new(), Vec::new());
        // A process that does not know the result of its operation ends; a new one replaces it.
        let mut processes: BTreeMap<usize, u32> = BTreeMap::new();
        let mut fresh = 0;
        for (time, operation, begins) in &self.clients.story {
            let operation = &self.clients.operations[*operation];
            if !self.is_linearizable(operation.key) {
                continue;
            }
            let process = *processes.entry(operation.client).or_insert_with(|| {
                fresh += 1;
                fresh
            });
            let (f, argument) = match operation.asked {
                Asked::Read => (Function::Read, Value::Nil),
                Asked::Write { .. } => (Function::Write, value_of(operation.number)),
            };
            let (kind, value) = match &operation.outcome {
                _ if *begins => (Kind::Invoke, argument),
                Outcome::Ok(Reply::Read(record)) => {
                    match self
                        .shown(record.as_ref().map(Encoded::record).as_deref(), operation.forgotten)
                    {
                        Ok(value) => (Kind::Ok, value),
                        Err(violation) => {
                            violations.push(violation);
                            (Kind::Info, Value::Nil)
                        }
                    }
                }
                Outcome::Ok(Reply::Written(_)) => (Kind::Ok, argument),
                Outcome::Fail(_) => (Kind::Fail, Value::Nil),
                Outcome::Info(_) | Outcome::Open => (Kind::Info, Value::Nil),
            };
            if kind == Kind::Info {
                processes.remove(&operation.client);
            }
            events.push(Event {
                time: time * 1_000,
                process: Process::Client(process),
                kind,
                f,
                key: Some(name(operation.key)),
                value,
                node: Some(self.nodes[operation.node].id.to_string()),
                version: None,
                error: None,
                waited: 0,
            });
        }
        let history = History::from_events(events).expect("a client has one operation at a time");
        (history, violations)
    }

    /// The write whose value a read has returned; if it found no record, the last forgotten delete.
    fn shown(&self, record: Option<&Record>, forgotten: Option<u64>) -> Result<Value, String> {
        let Some(record) = record else { return Ok(forgotten.map_or(Value::Nil, value_of)) };
        let tag = record.tag().expect("the record of a register has a tag");
        let write = self.witness.write_of(tag);
        let expected = self.clients.operations[write as usize - 1].value();
        let values: Vec<u64> = record.values().iter().map(|value| number(value)).collect();
        if values != Vec::from_iter(expected) {
            return Err(format!("{tag} is of the write {write}, and was read as {values:?}"));
        }
        Ok(value_of(write))
    }

    /// Checks that an acknowledged write is on as many disks as it needs acknowledgements; a disk
    /// that was lost since the write began counts too.
    pub(crate) fn count_seats(&mut self, operation: usize) {
        let Operation { number, key, began, .. } = self.clients.operations[operation];
        if !self.clients.operations[operation].is_written() {
            return;
        }
        let lost = self.nemesis.lost.iter().filter(|lost| **lost >= began).count();
        let knows = |record: &Record| self.witness.knows(record, number);
        let holds = |node: usize| {
            let disk = &self.nodes[node].disk;
            let hints = disk.hints.values().filter(|hint| hint.key == self.keys[key]);
            let kept = disk.copies.get(&key).into_iter().chain(hints.map(|hint| &hint.record));
            let mut kept = kept.chain(self.witness.forgotten(node, key));
            kept.any(|record| knows(record) != Some(false))
        };
        let seats = (0..NODES).filter(|node| holds(*node)).count();
        if seats + lost < self.fewest_copies(key) {
            let text = format!("the write of {number} was acknowledged, and is on {seats} disks");
            self.witness.accuse(key, text);
        }
    }
}
