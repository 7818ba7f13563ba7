//! Why a node did not start, or did not shut down cleanly.

use std::net::SocketAddr;
use std::path::PathBuf;

use super::check::ConfigError;
use crate::replication::replica::ReplicaError;
use crate::storage::engine::EngineError;

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A port of this node cannot be bound.
    #[error("failed to listen for {who} at {address}: {source}")]
    Bind {
        /// `clients`, `nodes`, or `metrics` like the setting.
        who: &'static str,
        /// The address.
        address: SocketAddr,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// The data directory cannot be used.
    #[error("failed to open the data in {path}: {source}{}", way_on(source))]
    Data {
        /// The directory.
        path: PathBuf,
        /// The reason.
        source: ReplicaError,
    },
    /// The node cannot join the cluster.
    #[error("failed to join the cluster: {0}")]
    Join(String),
    /// The operating system provided no random numbers.
    #[error("failed to generate random numbers: {0}")]
    Random(String),
    /// The operating system cannot start a thread.
    #[error("failed to start a thread: {0}")]
    Thread(std::io::Error),
    /// A recovery found no identity in the data directory.
    #[error("there is nothing to recover in {0}: it has no identity.yaml")]
    NothingToRecover(PathBuf),
    /// The node's own host name does not resolve.
    #[error("{0}. If only other machines know this name, set `listen`")]
    Resolve(std::io::Error),
}

/// Advice for an operator about damaged data.
fn way_on(source: &ReplicaError) -> &'static str {
    match source {
        ReplicaError::Engine(EngineError::Damaged { .. })
        | ReplicaError::CorruptDirectory(_)
        | ReplicaError::Damaged(_)
        | ReplicaError::Unreadable { .. } => {
            ". If other nodes have replicas of its keys, start it with an empty directory: it \
             fetches them. Otherwise `schism store salvage` recovers what is readable. `schism \
             store verify` lists all corruption"
        }
        ReplicaError::Moved { .. } | ReplicaError::Kind { .. } => {
            ". Start it with the keyspaces that it had before, and change them with `schism store keyspace`. \
             Or keep the new ones: `schism store recover` tells which records it can convert"
        }
        _ => "",
    }
}

/// Why a node did not shut down cleanly.
#[derive(Debug, thiserror::Error)]
pub enum EndError {
    /// The engine could not be closed.
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// Another member has refused this node, because its data is older than tombstones reaped
    /// since.
    #[error("this node must not use the data in {path}: {why}")]
    Outdated {
        /// The directory.
        path: PathBuf,
        /// The message of the other member, with advice.
        why: String,
    },
    /// The node failed to use a new map of the cluster. The next start uses it.
    #[error("failed to use the next cluster map: {0}")]
    Map(String),
}
