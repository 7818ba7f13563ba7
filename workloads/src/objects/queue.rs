//! Queues of unique values, which are drained at the end.
//!
//! The drain consists of single dequeues, so that a timeout in it leaves only one value in doubt.
//! Each indeterminate dequeue can excuse a loss in its queue for good, so that queue is then replaced.

use std::collections::BTreeMap;

use checker::{Budget, CheckSettings, Checker, Ended, Event, Function, Gap, History, Kind, Value};
use rand::RngExt;

use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::{
    ChaCha8Rng, Datatype, FinalReads, Generator, Invocation, Variation, Workload, WorkloadInfo,
    WorkloadOptions,
};

/// A queue stays in use until it has this many acknowledged values, and two for each indeterminate
/// dequeue. Otherwise an outage would leave many short queues whose verdict is unknown.
const ACKED_MIN: u64 = 20;

key_options! {
    #[non_exhaustive]
    QueueOptions, "queue", "Queues that must deliver every acknowledged value.",
    checkers: [AtLeastOnce],
    /// How many queues are in use at a time.
    keys as "keys": u64 = 1 in 1..=1_000_000,
    /// Dequeues with an unknown outcome before a queue is replaced.
    infos_per_key as "infos-per-key": u64 = 1 in 1..=1_000_000,
    /// The share of dequeues among all operations. Below 0.5, a backlog is exposed to the faults.
    read_ratio as "read-ratio": f64 = 0.4 in 0.0..=1.0,
}

impl QueueOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        self.read_ratio = variation.read_ratio();
    }
}

impl Workload for QueueOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Enqueue, Function::Dequeue];
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Queue, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, u64::MAX);
        Box::new(QueueGenerator { rng, keys, options: self.clone(), counts: BTreeMap::new() })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        super::checkers(&self.keyspace, self.properties(), &CheckSettings::default())
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        let prefix = format!("{}:", self.keyspace);
        let indeterminate = history.operation_refs().filter(|it| {
            (it.f(), it.outcome()) == (&Function::Dequeue, Ended::Info)
                && it.key().is_some_and(|key| key.starts_with(&prefix))
        });
        match indeterminate.count() {
            0 => Vec::new(),
            count => vec![Gap::scope(format!(
                "{prefix} the loss of one value for each indeterminate dequeue ({count})"
            ))],
        }
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for QueueOptions {
    fn start_drain(&self, history: &History) -> Vec<Invocation> {
        super::for_each_key(history, &self.keyspace, &Function::Dequeue, &Value::Nil)
    }

    fn continue_drain(&self, last: &Invocation, result: &Value) -> Option<Invocation> {
        (!result.is_nil()).then(|| last.clone())
    }
}

struct QueueGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    options: QueueOptions,
    counts: BTreeMap<String, Counts>,
}

#[derive(Default)]
struct Counts {
    acked_enqueues: u64,
    indeterminate_dequeues: u64,
}

impl Generator for QueueGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        let (f, value) = if self.rng.random_bool(self.options.read_ratio) {
            (Function::Dequeue, Value::Nil)
        } else {
            (Function::Enqueue, Value::Int(key.next_value()))
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }

    fn observe(&mut self, event: &Event) {
        let Some(key) = event.key.as_deref().and_then(|name| self.keys.find(name)) else { return };
        let counts = self.counts.entry(key.name.clone()).or_default();
        match (&event.f, event.kind) {
            (Function::Enqueue, Kind::Ok) => counts.acked_enqueues += 1,
            (Function::Dequeue, Kind::Info) => counts.indeterminate_dequeues += 1,
            _ => {}
        }
        if counts.indeterminate_dequeues >= self.options.infos_per_key
            && counts.acked_enqueues >= ACKED_MIN + 2 * counts.indeterminate_dequeues
        {
            key.retire();
        }
    }
}
