//! The `placement` key of a workload in a suite, which says to which nodes the workload's clients connect.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::values::NodeName;

/// The nodes that clients use. A client talks to one node at a time; traffic between clients and
/// nodes is never partitioned.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Placement {
    /// Each client starts with a random node, and moves on to the next when a node does not answer.
    #[default]
    Any,
    /// Clients are spread evenly over all nodes, and stay with their node.
    PerNode,
    /// Clients are spread evenly over these nodes, such as one side of a partition.
    Nodes(#[schemars(with = "Vec<NodeName>")] Vec<String>),
    /// Clients are in this data centre: each starts with a random node there, and moves on to the next
    /// one there when a node does not answer.
    Datacentre(String),
    /// Clients use the nodes of this role, and move on to the next one when a node does not answer.
    Role(String),
}
