//! Checks that operations under consensus are linearizable, as operations on registers.
//!
//! Each write that succeeded has returned the value before it, so it is a compare-and-set. Expiry is
//! an indeterminate compare-and-set to "no value", which begins when the fastest clock allows it.

use checker::{Checker, Event, Function, History, Kind, Linearizability, Process, Value, Verdict};
use store::operation::{Applied, Condition, Expiry, Operation};

use super::SKEW_MS;
use crate::agenda::{MS, Micros};
use crate::cluster::NODES;
use crate::letter::Key;
use crate::plan::name;
use crate::witness::number;
use crate::world::World;

/// Stands for "no value".
const ABSENT: i64 = 0;

fn integer(value: &[u8]) -> i64 {
    number(value).cast_signed()
}

fn swap(from: i64, to: i64) -> (Function, Value) {
    (Function::Cas, Value::Set(vec![from, to]))
}

fn on_register(operation: &Operation, applied: Option<&Applied>) -> (Function, Value) {
    let (to, condition) = match operation {
        Operation::Set(value, _, condition) => (integer(value), Some(condition)),
        Operation::Delete(condition) => (ABSENT, Some(condition)),
        _ => (ABSENT, None),
    };
    let before = |it: &Applied| it.before.as_ref().map_or(ABSENT, |item| integer(&item.value));
    match (applied, condition) {
        (Some(applied), _) if applied.has_written => swap(before(applied), to),
        (Some(applied), _) => (Function::Read, Value::Int(before(applied))),
        (None, None) => (Function::Read, Value::Nil),
        (None, Some(Condition::Equals(from))) => swap(integer(from), to),
        (None, Some(Condition::Absent)) => swap(ABSENT, to),
        (None, Some(_)) => (Function::Write, Value::Int(to)),
    }
}

fn event(
    time: Micros,
    process: usize,
    kind: Kind,
    key: Key,
    (f, value): (Function, Value),
) -> Event {
    let (process, key) = (Process::Client(process as u32), Some(name(key)));
    Event {
        time: time * 1000,
        process,
        kind,
        f,
        key,
        value,
        node: None,
        version: None,
        error: None,
        waited: 0,
    }
}

impl World {
    pub(crate) fn check_consensus(&self) -> Vec<String> {
        let finding = Linearizability::register("register").check(&self.consensus_history());
        let reasons: Vec<_> = finding.anomalies.iter().map(|it| &it.because).collect();
        let violation =
            format!("consensus: {}: {} {reasons:?}", finding.verdict(), finding.summary);
        let mut violations =
            Vec::from_iter((finding.verdict() != Verdict::Valid).then_some(violation));
        for (index, (_, applied)) in &self.consensus.operations {
            let began_ms = self.clients.operations[*index].began / MS;
            let found = applied.as_ref().and_then(|it| it.before.as_ref());
            let expired = found.filter(|item| item.expires_ms.is_some_and(|ms| ms < began_ms));
            violations.extend(expired.map(|item| format!("{item:?} was read at {began_ms} ms")));
        }
        violations
    }

    fn consensus_history(&self) -> History {
        let mut events = Vec::new();
        for key in 0..2 {
            let initial = |kind| event(0, 0, kind, key, (Function::Write, Value::Int(ABSENT)));
            events.extend([Kind::Invoke, Kind::Ok].map(initial));
        }
        for &(time, index, begins) in &self.clients.story {
            let asked = &self.clients.operations[index];
            let known = self.consensus.operations.get(&index).filter(|_| !asked.has_failed());
            let Some((operation, applied)) = known else { continue };
            let end = if applied.is_some() { Kind::Ok } else { Kind::Info };
            let kind = if begins { Kind::Invoke } else { end };
            events.push(event(
                time,
                2 * index,
                kind,
                asked.key,
                on_register(operation, applied.as_ref()),
            ));
            if let (true, Operation::Set(value, Expiry::After(ms), _)) = (begins, operation) {
                let time = time + ms.cast_unsigned().saturating_sub(NODES as u64 * SKEW_MS) * MS;
                let expiry = |kind| {
                    event(time, 2 * index + 1, kind, asked.key, swap(integer(value), ABSENT))
                };
                events.extend([Kind::Invoke, Kind::Info].map(expiry));
            }
        }
        events.sort_by_key(|event| event.time);
        History::from_events(events).expect("each operation has its own process")
    }
}
