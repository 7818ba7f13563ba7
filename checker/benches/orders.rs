//! Measures the checkers of sequential consistency, causal consistency and session guarantees in
//! operations a second: `cargo bench -p checker --bench orders`.
//!
//! Ten sessions (or as many as the first argument says) use a thousand registers; half of the
//! operations are reads. Every operation takes effect at one moment while it is open, so all
//! promises hold. Each checker runs three times, on one thread except for the keys that sequential
//! consistency checks separately; the median counts. The second round has one read of a value that
//! its session had already seen overwritten.
#![expect(clippy::print_stdout, reason = "what a benchmark prints is its result")]

use std::time::Instant;

use checker::{
    Causal, Checker, Event, Function, History, Kind, Process, Sequential, Sessions, Value,
};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

const OPERATIONS: usize = 1_000_000;
const KEYS: usize = 1_000;
const ROUNDS: usize = 3;

fn main() {
    let numbers: Vec<u32> = std::env::args().filter_map(|word| word.parse().ok()).collect();
    let sessions = numbers.first().copied().unwrap_or(10);
    let events = honest(sessions);
    println!("{OPERATIONS} operations, {sessions} sessions, {KEYS} keys");
    let history = History::from_events(events.clone()).expect("the history is well-formed");
    println!("every promise holds");
    judge(&history);
    println!("one read of what its session saw overwritten");
    judge(&History::from_events(with_one_stale_read(events)).expect("only a reply was changed"));
}

fn judge(history: &History) {
    let panel: [(&str, Box<dyn Checker>); 5] = [
        ("sessions", Box::new(Sessions::new("k"))),
        ("sessions, real time", Box::new(Sessions::new("k").in_real_time())),
        ("causal consistency", Box::new(Causal::new("k"))),
        ("causal convergence", Box::new(Causal::new("k").convergent())),
        ("sequential, each key", Box::new(Sequential::new("k").of_each_key())),
    ];
    for (name, checker) in panel {
        let mut seconds = Vec::new();
        let mut summary = String::new();
        for _ in 0..ROUNDS {
            let started = Instant::now();
            let finding = checker.check(history);
            seconds.push(started.elapsed().as_secs_f64());
            summary = format!("{}, {}", finding.verdict(), finding.anomalies.len());
        }
        seconds.sort_by(f64::total_cmp);
        let median = seconds[ROUNDS / 2];
        let rate = OPERATIONS as f64 / median / 1e6;
        println!("  {name:22} {median:7.3} s  {rate:6.2} M operations/s  ({summary} anomalies)");
    }
}

/// Generates a linearizable history of shared registers: each operation takes effect when it is
/// invoked or when it completes.
fn honest(sessions: u32) -> Vec<Event> {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut values = vec![Value::Nil; KEYS];
    let mut open: Vec<Option<(Event, Option<Value>)>> = vec![None; sessions as usize];
    let mut events: Vec<Event> = Vec::with_capacity(2 * OPERATIONS);
    let mut asked = 0;
    while events.len() < 2 * OPERATIONS {
        let session = rng.random_range(0..sessions as usize);
        let time = events.len() as u64 * 1_000;
        if let Some((invocation, early)) = open[session].take() {
            let key = number(&invocation);
            let reply = early.unwrap_or_else(|| take_effect(&invocation, &mut values[key]));
            events.push(Event { time, kind: Kind::Ok, value: reply, ..invocation });
        } else if asked < OPERATIONS {
            asked += 1;
            let is_write = rng.random_bool(0.5);
            let invocation = Event {
                time,
                process: Process::Client(session as u32),
                kind: Kind::Invoke,
                f: if is_write { Function::Write } else { Function::Read },
                key: Some(format!("k:{}", rng.random_range(0..KEYS))),
                value: if is_write {
                    Value::Int(i64::try_from(asked).expect("a million"))
                } else {
                    Value::Nil
                },
                node: None,
                version: None,
                error: None,
                waited: 0,
            };
            let key = number(&invocation);
            let early = rng.random_bool(0.5).then(|| take_effect(&invocation, &mut values[key]));
            events.push(invocation.clone());
            open[session] = Some((invocation, early));
        }
    }
    events
}

fn number(event: &Event) -> usize {
    let key = event.key.as_deref().and_then(|key| key.strip_prefix("k:"));
    key.and_then(|key| key.parse().ok()).expect("keys are numbered")
}

fn take_effect(invocation: &Event, held: &mut Value) -> Value {
    if invocation.f == Function::Write {
        *held = invocation.value.clone();
    }
    held.clone()
}

/// Makes a read in the second half return a value that the same session had read of its key before
/// it read a newer one.
fn with_one_stale_read(mut events: Vec<Event>) -> Vec<Event> {
    let is_read = |event: &Event| event.kind == Kind::Ok && event.f == Function::Read;
    let half = events.len() / 2;
    for at in half..events.len() {
        if !is_read(&events[at]) {
            continue;
        }
        let same = |other: &&Event| {
            is_read(other) && (other.key == events[at].key) && other.process == events[at].process
        };
        let mut seen = events[half - half / 2..at].iter().rev().filter(same);
        let (Some(last), Some(older)) = (seen.next(), seen.next()) else { continue };
        if last.value != older.value {
            events[at].value = older.value.clone();
            return events;
        }
    }
    events
}
