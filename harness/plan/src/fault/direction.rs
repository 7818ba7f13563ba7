//! Limits a network fault to one direction. The result is a [`Grudge`], Jepsen's term for a set of directed links.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::links::most_affected_node;
use crate::grudge::Grudge;

/// Which packets are affected, as the selected nodes see them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    /// Packets that the nodes receive.
    Inbound,
    /// Packets that the nodes send.
    Outbound,
    /// Packets in both directions.
    #[default]
    Both,
}

impl Direction {
    /// Whether this is `Both`, the default, which is omitted when a suite or plan is written.
    pub fn is_both(&self) -> bool {
        *self == Direction::Both
    }

    /// Returns the links in this direction between the `selected` nodes and their `peers`.
    pub fn links_between(self, selected: &[String], peers: &[String]) -> Grudge {
        match self {
            Direction::Inbound => Grudge::one_way(peers, selected),
            Direction::Outbound => Grudge::one_way(selected, peers),
            Direction::Both => Grudge::halves(selected, peers),
        }
    }

    /// Makes a partition with two sides one-way. "Inbound" and "outbound" refer to the side that contains `node`.
    /// Without a `node`, they refer to the smaller side, whose nodes have the most blocked links.
    pub(super) fn restrict_partition(self, links: Grudge, node: Option<&str>) -> Grudge {
        let Some(node) = node.or(most_affected_node(&links)).filter(|_| !self.is_both()) else {
            return links;
        };
        let nodes = links.nodes().into_iter().map(str::to_owned);
        let (other_side, own_side): (Vec<_>, Vec<_>) =
            nodes.partition(|other| links.cuts(node, other) || links.cuts(other, node));
        self.links_between(&own_side, &other_side)
    }
}
