//! Registers: each key holds one integer, which all clients read and overwrite.
//!
//! Values written to a key are unique and ascend from one, so that a read identifies the write it
//! saw. Linearizability can then be decided without a search, or with one that only has to order
//! the operations and never to guess which of two equal writes a read saw.
//!
//! A delete counts as a write of nil. The store first reads the key. If there is a value, it writes
//! a tombstone, which takes effect like any write. If there is none, it writes nothing, and the
//! delete takes effect, without changing anything, at the moment of that read. For a linearizable
//! register, both are a single moment within the request. The reply tells which case it was, but is
//! not evaluated. All deletes write the same value, so registers with several deletes are checked
//! by a search.
//!
//! A write with an unknown outcome stays open to the end of the history and may explain any later
//! read. So a key with many of them is retired early: it would be slow to check, and hide
//! violations.

use std::sync::Arc;

use checker::{Budget, Checker, Function};
use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::driver::ClientOptions;
use crate::generator::Generator;
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError};
use crate::overwriting::Overwriting;
use crate::promise::{Datatype, Promise, panel};
use crate::registry::WorkloadOptions;
use crate::variation::Variation;
use crate::workload::Workload;

/// Options of the `register` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct RegisterOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many keys are in use at a time.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub keys: u64,
    /// Operations on a key before it is retired, or deleted and left idle.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub ops_per_key: u64,
    /// Writes with unknown outcome on a key before it is retired.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub infos_per_key: u64,
    /// The share of reads among all operations, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    pub read_ratio: f64,
    /// The share of deletes among all updates, from 0 to 1.
    #[schemars(range(min = 0, max = 1))]
    pub delete_ratio: f64,
    /// Write-delete cycles per key. With more than one, each ends with a delete, and the key is
    /// idle between them.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub lives: u64,
    /// Whether values are long: some kilobytes of letters follow each number, and each read
    /// verifies them. Most of the data on disk then comes from clients, so disk corruption is
    /// detected.
    pub long_values: bool,
    /// For the bundled store: whether values have a distant expiry time, and deletes make them expire.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expiry: bool,
    /// The properties to check. Replaces the default list.
    pub checkers: Vec<Promise>,
}

impl Default for RegisterOptions {
    fn default() -> RegisterOptions {
        use Promise::{Convergence, Linearizability, LostWrites, StaleReads};
        RegisterOptions {
            keyspace: "register".into(),
            keys: 8,
            ops_per_key: 200,
            infos_per_key: 10,
            read_ratio: 0.5,
            delete_ratio: 0.0,
            lives: 1,
            long_values: false,
            expiry: false,
            checkers: vec![Linearizability, StaleReads, LostWrites, Convergence],
        }
    }
}

/// The promises that apply to registers; the last one only if they are deleted.
const PROMISES: [Promise; 9] = [
    Promise::Linearizability,
    Promise::StaleReads,
    Promise::LostWrites,
    Promise::Convergence,
    Promise::Sequential,
    Promise::Causal,
    Promise::Sessions,
    Promise::Staleness,
    Promise::Resurrection,
];

impl RegisterOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, 1_000_000)?;
        options::count("infos-per-key", self.infos_per_key, 1_000_000)?;
        options::ratio("read-ratio", self.read_ratio)?;
        options::ratio("delete-ratio", self.delete_ratio)?;
        options::count("lives", self.lives, 1_000_000)?;
        options::checkers(
            &self.checkers,
            if self.has_deletes() { &PROMISES } else { &PROMISES[..8] },
        )
    }

    fn has_deletes(&self) -> bool {
        self.delete_ratio > 0.0 || self.lives > 1
    }
}

impl WorkloadOptions for RegisterOptions {
    const NAME: &str = "register";
    const SUMMARY: &str = "Registers that are read, overwritten and deleted.";

    fn build(&self) -> Arc<dyn Workload> {
        Arc::new(Register(self.clone()))
    }

    fn validate(&self) -> Result<(), OptionsError> {
        RegisterOptions::validate(self)
    }

    fn vary(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        // A suite without deletes may have a client that knows none.
        if self.delete_ratio > 0.0 {
            (self.delete_ratio, self.lives) = variation.deletes();
        }
        self.long_values = variation.is_bundled
            && variation.one_of("long values", ["no", "no", "no", "yes"]) == "yes";
        variation.is_searched = self.keys < 10;
        self.checkers.retain(|it| !it.is_deadline());
    }
}

/// The `register` workload.
struct Register(RegisterOptions);

impl Workload for Register {
    fn name(&self) -> &'static str {
        RegisterOptions::NAME
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let RegisterOptions { keyspace, keys, ops_per_key, lives, .. } = &self.0;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key).with_lives(*lives);
        let RegisterOptions { infos_per_key, read_ratio, delete_ratio, .. } = self.0;
        let infos_per_key = Some(infos_per_key);
        Box::new(Overwriting { rng, keys, infos_per_key, read_ratio, delete_ratio })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Register
    }

    fn operations(&self) -> Vec<Function> {
        let always = [Function::Read, Function::Write, Function::ReadReplica];
        always.into_iter().chain(self.0.has_deletes().then_some(Function::Delete)).collect()
    }

    fn client_options(&self) -> ClientOptions {
        ClientOptions {
            long_values: self.0.long_values,
            expiry: self.0.expiry,
            ..ClientOptions::default()
        }
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.0.checkers, Datatype::Register, &self.0.keyspace, replicas, budget)
    }
}
