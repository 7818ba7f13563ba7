//! A node's limits on requests, hints and memory, and their defaults.

use serde::{Deserialize, Serialize};

/// Limits on requests, hints and memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Limits {
    /// The time in milliseconds after which a request without its quorum fails.
    pub deadline_ms: u64,
    /// The maximum size of a key and its value together, in bytes.
    pub pair_bytes: usize,
    /// The maximum size of all hints for absent nodes, in bytes. Further hints are dropped, and
    /// anti-entropy repairs the replicas later.
    pub hint_bytes: usize,
    /// The age in milliseconds at which a hint is dropped; only time while its holder is up counts.
    /// Set it longer than any outage that a sloppy keyspace must survive without losing writes.
    pub hint_age_ms: u64,
    /// Interval in milliseconds at which tombstones are reaped if every replica has them.
    pub reap_every_ms: u64,
    /// The size of the memtable in bytes at which it is flushed to a table. Until then the writes
    /// in it are also kept in the log.
    pub memtable_bytes: usize,
    /// Interval in milliseconds at which a node gossips heartbeats to two others.
    #[serde(skip_serializing_if = "is_usual_gossip")]
    pub gossip_every_ms: u64,
    /// The memory for the requests and replies of all clients together, in bytes.
    #[serde(skip_serializing_if = "is_default_client_bytes")]
    pub client_bytes: usize,
    /// The time in milliseconds within which the scrub finds corruption in any file; 0 turns it off.
    #[serde(skip_serializing_if = "is_default_scrub_period")]
    pub scrub_period_ms: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_default_scrub_period(period_ms: &u64) -> bool {
    *period_ms == Limits::default().scrub_period_ms
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_default_client_bytes(bytes: &usize) -> bool {
    *bytes == Limits::default().client_bytes
}

/// The default of [`Limits::gossip_every_ms`].
const USUAL_GOSSIP_MS: u64 = 100;

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_usual_gossip(every_ms: &u64) -> bool {
    *every_ms == USUAL_GOSSIP_MS
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            deadline_ms: 1000,
            pair_bytes: 10 << 10,
            hint_bytes: 64 << 20,
            hint_age_ms: 3 * 60 * 60 * 1000,
            reap_every_ms: 60_000,
            memtable_bytes: 64 << 20,
            gossip_every_ms: USUAL_GOSSIP_MS,
            client_bytes: 256 << 20,
            scrub_period_ms: 24 * 60 * 60 * 1000,
        }
    }
}
