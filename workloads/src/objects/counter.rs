//! Counters that are incremented, decremented and read.
//!
//! Each indeterminate add widens the range of valid reads for good, so keys are retired after a few.

use checker::model::ModelName;
use checker::{Budget, CheckSettings, Checker, Event, Function, History, Value};
use rand::RngExt;

use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::reply_parts::SplitReply;
use crate::rereads::{checked_share, read_of_key, with_rereads};
use crate::{
    ChaCha8Rng, Datatype, FinalReads, Generator, Invocation, Variation, Workload, WorkloadInfo,
    WorkloadOptions,
};

key_options! {
    #[non_exhaustive]
    CounterOptions, "counter", "Counters whose reads must match the sum of their adds.",
    checkers: [Counter],
    /// How many keys are in use at a time.
    keys as "keys": u64 = 4 in 1..=1_000_000,
    /// Operations on a key before a new one replaces it.
    ops_per_key as "ops-per-key": u64 = 200 in 1..=1_000_000,
    /// Adds with an unknown outcome before a key is replaced.
    infos_per_key as "infos-per-key": u64 = 5 in 1..=1_000_000,
    /// The share of reads among all operations.
    read_ratio as "read-ratio": f64 = 0.4 in 0.0..=1.0,
    /// The share of adds with a negative amount.
    decrement_ratio as "decrement-ratio": f64 = 0.0 in 0.0..=1.0,
}

impl CounterOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        variation.is_searched = self.properties().contains(&crate::KeyProperty::Linearizability);
    }
}

impl Workload for CounterOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Add, Function::Read];
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Counter, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let keys = ActiveKeys::new(&self.keyspace, self.keys as usize, self.ops_per_key);
        let reads = checked_share(self.read_ratio, self.properties());
        with_rereads(rng, reads, read_of_key, |rng| CounterGenerator {
            rng,
            keys,
            options: self.clone(),
        })
    }

    fn checkers(&self, _: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        let terms = CheckSettings {
            model: Some(ModelName::Counter),
            budget: budget.clone(),
            ..CheckSettings::default()
        };
        super::checkers(&self.keyspace, self.properties(), &terms)
    }

    fn final_reads(&self) -> Option<&dyn FinalReads> {
        Some(self)
    }
}

impl FinalReads for CounterOptions {
    fn transactions(&self, history: &History) -> Vec<Invocation> {
        super::for_each_key(history, &self.keyspace, &Function::Read, &Value::Nil)
    }

    fn split_replies(&self, history: &History) -> Option<SplitReply> {
        Some(super::counter_sums::split(history))
    }
}

struct CounterGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    options: CounterOptions,
}

impl Generator for CounterGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let CounterGenerator { rng, keys, options } = self;
        let key = keys.pick(rng).name.clone();
        if rng.random_bool(options.read_ratio) {
            return Some(Invocation { f: Function::Read, key, value: Value::Nil });
        }
        let sign: i64 = if rng.random_bool(options.decrement_ratio) { -1 } else { 1 };
        Some(Invocation {
            f: Function::Add,
            key,
            value: Value::Int(sign * rng.random_range(1..=5)),
        })
    }

    fn observe(&mut self, event: &Event) {
        self.keys.count_info(event, self.options.infos_per_key);
    }
}
