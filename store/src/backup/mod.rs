//! Backup, restore and salvage: the tools that move all keys out of a cluster or into one.
//!
//! ```text
//! Cluster -> ClusterSnapshot -+-> Entry* -> ArchiveWriter … ArchiveReader -> Restore -> Cluster
//! data directory -> salvage --+
//! ```
//!
//! An [`Entry`] has values but no versions, so it does not depend on the members, clocks or
//! tombstones of the cluster that it comes from. The tools are clients of the nodes. They block,
//! and hold only a few pages of keys at a time.

mod archive;
mod cluster;
mod connection;
mod import;
mod loader;
pub(crate) mod protocol;
mod restore;
mod salvage;
pub(crate) mod set_aside;
mod snapshot;
pub(crate) mod version;

pub use archive::{ArchiveReader, ArchiveWriter, Header};
pub use cluster::Cluster;
pub use import::Import;
pub use restore::{Restore, RestoreOptions};
pub use salvage::{Salvaged, salvage};
pub use snapshot::ClusterSnapshot;

use bytes::Bytes;
use smol_str::SmolStr;

use crate::replication::version::{Encoded, Kind};

/// A key with its values.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// The key, including the prefix of its keyspace.
    pub key: Bytes,
    /// At least one value, in ascending order.
    pub values: Vec<Bytes>,
    /// When the value expires, in milliseconds since 1970. This may be in the past.
    pub expires_ms: Option<u64>,
    /// Empty if unknown, as for a salvaged hint.
    keyspace: SmolStr,
    kind: Kind,
}

impl Entry {
    /// Returns `None` for a tombstone. No clock is trusted to drop a value, so expired ones stay.
    fn of(keyspace: &str, key: Bytes, record: &Encoded) -> Option<Entry> {
        let (values, kind) = (record.record().values(), record.kind());
        let expires_ms = record.expires_ms();
        (!values.is_empty() && expires_ms != Some(crate::operation::LONG_AGO_MS)).then(|| Entry {
            key,
            values,
            expires_ms,
            keyspace: keyspace.into(),
            kind,
        })
    }
}

/// Why a backup, restore, import or salvage failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BackupError {
    /// A file cannot be read or written.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// The archive is damaged, truncated, of a later version, or no archive.
    #[error("{0}")]
    Archive(String),
    /// The request does not fit the cluster.
    #[error("{0}")]
    Refused(String),
    /// A node cannot be reached, or replied with an error.
    #[error("{0}")]
    Cluster(String),
    /// Corruption has taken too many copies of some keys.
    #[error("{0}")]
    Corrupt(String),
}

type Result<T> = std::result::Result<T, BackupError>;

/// The size of a key and its values.
fn size(key: &[u8], values: &[Bytes]) -> usize {
    key.len() + values.iter().map(Bytes::len).sum::<usize>()
}

/// A key in quotes, with unprintable bytes escaped.
fn quoted(key: &[u8]) -> String {
    format!("\"{}\"", key.escape_ascii())
}
