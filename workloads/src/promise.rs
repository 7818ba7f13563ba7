//! The promises that a workload can be checked against, named like their checkers.

use std::time::Duration;

use checker::{
    Activity, Availability, Budget, Checker, Convergence, FalseSiblings, Linearizability, Liveness,
    LostWrites, Resurrection, StaleReads, Uninterrupted,
};
use serde::{Deserialize, Serialize};

/// How long after the last fault clients may go without an answer. Partitioned nodes exchange
/// messages again well within a second of healing.
pub(crate) const PROGRESS_WITHIN: Duration = Duration::from_secs(1);

/// How long clients may go without an answer that are never to be interrupted. Nodes of a busy machine can
/// be late by a second.
pub(crate) const OUTAGE_MAX: Duration = Duration::from_secs(2);

/// A promise of the store to its clients. In YAML it has the name of its checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Promise {
    /// Every operation takes effect at one moment between its invocation and its completion.
    #[serde(alias = "linearizable")]
    Linearizability,
    /// A read returns what was acknowledged before it began, or something newer.
    StaleReads,
    /// Every acknowledged write is there at the end, unless a later write replaced it.
    LostWrites,
    /// Deleted values do not come back.
    Resurrection,
    /// Values that are returned together are concurrent: no writer of one had read another.
    FalseSiblings,
    /// All replicas hold the same data once they are at rest.
    Convergence,
    /// During a partition, the side with a majority of a key's replicas answers, and no other.
    MajorityAvailability,
    /// During a partition, every side answers.
    TotalAvailability,
    /// From one second after the last fault on, operations are answered again on every node and
    /// every key.
    Liveness,
    /// Whichever faults are in force, clients are never without an answer for longer than two seconds.
    Uninterrupted,
}

/// The kind of data that the keys of a workload hold. The checker of a promise can depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Datatype {
    /// One value.
    Register,
    /// Every value that no other has replaced.
    Siblings,
    /// A set.
    Set,
    /// A database, whose own keys are read and written by transactions.
    Transactional,
}

/// Returns the checkers of `promises` for `keyspace`, whose keys have `replicas` copies each.
/// `budget` limits the search of each key. The first checker is `Activity`, which checks that there
/// were operations to judge.
pub(crate) fn panel(
    promises: &[Promise],
    datatype: Datatype,
    keyspace: &str,
    replicas: usize,
    budget: &Budget,
) -> Vec<Box<dyn Checker>> {
    let activity: Box<dyn Checker> = Box::new(Activity::new(keyspace).needing_updates());
    let judges = promises.iter().map(|promise| promise.judge(datatype, keyspace, replicas, budget));
    std::iter::once(activity).chain(judges).collect()
}

impl Promise {
    /// The promises that apply to every workload. All of them are about answers within a time.
    pub const OF_ANY: [Promise; 4] = [
        Promise::MajorityAvailability,
        Promise::TotalAvailability,
        Promise::Liveness,
        Promise::Uninterrupted,
    ];

    /// Returns the promise's name in YAML.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Promise::Linearizability => "linearizability",
            Promise::StaleReads => "stale-reads",
            Promise::LostWrites => "lost-writes",
            Promise::Resurrection => "resurrection",
            Promise::FalseSiblings => "false-siblings",
            Promise::Convergence => "convergence",
            Promise::MajorityAvailability => "majority-availability",
            Promise::TotalAvailability => "total-availability",
            Promise::Liveness => "liveness",
            Promise::Uninterrupted => "uninterrupted",
        }
    }

    fn judge(
        self,
        datatype: Datatype,
        keyspace: &str,
        replicas: usize,
        budget: &Budget,
    ) -> Box<dyn Checker> {
        let searched = |judge: Linearizability| Box::new(judge.within(budget.clone()));
        match (self, datatype) {
            // No workload with siblings or transactions accepts this promise. As registers, their
            // lists of values are unsupported.
            (
                Promise::Linearizability,
                Datatype::Register | Datatype::Siblings | Datatype::Transactional,
            ) => searched(Linearizability::register(keyspace)),
            (Promise::Linearizability, Datatype::Set) => searched(Linearizability::set(keyspace)),
            (Promise::StaleReads, _) => Box::new(StaleReads::new(keyspace)),
            (Promise::LostWrites, _) => Box::new(LostWrites::new(keyspace).with_replicas(replicas)),
            (Promise::Resurrection, _) => {
                Box::new(Resurrection::new(keyspace).with_replicas(replicas))
            }
            (Promise::FalseSiblings, _) => Box::new(FalseSiblings::new(keyspace)),
            (Promise::Convergence, _) => {
                Box::new(Convergence::new(keyspace).with_replicas(replicas))
            }
            (Promise::MajorityAvailability, _) => {
                Box::new(Availability::majority(keyspace).with_replicas(replicas))
            }
            (Promise::TotalAvailability, _) => {
                Box::new(Availability::total(keyspace).with_replicas(replicas))
            }
            (Promise::Liveness, _) => Box::new(Liveness::new(keyspace, PROGRESS_WITHIN)),
            (Promise::Uninterrupted, _) => Box::new(Uninterrupted::new(keyspace, OUTAGE_MAX)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_is_known_by_the_name_of_its_checker() {
        let promises = [
            Promise::Linearizability,
            Promise::StaleReads,
            Promise::LostWrites,
            Promise::Resurrection,
            Promise::FalseSiblings,
            Promise::Convergence,
            Promise::MajorityAvailability,
            Promise::TotalAvailability,
            Promise::Liveness,
            Promise::Uninterrupted,
        ];
        let written = promises.map(|promise| serde_yaml::to_string(&promise).unwrap());
        for datatype in [Datatype::Register, Datatype::Siblings, Datatype::Set] {
            let panel = panel(&promises, datatype, "k", 3, &Budget::default());
            let names: Vec<_> = panel.iter().map(|judge| judge.name()).collect();
            let written: Vec<_> = written.iter().map(|name| name.trim()).collect();
            assert_eq!(names[0], "activity");
            assert_eq!(names[1..], written);
            assert_eq!(promises.map(Promise::name)[..], written);
        }
    }
}
