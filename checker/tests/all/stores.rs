//! Generates small histories of several registers, with the helpers that oracles need.
//!
//! A generated history is a list of [`Deed`]s. Sessions take turns, and replies are drawn from the
//! values written to the key, or are random. Real time follows the turns, unless it is drawn too.

use checker::{Event, Function, History, Kind, Process, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// The effect of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    /// A write of this value.
    Write(i64),
    /// A read that returned this value; zero stands for nil.
    Read(i64),
    /// A compare-and-set that found the first value and left the second.
    Cas(i64, i64),
}

/// One operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Deed {
    pub(crate) session: u32,
    pub(crate) key: u32,
    pub(crate) act: Act,
    /// Whether the operation was never answered. It is then the last of its session.
    pub(crate) is_crashed: bool,
}

impl Deed {
    /// Returns the value that the operation found.
    pub(crate) fn read(&self) -> Option<i64> {
        match self.act {
            Act::Read(value) | Act::Cas(value, _) => Some(value),
            Act::Write(_) => None,
        }
    }

    /// Returns the value that the operation left.
    pub(crate) fn written(&self) -> Option<i64> {
        match self.act {
            Act::Write(value) | Act::Cas(_, value) => Some(value),
            Act::Read(_) => None,
        }
    }
}

/// Returns an answered operation.
pub(crate) fn deed(session: u32, key: u32, act: Act) -> Deed {
    Deed { session, key, act, is_crashed: false }
}

fn value(number: i64) -> Value {
    if number == 0 { Value::Nil } else { Value::Int(number) }
}

/// Returns the history in which each of `deeds` ends before the next begins.
pub(crate) fn history_of(deeds: &[Deed]) -> History {
    let mut events = Vec::new();
    for deed in deeds {
        let (f, argument, reply) = match deed.act {
            Act::Write(number) => (Function::Write, value(number), value(number)),
            Act::Read(number) => (Function::Read, Value::Nil, value(number)),
            Act::Cas(from, to) => {
                let pair = if from == 0 {
                    Value::List(vec![Value::Nil, value(to)])
                } else {
                    Value::Set(vec![from, to])
                };
                (Function::Cas, pair.clone(), pair)
            }
        };
        let invocation = Event {
            time: events.len() as u64 * 1_000_000,
            process: Process::Client(deed.session),
            kind: Kind::Invoke,
            f,
            key: Some(format!("k:{}", deed.key)),
            value: argument,
            node: None,
            version: None,
            error: None,
            waited: 0,
        };
        let (kind, value) =
            if deed.is_crashed { (Kind::Info, Value::Nil) } else { (Kind::Ok, reply) };
        events.push(invocation.clone());
        let time = events.len() as u64 * 1_000_000;
        events.push(Event { time, kind, value, ..invocation });
    }
    History::from_events(events).expect("sessions run one operation at a time")
}

/// Returns a sample of `usual`, or as many seeds as `SCHISM_TEST_SEEDS` asks for, from
/// `SCHISM_SEED` on.
pub(crate) fn seeds(usual: std::ops::Range<u64>) -> Vec<u64> {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    match number("SCHISM_TEST_SEEDS") {
        Some(count) => {
            (number("SCHISM_SEED").unwrap_or(usual.start)..).take(count as usize).collect()
        }
        None => test_size::sample(usual).collect(),
    }
}

/// Parameters of the random operations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Draw {
    pub(crate) operations: usize,
    pub(crate) sessions: u32,
    pub(crate) keys: u32,
    /// Per thousand operations, how many are compare-and-sets, and how many crash.
    pub(crate) cas: u32,
    pub(crate) crashed: u32,
    /// Whether each value is written once.
    pub(crate) is_unique: bool,
}

/// Draws random operations. Reads mostly return a value that is written to their key at some time.
pub(crate) fn deeds(draw: Draw, rng: &mut ChaCha8Rng) -> Vec<Deed> {
    let mut next = 1;
    let mut alive: Vec<u32> = (0..draw.sessions).collect();
    let mut drawn: Vec<Deed> = Vec::new();
    while drawn.len() < draw.operations && !alive.is_empty() {
        let at = rng.random_range(0..alive.len());
        let (session, key) = (alive[at], rng.random_range(0..draw.keys));
        let mut fresh = || {
            next += 1;
            if draw.is_unique { next - 1 } else { rng.random_range(1..3) }
        };
        let value = fresh();
        let lot = rng.random_range(0..1000);
        let act = match lot {
            lot if lot < draw.cas => Act::Cas(0, value),
            lot if lot % 2 == 0 => Act::Write(value),
            _ => Act::Read(0),
        };
        let is_crashed = rng.random_range(0..1000) < draw.crashed;
        if is_crashed {
            alive.swap_remove(at);
        }
        drawn.push(Deed { session, key, act, is_crashed });
    }
    for at in 0..drawn.len() {
        let Deed { key, act, .. } = drawn[at];
        let own = drawn.iter().filter(|other| other.key == key);
        let written: Vec<i64> = own.filter_map(Deed::written).collect();
        let found = match rng.random_range(0..written.len() + 1) {
            0 if rng.random_ratio(1, 40) => 1_000,
            0 => 0,
            one => written[one - 1],
        };
        drawn[at].act = match act {
            Act::Read(_) => Act::Read(found),
            Act::Cas(_, to) if found != to => Act::Cas(found, to),
            other => other,
        };
    }
    drawn
}

/// Removes crashed operations whose value no other operation read, because they may not have
/// happened. The others count as answered.
pub(crate) fn seen(deeds: &[Deed]) -> Vec<Deed> {
    let mut kept: Vec<Deed> = deeds.iter().copied().filter(|deed| !deed.is_crashed).collect();
    loop {
        let is_seen = |deed: &Deed| {
            let reads = |other: &Deed| {
                other.key == deed.key && other.read().is_some_and(|v| Some(v) == deed.written())
            };
            kept.contains(deed) || deed.written().is_some() && kept.iter().any(reads)
        };
        let more: Vec<Deed> = deeds.iter().copied().filter(|deed| is_seen(deed)).collect();
        if more.len() == kept.len() {
            return more;
        }
        kept = more;
    }
}
