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

use std::sync::Arc;

use checker::{Budget, Checker, Event, Function, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::driver::ClientOptions;
use crate::generator::{Generator, Invocation};
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError};
use crate::promise::{Datatype, Promise, panel};
use crate::registry::WorkloadOptions;
use crate::variation::Variation;
use crate::workload::Workload;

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

/// Options of the `set` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct SetOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many sets are in use at a time.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub keys: u64,
    /// Operations on a set before it is retired.
    #[schemars(range(min = 1, max = ELEMENTS_MAX))]
    pub ops_per_key: u64,
    /// The share of reads among all operations, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    pub read_ratio: f64,
    /// Where an add takes its context from. Only the bundled store has contexts.
    #[serde(skip_serializing_if = "options::is_default")]
    pub adds: Adds,
    /// The properties to check. Replaces the default list.
    pub checkers: Vec<Promise>,
}

impl Default for SetOptions {
    fn default() -> SetOptions {
        use Promise::{Convergence, LostWrites, StaleReads};
        SetOptions {
            keyspace: "set".into(),
            keys: 4,
            ops_per_key: 200,
            read_ratio: 0.25,
            adds: Adds::default(),
            checkers: vec![LostWrites, StaleReads, Convergence],
        }
    }
}

/// The promises that apply to sets, from which nothing is deleted.
const PROMISES: [Promise; 5] = [
    Promise::Linearizability,
    Promise::StaleReads,
    Promise::LostWrites,
    Promise::Convergence,
    Promise::Set,
];

impl SetOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, ELEMENTS_MAX)?;
        options::ratio("read-ratio", self.read_ratio)?;
        options::checkers(&self.checkers, &PROMISES)
    }
}

impl WorkloadOptions for SetOptions {
    const NAME: &str = "set";
    const SUMMARY: &str = "Sets that grow by read, merge and write-back.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(Set(self.clone()))
    }

    fn validate(&self) -> Result<(), OptionsError> {
        SetOptions::validate(self)
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        if variation.is_bundled {
            let adds = [
                ("after-read", Adds::AfterRead),
                ("chained", Adds::Chained),
                ("blind", Adds::Blind),
            ];
            self.adds = variation.labelled("adds", adds);
        }
        self.checkers.retain(|it| !it.is_deadline());
    }
}

/// The `set` workload.
struct Set(SetOptions);

impl Workload for Set {
    fn name(&self) -> &'static str {
        SetOptions::NAME
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let SetOptions { keyspace, keys, ops_per_key, read_ratio, .. } = &self.0;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key);
        Box::new(SetGenerator { rng, keys, read_ratio: *read_ratio })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Set
    }

    fn operations(&self) -> Vec<Function> {
        vec![Function::Read, Function::Add, Function::ReadReplica]
    }

    fn client_options(&self) -> ClientOptions {
        ClientOptions { adds: self.0.adds, ..ClientOptions::default() }
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.0.checkers, Datatype::Set, &self.0.keyspace, replicas, budget)
    }
}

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

    /// Adds with an unknown outcome do not slow the checkers of sets down, so keys are not retired
    /// for them.
    fn observe(&mut self, _event: &Event) {}
}
