//! A running cluster as one of its nodes describes it: members, keyspaces and limits.

use std::net::SocketAddr;

use bytes::Bytes;
use resp::Endpoint;

use super::connection::Connection;
use super::protocol::{Description, KeyspaceDescription, Operation, kind_of};
use super::{BackupError, Result, quoted};
use crate::cluster::topology::DEFAULT_KEYSPACE;
use crate::replication::version::Kind;

/// A running cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    pub(super) endpoint: Endpoint,
    pub(super) description: Description,
}

impl Cluster {
    /// Asks the node with this client address for its cluster.
    pub fn connect(address: SocketAddr) -> Result<Cluster> {
        Cluster::connect_to(&address.into())
    }

    /// Asks a node for its cluster. The options of `endpoint` apply to all members.
    pub fn connect_to(endpoint: &Endpoint) -> Result<Cluster> {
        let description = Connection::to(endpoint).call(Operation::Describe(()))?;
        Ok(Cluster { endpoint: endpoint.clone(), description })
    }

    /// Connects to a member, and makes sure that no other node has its address.
    pub(super) fn member(&self, node: &str) -> Result<(Connection, Description)> {
        let endpoint = match self.description.members.get(node).map(|it| it.parse()) {
            _ if node == self.description.node => self.endpoint.clone(),
            Some(Ok(address)) => self.endpoint.options.endpoint(address),
            _ => return Err(BackupError::Cluster(format!("{node} has no valid address"))),
        };
        let mut connection = Connection::to(&endpoint);
        let found: Description = connection.call(Operation::Describe(()))?;
        if found.node != node || found.cluster != self.description.cluster {
            let problem = format!("{endpoint} is {} of cluster `{}`", found.node, found.cluster);
            return Err(BackupError::Cluster(problem));
        }
        Ok((connection, found))
    }

    /// The keyspace to which `key` belongs in this cluster, and its kind.
    pub(super) fn keyspace(&self, key: &[u8]) -> Result<(&KeyspaceDescription, Kind)> {
        let keyspaces = &self.description.keyspaces;
        let named = |name: &[u8]| keyspaces.iter().find(|it| it.name.as_bytes() == name);
        let keyspace = prefix(key).and_then(named).or_else(|| named(DEFAULT_KEYSPACE.as_bytes()));
        let unknown =
            || refuse(key, "belongs to a keyspace whose policy this release does not know");
        keyspace.and_then(|it| Some((it, kind_of(it.kind)?))).ok_or_else(unknown)
    }

    /// Whether `key` has the same keyspace and kind in the `other` description.
    pub(super) fn has_same_keyspace(&self, other: &Cluster, key: &[u8]) -> bool {
        let [own, other] =
            [self, other].map(|it| it.keyspace(key).ok().map(|(it, kind)| (&it.name, kind)));
        own == other
    }

    /// Fails if the cluster cannot hold these values.
    pub(super) fn check_fits(
        &self,
        key: &[u8],
        values: &[Bytes],
        expires_ms: Option<u64>,
    ) -> Result<()> {
        let (KeyspaceDescription { name, .. }, kind) = self.keyspace(key)?;
        let is_affected = |it: &&String| *it == name || prefix(key) == Some(it.as_bytes());
        if let Some(closed) = self.description.closed_keyspaces.iter().find(is_affected) {
            let advice = "wait until `schism store members` shows no change";
            return Err(refuse(
                key,
                &format!("is in keyspace `{closed}`, which is being changed: {advice}"),
            ));
        }
        let count = values.len();
        let has_siblings = matches!(kind, Kind::Siblings | Kind::Branches);
        if expires_ms.is_some() && has_siblings {
            return Err(refuse(
                key,
                &format!("expires, which values of keyspace `{name}` ({kind}) cannot"),
            ));
        }
        if expires_ms.is_some() && self.description.now_ms.is_none() {
            return Err(refuse(key, "expires, which needs a later release: upgrade the cluster"));
        }
        if count > 1 && !has_siblings {
            let problem = format!("has {count} values, but keyspace `{name}` ({kind}) keeps one");
            return Err(refuse(key, &problem));
        }
        let bytes = key.len() + values.iter().map(Bytes::len).max().unwrap_or(0);
        let limit = self.description.pair_bytes;
        if bytes as u64 > limit {
            let problem = format!("has {bytes} bytes with its value: raise `pair-bytes` ({limit})");
            return Err(refuse(key, &problem));
        }
        Ok(())
    }
}

fn prefix(key: &[u8]) -> Option<&[u8]> {
    key.iter().position(|&byte| byte == b':').map(|colon| &key[..colon])
}

/// The error for a key that does not fit the cluster.
pub(super) fn refuse(key: &[u8], problem: &str) -> BackupError {
    BackupError::Refused(format!("key {} {problem}", quoted(&key[..key.len().min(200)])))
}
