//! Counts and latencies of each workload by the kinds of faults that were in force, to compare what clients
//! experienced during a fault with what they did without one.
//!
//! An operation belongs to every kind of fault that was in force when it was due, or when it was sent if it was due at
//! no particular time.

use std::collections::{BTreeMap, BTreeSet};

use checker::notes::Arrivals;
use checker::{FaultWindow, History};

use crate::faults::windows;
use crate::run::measured::{Measured, due};
use crate::run::summary::FunctionSummary;
use crate::text::wording;

/// The name under which operations stand that began while no fault was in force.
pub(crate) const NONE: &str = "none";

/// Returns the operations of clients, by workload and kind of fault. Final reads are left out.
pub(crate) fn under_faults(
    history: &History,
    arrivals: &[Arrivals],
) -> BTreeMap<String, BTreeMap<String, FunctionSummary>> {
    let (faults, last) = (history.faults(), windows::last_moment(history));
    let mut measured = BTreeMap::<(&str, &str), Measured>::new();
    let calls = history.operation_refs().filter(|it| it.is_coordinated());
    for operation in calls.filter(|_| !faults.is_empty()) {
        for kind in in_force(&faults, due(operation), last) {
            let of = (wording::workload_of_key(operation.key()), kind);
            measured.entry(of).or_default().add(operation);
        }
    }
    let mut workloads = BTreeMap::<String, BTreeMap<String, FunctionSummary>>::new();
    for ((workload, kind), measured) in measured {
        let of = workloads.entry(workload.to_owned()).or_default();
        of.insert(kind.to_owned(), measured.summary());
    }
    for group in arrivals.iter().filter(|_| !faults.is_empty()) {
        for (moment, count) in group.shed() {
            for kind in in_force(&faults, moment, last) {
                let of = workloads.entry(group.keyspace.clone()).or_default();
                of.entry(kind.to_owned()).or_default().shed += count;
            }
        }
    }
    workloads
}

/// Returns the kinds of faults in force at `moment`, or [`NONE`].
pub(crate) fn in_force(faults: &[FaultWindow], moment: u64, last: u64) -> BTreeSet<&str> {
    let is_in_force = |fault: &&FaultWindow| {
        windows::in_force(fault, last).is_some_and(|(begin, end)| begin <= moment && moment < end)
    };
    let kinds: BTreeSet<&str> =
        faults.iter().filter(is_in_force).map(|fault| fault.kind.as_str()).collect();
    if kinds.is_empty() { BTreeSet::from([NONE]) } else { kinds }
}
