//! Checks the bundled store's options in a suite.

use std::time::Duration;

use store::peer::gossip::GOSSIP_EVERY_MS;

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
    let possible = Configuration::initial(suite).check();
    possible.map_err(|why| why.below(steps!["cluster", "keyspaces"]))
}
