//! The settings `auth` and `tls` of a node; see docs/store/security.md.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::PasswordHash;

/// Who may send which commands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Auth {
    /// The users by name. `AUTH password` logs in as `default`.
    #[serde(default)]
    pub users: BTreeMap<String, User>,
    /// The rights of connections that have not logged in.
    #[serde(default)]
    pub anonymous: Vec<Right>,
}

/// An account for clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct User {
    /// The valid passwords: one, or two during a rotation.
    #[serde(deserialize_with = "super::password::hashes")]
    pub passwords: Vec<PasswordHash>,
    /// What the user may do.
    pub rights: Vec<Right>,
}

/// A permission for a group of commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Right {
    /// Read keys and statistics.
    Read,
    /// Write and delete keys.
    Write,
    /// Send any command.
    Admin,
}

/// TLS on the two ports of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Tls {
    /// TLS for clients.
    pub clients: Option<ClientTls>,
    /// Mutual TLS between nodes.
    pub peers: Option<PeerTls>,
}

/// TLS for clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ClientTls {
    /// PEM file with the node's certificate, followed by any intermediate ones.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
    /// Whether plaintext is accepted too.
    #[serde(default)]
    pub mode: TlsMode,
}

/// Mutual TLS between nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PeerTls {
    /// PEM file with a certificate for `NODE.CLUSTER.schism`, followed by any intermediate ones.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
    /// PEM file with the trusted CAs.
    pub ca: PathBuf,
    /// Whether plaintext is accepted or sent too.
    #[serde(default)]
    pub mode: TlsMode,
}

/// The steps by which a running cluster turns TLS on. Nodes that are one step apart can connect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum TlsMode {
    /// Accepts TLS and plaintext, and dials in plaintext.
    Allow,
    /// Accepts TLS and plaintext, and dials with TLS.
    Prefer,
    /// Accepts only TLS, and dials with TLS.
    #[default]
    Require,
}
