//! Errors of reading and writing records, phrased for clients and operators.
//!
//! The first word says what may have happened, as in all replies to clients. After `TOOBIG`,
//! nothing was written. After an engine error the write may still be durable, and the coordinator
//! adds that.

use crate::cluster::identity::{IdentityError, ReadError};
use crate::replication::version::{DecodeError, Kind, SiblingLimit};
use crate::storage::engine::EngineError;

/// Why a record could not be read or written.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ReplicaError {
    /// The engine failed.
    #[error("ERR the engine failed: {0}")]
    Engine(#[from] EngineError),
    /// A record is damaged, or was written by a newer release.
    #[error("ERR a record cannot be read: {0}")]
    Damaged(#[from] DecodeError),
    /// A record is damaged, and its key is known.
    #[error("ERR the record of key `{key}` cannot be read: {why}")]
    Unreadable {
        /// The key.
        key: String,
        /// The damage.
        why: DecodeError,
    },
    /// A stored entry is no record, or has a storage key under which it would never be found.
    #[error("ERR what is stored at `{place}` is not a record of this layout")]
    Misplaced {
        /// The storage key, with unprintable bytes escaped.
        place: String,
    },
    /// The data directory belongs to another node or cluster.
    #[error("ERR {0}")]
    Identity(#[from] IdentityError),
    /// The data directory was written by a release that arranges records differently.
    #[error(
        "ERR the data has layout {kept}, and this release reads only layout {asked}: start it \
         with the release that wrote it, or use an empty directory, which other replicas fill"
    )]
    Layout {
        /// The layout of the data.
        kept: u64,
        /// The layout of this release.
        asked: u64,
    },
    /// This node started with an empty directory, or became a replica of the key, and has not yet
    /// exchanged data with these nodes.
    #[error(
        "CATCHINGUP this node may lack data, and answers reads of this key once it has compared with {0}"
    )]
    CatchingUp(String),
    /// Corruption may have taken the key from this node, which has yet to fetch it.
    #[error("CATCHINGUP this node's copy may be lost to corruption, and is being repaired")]
    Lost,
    /// Corruption may have taken the key from this node, and the others cannot vouch for it.
    #[error(
        "CORRUPT this node's copy may be lost to corruption, and too few replicas are intact to repair it; \
         `KV.REPAIR ACCEPT-LOSS` on this node goes on with what is left"
    )]
    Unrepairable,
    /// The log or the metadata of the node is corrupt, so that any record may be outdated.
    #[error("ERR {0} is corrupt")]
    CorruptDirectory(&'static str),
    /// The siblings of the key exceed a limit, because no client merges them; nothing was written.
    #[error("TOOBIG {0}; read them all and write back their merge, with the context of that read")]
    Crowded(SiblingLimit),
    /// A keyspace was added to or removed from the configuration, so that existing data would
    /// belong to another keyspace and never be found.
    #[error("ERR key `{key}` is kept in keyspace `{keyspace}`, and would now belong to `{asked}`")]
    Moved {
        /// The first such key.
        key: String,
        /// The keyspace under which it is stored.
        keyspace: String,
        /// The keyspace it would belong to now.
        asked: String,
    },
    /// The keyspace was configured with another policy or causality, under which its data has no
    /// meaning.
    #[error("ERR keyspace `{keyspace}` holds data kept as `{kept}`, and cannot become `{asked}`")]
    Kind {
        /// The keyspace.
        keyspace: String,
        /// The kind of its data.
        kept: Kind,
        /// The kind that its configuration asks for.
        asked: Kind,
    },
    /// The keyspace is being added or dropped, or gets another policy; nothing was written.
    #[error(
        "UNAVAILABLE keyspace `{0}` is being changed; `schism store members` shows the progress"
    )]
    Fenced(String),
}

impl ReplicaError {
    /// Whether stored bytes have failed their checksum, or are gone.
    pub(crate) fn is_corruption(&self) -> bool {
        matches!(
            self,
            ReplicaError::Engine(EngineError::Damaged { .. }) | ReplicaError::CorruptDirectory(_)
        )
    }
}

impl From<ReadError> for ReplicaError {
    fn from(error: ReadError) -> ReplicaError {
        match error {
            ReadError::Engine(error) => error.into(),
            ReadError::Identity(error) => error.into(),
        }
    }
}
