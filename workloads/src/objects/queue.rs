//! Queues of unique values, which are drained at the end.
//!
//! The drain consists of single dequeues, so that a timeout in it leaves only one value in doubt.

use checker::{Budget, Checker, Function, History, Outcome, Terms, Value};
use rand::RngExt;

use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::{ChaCha8Rng, Datatype, Generator, Invocation, Variation, Workload, WorkloadOptions};

key_options! {
    #[non_exhaustive]
    QueueOptions, "queue", "Queues that must deliver every acknowledged value.",
    checkers: [AtLeastOnce],
    /// The number of queues.
    keys as "keys": u64 = 1 in 1..=1_000_000,
    /// The share of dequeues among all operations. Below 0.5, a backlog is exposed to the faults.
    read_ratio as "read-ratio": f64 = 0.4 in 0.0..=1.0,
}

impl QueueOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        self.read_ratio = variation.read_ratio();
    }
}

impl Workload for QueueOptions {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn keyspace(&self) -> &str {
        &self.keyspace
    }

    fn datatype(&self) -> Datatype {
        Datatype::Queue
    }

    fn operations(&self) -> Vec<Function> {
        vec![Function::Enqueue, Function::Dequeue]
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, u64::MAX);
        Box::new(QueueGenerator { rng, keys, read_ratio: self.read_ratio })
    }

    fn start_drain(&self, history: &History) -> Vec<Invocation> {
        super::for_each_key(history, &self.keyspace, &Function::Dequeue, &Value::Nil)
    }

    fn continue_drain(&self, last: &Invocation, result: &Value) -> Option<Invocation> {
        (!result.is_nil()).then(|| last.clone())
    }

    fn not_checked(&self, history: &History) -> Vec<String> {
        let prefix = format!("{}:", self.keyspace);
        let indeterminate = history.operations().iter().filter(|it| {
            (&it.f, &it.outcome) == (&Function::Dequeue, &Outcome::Info)
                && it.key.as_ref().is_some_and(|key| key.starts_with(&prefix))
        });
        match indeterminate.count() {
            0 => Vec::new(),
            count => vec![format!(
                "{prefix} the loss of one value for each indeterminate dequeue ({count})"
            )],
        }
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        super::checkers(&self.keyspace, &self.checkers, &Terms::default())
    }
}

struct QueueGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    read_ratio: f64,
}

impl Generator for QueueGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        let (f, value) = if self.rng.random_bool(self.read_ratio) {
            (Function::Dequeue, Value::Nil)
        } else {
            (Function::Enqueue, Value::Int(key.next_value()))
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }
}
