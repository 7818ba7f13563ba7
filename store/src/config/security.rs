//! The settings `auth` and `tls` of a node; see docs/store/security.md.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::PasswordHash;

/// Authentication settings: users, their passwords and their rights.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "`users` and `anonymous`")]
#[non_exhaustive]
pub struct Auth {
    /// The users by name. `AUTH password` logs in as `default`.
    #[serde(default, deserialize_with = "unique_users")]
    pub users: BTreeMap<String, User>,
    /// The rights of connections that have not logged in.
    #[serde(default)]
    pub anonymous: Vec<Right>,
}

/// An account for clients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a user with `passwords` and `rights`")]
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
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    pub clients: Option<ClientTls>,
    /// Mutual TLS between nodes.
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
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

/// Refuses an empty section, such as a failed template leaves, which would turn protection off.
pub(super) fn not_null<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    Option::deserialize(deserializer)?.ok_or_else(|| {
        Error::custom("a section of `auth` or `tls` is empty; fill it in or remove it")
    })
}

/// Parses the section `auth`. Its errors quote nothing, because any word may be a misplaced password.
pub(super) fn auth<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Auth>, D::Error> {
    not_null(deserializer).map_err(|error| {
        let message = error.to_string();
        let start = [", expected ", "missing field"].iter().find_map(|it| message.rfind(it));
        match start.map(|start| message[start..].trim_start_matches(", ")) {
            Some(rest) => {
                Error::custom(format!("invalid `auth` (see docs/store/security.md): {rest}"))
            }
            None => error,
        }
    })
}

fn unique_users<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, User>, D::Error> {
    struct Users;

    impl<'de> Visitor<'de> for Users {
        type Value = BTreeMap<String, User>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a map of users")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            let mut users = BTreeMap::new();
            while let Some((name, user)) = map.next_entry::<String, User>()? {
                if users.insert(name.clone(), user).is_some() {
                    return Err(Error::custom(format!("user `{name}` is listed twice")));
                }
            }
            Ok(users)
        }
    }

    deserializer.deserialize_map(Users)
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn empty_sections_and_duplicate_users_are_refused() {
        let hash = format!("pbkdf2-sha256:1:{}:{}", "A".repeat(22), "A".repeat(43));
        let user = format!("a: {{ passwords: ['{hash}'], rights: [] }}");
        for (text, expected) in [
            ("auth:", "is empty"),
            ("tls:", "is empty"),
            ("tls: { clients: }", "is empty"),
            ("tls: { peers: null }", "is empty"),
            (&format!("auth: {{ users: {{ {user}, {user} }} }}"), "`a` is listed twice"),
        ] {
            let error = serde_yaml::from_str::<Config>(text).unwrap_err().to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
