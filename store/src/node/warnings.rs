//! Warns about settings that may have been chosen by mistake.

use crate::cluster::identity::Identity;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::topology::{DEFAULT_KEYSPACE, Replication};
use crate::config::{Causality, Config, Policy, Sync, VALUE_BYTES_MAX};

/// Logs the warnings for a node that has entered `identity`, and whose file says `file`.
pub(super) fn log(file: &Config, identity: &Identity) {
    let (Some(stored), Some(topology)) = (&identity.keyspaces, identity.topologies.last()) else {
        return;
    };
    if file.limits.pair_bytes > VALUE_BYTES_MAX {
        tracing::warn!("despite `pair-bytes`, a value has at most {VALUE_BYTES_MAX} bytes");
    }
    let difference = stored.current.describe_difference(&Keyspaces::of(file));
    if !difference.is_empty() {
        tracing::warn!(
            "this node uses the keyspaces of the cluster, not those of its file: {difference}. \
             They change with `schism store keyspace`, or once all members run with the same edit"
        );
    }
    for (keyspace, settings) in stored.current.iter() {
        let (replication, centres) = (Replication::from(settings), topology.replicas(settings.n));
        let replicas = centres.iter().sum::<usize>();
        if settings.causality == Causality::ServerVector {
            tracing::warn!(keyspace, "server vectors lose writes of clients that share a server");
        }
        if settings.policy == Policy::Consensus && file.sync != Sync::Always {
            tracing::warn!(
                keyspace,
                "without `sync: always`, a power loss can undo conditional writes"
            );
        }
        let refuses_writes = keyspace == DEFAULT_KEYSPACE && file.default.is_none();
        if replicas == 1 && topology.members.len() > 1 && !refuses_writes {
            tracing::warn!(
                keyspace,
                "with n: 1, each key is on one disk only: raise it with `schism store keyspace alter`"
            );
        }
        if replication.is_consistent(&[settings.n]) && !replication.is_consistent(&centres) {
            tracing::warn!(
                keyspace,
                "with {replicas} replicas in {} data centres, reads may miss acknowledged writes: set r and w to QUORUM",
                centres.len()
            );
        }
    }
}

/// Logs which commands a single node loses when a second one joins.
pub(super) fn log_growth(keyspaces: &Keyspaces) {
    for (name, _) in
        keyspaces.iter().filter(|(_, it)| matches!(it.policy, Policy::Lww | Policy::Register))
    {
        tracing::warn!(
            "with a second node, INCR and conditional writes in keyspace `{name}` need \
             `schism store keyspace alter ADDRESS {name} --policy consensus`, which keeps its values"
        );
    }
}
