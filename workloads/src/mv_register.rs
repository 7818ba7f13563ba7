//! Multi-value registers: each key holds every value that no other has replaced, and is deleted and
//! recreated.
//!
//! An update first reads all siblings with their context, and passes the context back with its
//! write: the store may then drop exactly the siblings that the client had seen. Concurrent updates
//! leave several siblings. The reply of an update is the list of siblings that it had read and so
//! replaced, because the checkers need it: a value that some update had read may disappear, any
//! other may not, and a value that an acknowledged update had read must never be seen again.
//!
//! A few keys are in use at a time, each for a life that ends with a delete. Then the key rests
//! long enough for its tombstone to be reaped, and is recreated (see `keys.rs`).
//!
//! Source: Shapiro et al., "A comprehensive study of Convergent and Commutative Replicated Data
//! Types", 2011, §3.2.2 (MV-Register).

use std::sync::Arc;

use checker::{Budget, Checker, Function};
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::generator::Generator;
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError};
use crate::overwriting::Overwriting;
use crate::promise::{Datatype, Promise, panel};
use crate::registry::WorkloadOptions;
use crate::variation::Variation;
use crate::workload::Workload;

/// Options of the `mv-register` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct MvRegisterOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many keys are in use at a time.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub keys: u64,
    /// Operations on a key in each write-delete cycle.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub ops_per_key: u64,
    /// Write-delete cycles per key. Each ends with a delete, and the key is idle between them.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub lives: u64,
    /// The share of reads among all operations, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    pub read_ratio: f64,
    /// The share of deletes among all updates, from 0 to 1, besides those that end a cycle.
    #[schemars(range(min = 0, max = 1))]
    pub delete_ratio: f64,
    /// The properties to check. Replaces the default list.
    pub checkers: Vec<Promise>,
}

impl Default for MvRegisterOptions {
    fn default() -> MvRegisterOptions {
        MvRegisterOptions {
            keyspace: "mv-register".into(),
            keys: 4,
            ops_per_key: 20,
            lives: 1_000,
            read_ratio: 0.3,
            delete_ratio: 0.1,
            checkers: PROMISES.to_vec(),
        }
    }
}

/// The promises that apply to siblings.
const PROMISES: [Promise; 5] = [
    Promise::LostWrites,
    Promise::StaleReads,
    Promise::Resurrection,
    Promise::FalseSiblings,
    Promise::Convergence,
];

impl MvRegisterOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, 1_000_000)?;
        options::count("lives", self.lives, 1_000_000)?;
        options::ratio("read-ratio", self.read_ratio)?;
        options::ratio("delete-ratio", self.delete_ratio)?;
        options::checkers(&self.checkers, &PROMISES)
    }
}

impl WorkloadOptions for MvRegisterOptions {
    const NAME: &str = "mv-register";
    const SUMMARY: &str = "Multi-value registers that are overwritten and deleted with the context of an earlier read.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(MvRegister(self.clone()))
    }

    fn validate(&self) -> Result<(), OptionsError> {
        MvRegisterOptions::validate(self)
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        if self.delete_ratio > 0.0 {
            (self.delete_ratio, self.lives) = variation.deletes();
        }
        self.checkers.retain(|it| !it.is_deadline());
    }
}

/// The `mv-register` workload.
struct MvRegister(MvRegisterOptions);

impl Workload for MvRegister {
    fn name(&self) -> &'static str {
        MvRegisterOptions::NAME
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let MvRegisterOptions { keyspace, keys, ops_per_key, lives, .. } = &self.0;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key).with_lives(*lives);
        let MvRegisterOptions { read_ratio, delete_ratio, .. } = self.0;
        Box::new(Overwriting { rng, keys, infos_per_key: None, read_ratio, delete_ratio })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Siblings
    }

    fn operations(&self) -> Vec<Function> {
        vec![Function::Read, Function::Write, Function::Delete, Function::ReadReplica]
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.0.checkers, Datatype::Siblings, &self.0.keyspace, replicas, budget)
    }
}
