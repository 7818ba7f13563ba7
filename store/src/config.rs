//! The configuration of a node: its name and directory, the members of the cluster, and the
//! keyspaces.
//!
//! ```yaml
//! cluster: demo
//! node: n1
//! data: /var/lib/schism/n1
//! sync: always            # or an interval: 100ms; or never
//! members:
//!   - { node: n1, client: 10.0.0.1:7000, peer: 10.0.0.1:7001 }   # optional: datacentre, rack, weight
//! keyspaces:
//!   accounts: { policy: register, n: 3, r: 2, w: 2 }
//! default: { policy: consensus, n: 3, r: 2, w: 2 }
//! metrics: 10.0.0.1:9100  # optional: Prometheus can scrape GET /metrics there
//! limits:                 # optional, as is each of them
//!   deadline-ms: 1000
//!   pair-bytes: 10240
//!   hint-bytes: 67108864
//!   hint-age-ms: 10800000
//!   reap-every-ms: 60000
//!   memtable-bytes: 67108864
//! join: true              # optional: joins a running cluster, see docs/store/membership.md
//! replaces: n3            # optional, with `join`: takes the place of this dead member
//! accept-loss: true       # optional, with `replaces`: even if it may hold the only copies of writes
//! ```
//!
//! See docs/store/security.md for `auth`, `tls` and `insecure`, and docs/store/deployment.md for host names and `listen`.

mod causality;
mod keyspace;
mod level;
mod member;
mod password;
mod schema;
mod security;

pub use causality::Causality;
pub use engine::Sync;
pub use keyspace::{Keyspace, Policy, Quorum};
pub use level::{Level, may_hold_all_copies, overlap};
pub use member::Member;
pub use password::PasswordHash;
pub use security::{Auth, ClientTls, PeerTls, Right, Tls, TlsMode, User};

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The configuration of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[expect(clippy::struct_excessive_bools, reason = "independent keys of a file")]
pub struct Config {
    /// The name of the cluster; a node of another cluster is refused in the handshake.
    pub cluster: String,
    /// The name of this node among `members`. A file may leave it to the command line.
    #[serde(default)]
    pub node: String,
    /// The data directory; created if it does not exist.
    pub data: PathBuf,
    /// When a write counts as durable.
    #[serde(default)]
    pub sync: Sync,
    /// All nodes of the cluster, this one included.
    pub members: Vec<Member>,
    /// Keyspaces by name; the name is the part of a key before its first `:`.
    #[serde(default)]
    pub keyspaces: BTreeMap<String, Keyspace>,
    /// The keyspace of all other keys. Without it, a cluster refuses to write such keys to a single replica.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default: Option<Keyspace>,
    /// The address at which Prometheus can scrape metrics; without it, only `INFO` reports them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<SocketAddr>,
    /// Limits on requests, hints and memory.
    #[serde(default)]
    pub limits: Limits,
    /// Whether the node joins a running cluster, if its data directory is empty: it asks the other
    /// `members`, of which some suffice. Later starts ignore this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub join: bool,
    /// The dead member whose place the node takes when it joins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<String>,
    /// Whether to replace that member even if it may hold the only copies of acknowledged writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
    /// The addresses to bind; by default those of this node's entry in `members`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub listen: Listen,
    /// Whether a port may listen beyond loopback without authentication.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub insecure: bool,
    /// Users and their rights. Without it, every client may send every command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "security::auth")]
    pub auth: Option<Auth>,
    /// TLS for clients and between nodes.
    #[serde(default, skip_serializing_if = "is_default")]
    #[serde(deserialize_with = "security::not_null")]
    pub tls: Tls,
    /// Whether an empty directory is certain to begin a new cluster, and not to replace a lost disk. No
    /// file can say this, because it would outlive the first start.
    #[serde(skip)]
    pub is_new_cluster: bool,
}

impl Config {
    /// Returns the settings of the keys outside the named keyspaces.
    pub fn default_keyspace(&self) -> Keyspace {
        self.default.clone().unwrap_or_default()
    }
}

/// The longest key or value, so that a record fits into a message between nodes.
pub(crate) const VALUE_BYTES_MAX: usize = 8 << 20;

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

/// The addresses that a node binds, where they differ from those that its entry in `members` advertises.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Listen {
    /// The address for clients.
    pub client: Option<SocketAddr>,
    /// The address for other nodes.
    pub peer: Option<SocketAddr>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::Sync;

    #[test]
    fn an_interval_is_read_in_any_unit_and_written_in_milliseconds() {
        let read = |text: &str| text.parse::<Sync>();
        assert_eq!(read("always"), Ok(Sync::Always));
        assert_eq!(read("never"), Ok(Sync::Never));
        assert_eq!(read("100ms"), Ok(Sync::Every(100)));
        assert_eq!(read("2s"), Ok(Sync::Every(2_000)));
        assert_eq!(read("1m"), Ok(Sync::Every(60_000)));
        for wrong in ["", "0ms", "5", "5h", "ms", "-1s", "99999999999999999999s"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        assert_eq!(serde_yaml::to_string(&Sync::Every(2_000)).unwrap().trim(), "2000ms");
    }
}
