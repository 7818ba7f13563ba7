//! Checks the bundled store's options in a suite.

use std::time::Duration;

use checker::Function;
use store::Policy;
use store::peer::gossip::GOSSIP_EVERY_MS;
use workloads::Datatype;

use crate::plan::configuration::{Configuration, validate_weights};
use crate::plan::suite::{DURATION_MAX, Mistake, Suite, steps};

/// The lower limit of `reap-every` and `hint-age`. Each round of reaping asks every node.
const TIMER_MIN: Duration = Duration::from_millis(10);

/// Returns the first option that nodes would refuse.
pub(super) fn options(suite: &Suite) -> Result<(), Mistake> {
    let cluster = &suite.cluster;
    if cluster.timeout.is_zero() {
        return Err(Mistake::at(steps!["cluster", "timeout"], "must be greater than zero"));
    }
    for (key, time) in [("reap-every", cluster.reap_every), ("hint-age", cluster.hint_age)] {
        if let Some(time) = time.filter(|it| !(TIMER_MIN..=DURATION_MAX).contains(it)) {
            let message = format!("must be between {TIMER_MIN:?} and a week, not {time:?}");
            return Err(Mistake::at(steps!["cluster", key], message));
        }
    }
    if let Some(every) = cluster.gossip_every
        && !GOSSIP_EVERY_MS.contains(&(every.as_millis() as u64))
    {
        let (least, most) = GOSSIP_EVERY_MS.into_inner();
        let message = format!("must be from {least}ms to {most}ms, not {every:?}");
        return Err(Mistake::at(steps!["cluster", "gossip-every"], message));
    }
    if cluster.memtable_bytes == Some(0) {
        return Err(Mistake::at(steps!["cluster", "memtable-bytes"], "must be at least 1"));
    }
    validate_weights(suite, &cluster.weights, steps!["cluster", "weights"])?;
    for (name, keyspace) in &cluster.keyspaces {
        let at = |field: &str| {
            vec!["cluster".into(), "keyspaces".into(), name.as_str().into(), field.into()]
        };
        if name.is_empty() || name.contains(':') {
            let message =
                format!("a keyspace's name is a prefix of keys, without `:`, not `{name}`");
            return Err(Mistake::at(steps!["cluster", "keyspaces"], message));
        }
        if let Some((field, why)) = keyspace.contradictions().into_iter().next() {
            return Err(Mistake::at(&at(field), why));
        }
    }
    atomic_workloads(suite)?;
    let possible = Configuration::initial(suite).check();
    possible.map_err(|why| why.below(steps!["cluster", "keyspaces"]))
}

/// Refuses a workload with conditional writes that its keyspace would all reject.
fn atomic_workloads(suite: &Suite) -> Result<(), Mistake> {
    for load in &suite.workloads {
        let workload = load.workload.build();
        let needs_atomicity = match workload.datatype() {
            Datatype::Register => workload.operations().contains(&Function::Cas),
            other => matches!(other, Datatype::Counter | Datatype::Lock),
        };
        let is_atomic = suite.cluster.keyspaces.get(workload.keyspace()).is_none_or(|it| {
            it.policy == Policy::Consensus
                || (suite.cluster.nodes == 1 && it.policy != Policy::Siblings)
        });
        if needs_atomicity && !is_atomic {
            let message = format!("`{}` needs policy `consensus`", workload.name());
            return Err(Mistake::at(
                steps!["cluster", "keyspaces", workload.keyspace(), "policy"],
                message,
            ));
        }
    }
    Ok(())
}
