//! Sets: each key holds a set of integers, which grows by read, merge and write-back.
//!
//! An `add` reads every sibling with its context, merges them with the new element, and writes the
//! union with that context: the store may then drop exactly the siblings that the client had seen.
//! Two concurrent adds leave two siblings, which the next add merges. No acknowledged element may
//! ever disappear. A store that loses causality (one sibling wrongly dominates another, a context
//! is dropped, or one sibling is picked instead of a merge) loses elements, and the checkers find
//! that.
//!
//! Source: DeCandia et al., "Dynamo", SOSP 2007, §4.4 and §6.1 (the shopping cart).

use checker::{Budget, Checker, Conflicts, Function, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::driver::ClientOptions;
use crate::generator::{Generator, Invocation};
use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::property::{Datatype, panel};
use crate::registry::WorkloadOptions;
use crate::rereads::{checked_share, read_of_key, with_rereads};
use crate::variation::Variation;
use crate::{Workload, WorkloadInfo, options};

/// A set of this many elements has 3.9 KB as text, well below the largest value that the store
/// accepts.
const ELEMENTS_MAX: u64 = 1000;

/// Where an add takes its context from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Adds {
    /// From a read just before it.
    #[default]
    AfterRead,
    /// From the reply to the client's last write of the key, which must not cover what others wrote meanwhile.
    Chained,
    /// It has none, and writes its element as a new sibling.
    Blind,
}

key_options! {
    SetOptions, "set", "Sets that grow by read, merge and write-back.",
    checkers: [LostWrites, StaleReads, Convergence],
    /// How many sets are in use at a time.
    keys as "keys": u64 = 4 in 1..=1_000_000,
    /// Operations on a set before it is retired.
    ops_per_key as "ops-per-key": u64 = 200 in 1..=ELEMENTS_MAX,
    /// The share of reads among all operations, from 0 to 1.
    read_ratio as "read-ratio": f64 = 0.25 in 0.0..=1.0,
    ;
    /// For the bundled store: the source of an add's causal context. It is `after-read` (the default),
    /// `chained` (the last write) or `blind` (none). Every eighth add reads first regardless.
    #[serde(skip_serializing_if = "options::is_default")]
    adds: Adds,
    /// For the bundled store: whether a read of several siblings records their number as its `version`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    count_siblings: bool,
}

impl SetOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        if variation.allowed.causal_contexts {
            let adds = [
                ("after-read", Adds::AfterRead),
                ("chained", Adds::Chained),
                ("blind", Adds::Blind),
            ];
            self.adds = variation.labelled("adds", adds);
        }
    }
}

impl Workload for SetOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Read, Function::Add, Function::ReadReplica];
        WorkloadInfo {
            client_options: ClientOptions {
                adds: self.adds,
                count_siblings: self.count_siblings,
                ..ClientOptions::default()
            },
            ..WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Set, operations)
        }
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let SetOptions { keyspace, keys, ops_per_key, read_ratio, .. } = self;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key);
        let reads = checked_share(self.read_ratio, self.properties());
        with_rereads(rng, reads, read_of_key, |rng| SetGenerator {
            rng,
            keys,
            read_ratio: *read_ratio,
        })
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(self.properties(), &self.describe(), replicas, budget, Conflicts::RealTime)
    }
}

/// Adds with an unknown outcome do not slow the checkers of sets down, so it retires no keys for them.
struct SetGenerator {
    rng: ChaCha8Rng,
    keys: ActiveKeys,
    read_ratio: f64,
}

impl Generator for SetGenerator {
    fn next(&mut self, _worker: u32) -> Option<Invocation> {
        let key = self.keys.pick(&mut self.rng);
        let (f, value) = if self.rng.random_bool(self.read_ratio) {
            (Function::Read, Value::Nil)
        } else {
            (Function::Add, Value::Int(key.next_value()))
        };
        Some(Invocation { f, key: key.name.clone(), value })
    }
}
