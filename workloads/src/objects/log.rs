//! Append-only logs, as in Kafka: a send returns an offset, and a poll returns records from an offset on.
//!
//! Polls name their offset, so clients need no state. Most follow the tail, where a record that becomes
//! visible late is skipped. The others reread older records, which must not have changed.

use std::collections::BTreeMap;

use checker::{Budget, CheckSettings, Checker, Event, Function, History, Value};
use rand::RngExt;

use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::{
    ChaCha8Rng, Datatype, FinalReads, Generator, Invocation, Variation, Workload, WorkloadInfo,
    WorkloadOptions,
};

/// The share of polls that start before the tail.
const REREAD_RATIO: f64 = 0.25;

key_options! {
    #[non_exhaustive]
    LogOptions, "log", "Append-only logs with offsets, as in Kafka.",
    checkers: [Log],
    /// How many logs are in use at a time.
    keys as "keys": u64 = 4 in 1..=1_000_000,
    /// Operations on a log before a new one replaces it.
    ops_per_key as "ops-per-key": u64 = 500 in 1..=1_000_000,
    /// The share of polls among all operations.
    read_ratio as "read-ratio": f64 = 0.5 in 0.0..=1.0,
}

impl LogOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
    }
}

impl Workload for LogOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = ["send", "poll"].map(Function::named);
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Log, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, self.ops_per_key);
        Box::new(LogGenerator { rng, keys, read_ratio: self.read_ratio, tails: BTreeMap::new() })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        super::checkers(&self.keyspace, self.properties(), &CheckSettings::default())
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for LogOptions {
    fn start_drain(&self, history: &History) -> Vec<Invocation> {
        super::for_each_key(history, &self.keyspace, &Function::named("poll"), &Value::Int(0))
    }

    fn continue_drain(&self, last: &Invocation, result: &Value) -> Option<Invocation> {
        let next = next_offset(result).filter(|it| Some(*it) > last.value.number())?;
        Some(Invocation { value: Value::Int(next), ..last.clone() })
    }
}

/// Returns the offset after the last record that a poll has returned.
fn next_offset(result: &Value) -> Option<i64> {
    let Value::List(records) = result else { return None };
    records.last()?.elements()?.first()?.checked_add(1)
}

struct LogGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    read_ratio: f64,
    /// For each log, the offset after the highest that was polled.
    tails: BTreeMap<String, i64>,
}

impl Generator for LogGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let LogGenerator { rng, keys, read_ratio, tails } = self;
        let key = keys.pick(rng);
        let tail = tails.get(&key.name).copied().unwrap_or(0);
        let (f, value) = if !rng.random_bool(*read_ratio) {
            ("send", key.next_value())
        } else if rng.random_bool(REREAD_RATIO) {
            ("poll", rng.random_range(0..=tail))
        } else {
            ("poll", tail)
        };
        Some(Invocation { f: Function::named(f), key: key.name.clone(), value: Value::Int(value) })
    }

    fn observe(&mut self, event: &Event) {
        if let (Some(key), Some(next)) = (&event.key, next_offset(&event.value)) {
            let tail = self.tails.entry(key.clone()).or_default();
            *tail = next.max(*tail);
        }
    }
}
