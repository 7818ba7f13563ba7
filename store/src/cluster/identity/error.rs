//! Why a node cannot start with a data directory.

use std::fmt;

use super::FORMAT;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Loss;

/// Why a node cannot start with a directory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityError {
    /// The directory belongs to another node.
    #[error(
        "it belongs to node `{node}` of cluster `{cluster}`, and this is {asked}: give this node its own \
         directory or an empty one, which the other replicas fill (if the cluster was renamed, write its new \
         name into the directory's identity.yaml; a node keeps its name)"
    )]
    Other {
        /// The node it belongs to.
        node: NodeId,
        /// The cluster of that node.
        cluster: String,
        /// The node that tried to use it.
        asked: String,
    },
    /// `identity.yaml` is invalid.
    #[error(
        "its identity.yaml cannot be read: {0}. If this is the node's own directory, delete that file: the \
         node then compares with the other replicas before it answers reads"
    )]
    Unreadable(String),
    /// A later release wrote the directory.
    #[error(
        "it has format {0}, and this release knows formats up to {FORMAT}: start it with a newer one"
    )]
    Newer(u32),
    /// Members were removed that may hold the only copies of acknowledged writes.
    #[error(
        "members were removed from the cluster that may hold the only copies of acknowledged \
         writes: {}. Start them once more with `weight: 0`, and remove them when INFO says \
         `catching_up:0` and `misplaced_records:0` on every node. (If their disks are lost, or \
         another node has already started without them, run `schism store recover`, or add the \
         line `accept-loss: true` to identity.yaml in this directory)", Gone(.0)
    )]
    Irreplaceable(Loss),
    /// `identity.yaml` and the data files have different cluster IDs.
    #[error(
        "its data files (cluster ID {files}) belong to another cluster than its identity.yaml (cluster ID \
         {identity}): give this node its own directory or an empty one"
    )]
    #[non_exhaustive]
    ForeignFiles {
        /// The ID in the data files.
        files: String,
        /// The ID in `identity.yaml`.
        identity: String,
    },
}

struct Gone<'a>(&'a Loss);

impl fmt::Display for Gone<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Loss { keyspace, gone, w } = self.0;
        let gone: Vec<&str> = gone.iter().map(NodeId::as_str).collect();
        write!(f, "{}, of keyspace `{keyspace}` with w={w}", gone.join(", "))
    }
}
