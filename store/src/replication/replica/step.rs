//! The effect of one write on the Merkle trees and counters of a replica.

use crate::cluster::placement::{Home, KeyspaceId, TreeId};
use crate::cluster::ring::Token;
use crate::events::{self, Mechanism};
use crate::replication::version::Encoded;

/// The effect of one write on the Merkle trees and counters.
pub(super) struct Step {
    /// The tree of the key by the placement with which the write began.
    pub(super) tree: TreeId,
    pub(super) keyspace: KeyspaceId,
    pub(super) token: Token,
    pub(super) before: Option<u64>,
    pub(super) after: Option<u64>,
    pub(super) live: i64,
    pub(super) tombstones: i64,
    pub(super) expiring: i64,
    /// The expiry time of the new record.
    pub(super) expires_ms: Option<u64>,
}

impl Step {
    pub(super) fn between(
        home: &Home,
        token: Token,
        own: Option<&Encoded>,
        held: Option<&Encoded>,
    ) -> Step {
        // Counts it as a key with a value, or as a tombstone that may be forgotten some day.
        let counts = |held: Option<&Encoded>| match held {
            None => (0, 0),
            Some(held) if held.has_value() => (1, 0),
            Some(held) => (0, i64::from(held.counter().is_some())),
        };
        let expires_ms = held.and_then(Encoded::expires_ms);
        let was_expiring = own.and_then(Encoded::expires_ms).is_some();
        let (before, now) = (counts(own), counts(held));
        Step {
            tree: home.tree,
            keyspace: home.keyspace_id,
            token,
            before: own.map(Encoded::digest),
            after: held.map(Encoded::digest),
            live: now.0 - before.0,
            tombstones: now.1 - before.1,
            expiring: i64::from(expires_ms.is_some()) - i64::from(was_expiring),
            expires_ms,
        }
    }
}

/// Records an event if the write adds to the concurrent values of `key`.
pub(super) fn record_new_sibling(key: &[u8], before: Option<&Encoded>, after: Option<&Encoded>) {
    if events::are_recorded()
        && let Some((before, after)) = before.zip(after)
        && after.kind().has_siblings()
        && after.record().siblings() > before.record().siblings().max(1)
    {
        Mechanism::Sibling.record(key, None);
    }
}
