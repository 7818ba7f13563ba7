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

mod member;
mod password;
mod security;

pub use member::Member;
pub use password::PasswordHash;
pub use security::{Auth, ClientTls, PeerTls, Right, Tls, TlsMode, User};
pub use settings::{
    Causality, Keyspace, Level, Limits, Policy, Quorum, Sync, may_hold_all_copies, overlap,
};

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
