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

use checker::{Budget, Checker, Conflicts, Function, Gap, History, Keyspace};
use rand::rngs::ChaCha8Rng;
use settings::Level;

use crate::driver::ClientOptions;
use crate::generator::Generator;
use crate::key_options::key_options;
use crate::keys::ActiveKeys;
use crate::overwriting::{Overwriting, unchecked_deletes};
use crate::property::{Datatype, KeyProperty, panel};
use crate::registry::WorkloadOptions;
use crate::rereads::{checked_share, read_of_key, with_rereads};
use crate::variation::Variation;
use crate::write_once::WriteOnce;
use crate::{Workload, WorkloadInfo};

key_options! {
    RegisterOptions, "register", "Registers that are read, overwritten and deleted.",
    checkers: [Linearizability, StaleReads, LostWrites, Convergence] only_if Self::can_violate,
    /// How many keys are in use at a time.
    keys as "keys": u64 = 8 in 1..=1_000_000,
    /// Operations on a key before it is retired, or deleted and left idle.
    ops_per_key as "ops-per-key": u64 = 200 in 1..=1_000_000,
    /// Writes with unknown outcome on a key before it is retired.
    infos_per_key as "infos-per-key": u64 = 10 in 1..=1_000_000,
    /// The share of reads among all operations, from 0 to 1.
    read_ratio as "read-ratio": f64 = 0.5 in 0.0..=1.0,
    /// The share of deletes among all updates, from 0 to 1.
    delete_ratio as "delete-ratio": f64 = 0.0 in 0.0..=1.0,
    /// Rounds of `ops-per-key` operations on each key. Between rounds the key is deleted and left idle,
    /// so that its tombstone can be collected.
    lives as "lives": u64 = 1 in 1..=1_000_000,
    ;
    /// Whether values are padded with 4000 verified bytes, so that servers compact their files and corruption shows.
    /// The bundled store, `etcd`, `s3` and subprocess clients pad.
    long_values: bool,
    /// For the bundled store: whether values have a distant expiry time, and deletes make them expire.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    expiry: bool,
    /// Whether each key is written once, and read once about `keys` operations after the
    /// acknowledgement. The ratios and the limits per key then have no effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    write_once: bool,
    /// Whether only the keys in use are read, and no retired ones, as when stale reads are counted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    fresh_reads_only: bool,
    /// Whether R + W > N with strict quorums. Adds `stale-reads` to `checkers`, which checks the reads during the run.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    quorums_overlap: bool,
    /// Which earlier updates an update must win over, for `lost-writes`, `resurrection` and `stale-reads`: all (`real-time`),
    /// all unless a clock was skewed (`wall-clock`), those that its node had seen (`logical-clock`), or those
    /// that its client had seen (`session`).
    #[serde(skip_serializing_if = "crate::options::is_default")]
    #[schemars(schema_with = "conflicts_schema")]
    conflicts: Conflicts,
    /// The read quorum of each request, for a target with `quorums.per-request`: a number, or a level such as
    /// `LOCAL_QUORUM`. Default: the client's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    r: Option<Level>,
    /// The write quorum of each request, in the same form as `r`.
    #[serde(skip_serializing_if = "Option::is_none")]
    w: Option<Level>,
    /// The most keys that get final reads, if no checker needs them all. Default: all keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    final_keys: Option<std::num::NonZeroUsize>,
}

fn conflicts_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "type": "string", "enum": Conflicts::NAMES })
}

impl RegisterOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        (self.keys, self.ops_per_key) = variation.keys();
        self.read_ratio = variation.read_ratio();
        // A suite without deletes may have a client that knows none.
        if self.delete_ratio > 0.0 || variation.adds_deletes {
            (self.delete_ratio, self.lives) = variation.deletes();
        }
        self.long_values = variation.allowed.long_values
            && variation.one_of("long values", ["no", "no", "no", "yes"]) == "yes";
        variation.is_searched = self.keys < 10;
    }

    /// Says how many updates may lose to earlier ones because of clock skew.
    fn skewed_updates(&self, history: &History) -> Option<String> {
        let RegisterOptions { keyspace, conflicts, .. } = self;
        if self.write_once || *conflicts != Conflicts::WallClock {
            return None;
        }
        let keys = Keyspace::from(keyspace.as_str());
        let updates = history.operation_refs().filter(|it| {
            it.is_ok() && it.is_update() && it.key().is_some_and(|key| keys.covers(key))
        });
        let updates: Vec<_> = updates.map(checker::OperationRef::to_operation).collect();
        let skewed = conflicts.count_skewed(history, &Vec::from_iter(&updates));
        let skewed = Some(skewed).filter(|it| *it > 0)?;
        Some(format!(
            "{keyspace}: the order of {skewed} of {} updates, because clocks may have been skewed \
             (`conflicts: wall-clock`)",
            updates.len()
        ))
    }

    /// Returns the properties of `checkers`, and the one that overlapping quorums add.
    fn all_properties(&self) -> Vec<KeyProperty> {
        let mut properties = self.properties().to_vec();
        if self.quorums_overlap && !properties.contains(&KeyProperty::StaleReads) {
            properties.push(KeyProperty::StaleReads);
        }
        properties
    }

    fn has_deletes(&self) -> bool {
        !self.write_once && (self.delete_ratio > 0.0 || self.lives > 1)
    }

    fn can_violate(&self, property: KeyProperty) -> bool {
        let needs_all_keys = matches!(
            property,
            KeyProperty::LostWrites | KeyProperty::Resurrection | KeyProperty::Convergence
        );
        (property != KeyProperty::Resurrection || self.has_deletes())
            && (!needs_all_keys || self.final_keys.is_none())
    }
}

impl Workload for RegisterOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let always = [Function::Read, Function::Write, Function::ReadReplica];
        let operations = always.into_iter().chain(self.has_deletes().then_some(Function::Delete));
        WorkloadInfo {
            final_keys: self.final_keys.map(usize::from),
            client_options: ClientOptions {
                long_values: self.long_values,
                expiry: self.expiry,
                r: self.r,
                w: self.w,
                ..ClientOptions::default()
            },
            ..WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Register, operations)
        }
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let RegisterOptions { keyspace, keys, ops_per_key, lives, .. } = self;
        let reads = if self.write_once { WriteOnce::READ_RATIO } else { self.read_ratio };
        let reads =
            if self.fresh_reads_only { 0.0 } else { checked_share(reads, &self.all_properties()) };
        if self.write_once {
            return with_rereads(rng, reads, read_of_key, |rng| {
                WriteOnce::new(rng, keyspace, *keys as usize)
            });
        }
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key).with_lives(*lives);
        let RegisterOptions { infos_per_key, read_ratio, delete_ratio, .. } = *self;
        let infos_per_key = Some(infos_per_key);
        with_rereads(rng, reads, read_of_key, |rng| Overwriting {
            rng,
            keys,
            infos_per_key,
            read_ratio,
            delete_ratio,
            can_delete: true,
        })
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.all_properties(), &self.describe(), replicas, budget, self.conflicts)
    }

    fn gaps(&self, history: &History) -> Vec<Gap> {
        let deletes = unchecked_deletes(&self.keyspace, history);
        deletes.into_iter().chain(self.skewed_updates(history).map(Gap::Scope)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_quorums_add_the_check_of_reads() {
        for (overlap, expected) in [(false, 0), (true, 1)] {
            let text = format!("{{ quorums-overlap: {overlap}, checkers: [lost-writes] }}");
            let options: RegisterOptions = serde_yaml::from_str(&text).unwrap();
            let checkers = options.checkers(3, &Budget::default());
            assert_eq!(checkers.iter().filter(|it| it.name() == "stale-reads").count(), expected);
        }
    }

    #[test]
    fn final_reads_are_limited_only_without_a_checker_that_needs_them() {
        let parse = |text| serde_yaml::from_str::<RegisterOptions>(text).unwrap();
        assert!(parse("{ final-keys: 1 }").validate().is_err());
        let options = parse("{ final-keys: 1, checkers: [stale-reads] }");
        options.validate().unwrap();
        assert_eq!(options.describe().replica_reads(&["register:1", "register:2"]).len(), 1);
    }
}
