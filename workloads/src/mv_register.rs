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

use checker::{Budget, Checker, Conflicts, Function, Gap, History};
use rand::rngs::ChaCha8Rng;

use crate::generator::Generator;
use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::overwriting::{Overwriting, unchecked_deletes};
use crate::property::{Datatype, panel};
use crate::registry::WorkloadOptions;
use crate::rereads::{checked_share, read_of_key, with_rereads};
use crate::variation::Variation;
use crate::{Workload, WorkloadInfo};

key_options! {
    MvRegisterOptions, "mv-register",
    "Multi-value registers that are overwritten and deleted with the context of an earlier read.",
    checkers: [LostWrites, StaleReads, Resurrection, FalseSiblings, Convergence],
    /// How many keys are in use at a time.
    keys as "keys": u64 = 4 in 1..=1_000_000,
    /// Operations on a key in each write-delete cycle.
    ops_per_key as "ops-per-key": u64 = 20 in 1..=1_000_000,
    /// Write-delete cycles per key. Each ends with a delete, and the key is idle between them.
    lives as "lives": u64 = 1_000 in 1..=1_000_000,
    /// The share of reads among all operations, from 0 to 1.
    read_ratio as "read-ratio": f64 = 0.3 in 0.0..=1.0,
    /// The share of deletes among all updates, from 0 to 1, besides those that end a cycle.
    delete_ratio as "delete-ratio": f64 = 0.1 in 0.0..=1.0,
}

impl MvRegisterOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        if self.delete_ratio > 0.0 {
            (self.delete_ratio, self.lives) = variation.deletes();
        }
    }
}

impl Workload for MvRegisterOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let operations = [Function::Read, Function::Write, Function::Delete, Function::ReadReplica];
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Siblings, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let MvRegisterOptions { keyspace, keys, ops_per_key, lives, .. } = self;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key).with_lives(*lives);
        let MvRegisterOptions { read_ratio, delete_ratio, .. } = *self;
        let reads = checked_share(self.read_ratio, self.properties());
        with_rereads(rng, reads, read_of_key, |rng| Overwriting {
            rng,
            keys,
            infos_per_key: None,
            read_ratio,
            delete_ratio,
            can_delete: true,
        })
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(self.properties(), &self.describe(), replicas, budget, Conflicts::RealTime)
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        unchecked_deletes(&self.keyspace, history).into_iter().collect()
    }
}
