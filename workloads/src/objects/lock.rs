//! Locks with leases and fencing tokens.
//!
//! A worker acquires a lock as a new owner, renews it a few times, and then releases it or lets it expire.
//! Every request names its owner, so it can be sent over any connection.

use std::collections::BTreeMap;

use checker::{Budget, CheckSettings, Checker, Event, Function, Kind, Process, Value};
use rand::RngExt;

use super::fields;
use crate::key_options::key_options;
use crate::{
    ChaCha8Rng, Datatype, Generator, Invocation, Variation, Workload, WorkloadInfo, WorkloadOptions,
};

key_options! {
    #[non_exhaustive]
    LockOptions, "lock", "Locks with leases and fencing tokens.",
    checkers: [Leases, Fencing],
    /// The number of locks.
    keys as "keys": u64 = 2 in 1..=1_000_000,
    /// The length of a lease, in milliseconds.
    lease_ms as "lease-ms": u32 = 2000 in 10..=86_400_000,
    /// The most renewals of one lease.
    max_renewals as "max-renewals": u32 = 3 in 0..=1000,
    /// The share of leases that are left to expire.
    abandon_ratio as "abandon-ratio": f64 = 0.02 in 0.0..=1.0,
}

impl LockOptions {
    fn vary_options(&mut self, variation: &mut Variation<'_>) {
        self.keys = variation.one_of("locks", [1, 2, 4]);
    }
}

impl Workload for LockOptions {
    fn describe(&self) -> WorkloadInfo<'_> {
        let renew = (self.max_renewals > 0).then(|| Function::named("renew"));
        let operations = [Function::Acquire, Function::Release].into_iter().chain(renew);
        WorkloadInfo::new(Self::NAME, &self.keyspace, Datatype::Lock, operations)
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let (last_owner, owners, holds, pending) = Default::default();
        Box::new(LockGenerator { rng, options: self.clone(), last_owner, owners, holds, pending })
    }

    fn checkers(&self, _: usize, _: &Budget) -> Vec<Box<dyn Checker>> {
        super::checkers(&self.keyspace, self.properties(), &CheckSettings::default())
    }
}

/// A lock that an owner holds, or may hold.
struct Hold {
    key: String,
    renewals_left: u32,
}

struct LockGenerator {
    rng: ChaCha8Rng,
    options: LockOptions,
    last_owner: i64,
    /// The latest owner of each worker.
    owners: BTreeMap<u32, i64>,
    holds: BTreeMap<i64, Hold>,
    /// The owner in the open operation of each process.
    pending: BTreeMap<Process, i64>,
}

impl LockGenerator {
    fn invocation(&self, f: Function, key: String, owner: i64) -> Invocation {
        let all =
            [("owner", Value::Int(owner)), ("lease_ms", Value::Int(self.options.lease_ms.into()))];
        let value = fields::map(if f == Function::Release { &all[..1] } else { &all });
        Invocation { f, key, value }
    }
}

impl Generator for LockGenerator {
    fn next(&mut self, worker: u32) -> Option<Invocation> {
        let current = self.owners.get(&worker).and_then(|it| self.holds.remove_entry(it));
        if let Some((owner, Hold { key, renewals_left })) = current {
            if let Some(renewals_left) = renewals_left.checked_sub(1) {
                self.holds.insert(owner, Hold { key: key.clone(), renewals_left });
                return Some(self.invocation(Function::named("renew"), key, owner));
            }
            if !self.rng.random_bool(self.options.abandon_ratio) {
                return Some(self.invocation(Function::Release, key, owner));
            }
        }
        let key =
            format!("{}:{}", self.options.keyspace, self.rng.random_range(0..self.options.keys));
        let renewals_left = self.rng.random_range(0..=self.options.max_renewals);
        self.last_owner += 1;
        self.owners.insert(worker, self.last_owner);
        self.holds.insert(self.last_owner, Hold { key: key.clone(), renewals_left });
        Some(self.invocation(Function::Acquire, key, self.last_owner))
    }

    fn observe(&mut self, event: &Event) {
        if event.kind == Kind::Invoke {
            return self
                .pending
                .extend(fields::number(&event.value, "owner").map(|it| (event.process, it)));
        }
        let Some(owner) = self.pending.remove(&event.process) else { return };
        let is_refused = event.kind == Kind::Fail || event.value == Value::Bool(false);
        if is_refused && event.f == Function::Acquire {
            self.holds.remove(&owner);
        } else if is_refused || event.kind == Kind::Info {
            // A client that has lost its lock releases it all the same, which must not affect the next owner.
            self.holds.entry(owner).and_modify(|it| it.renewals_left = 0);
        }
    }
}
