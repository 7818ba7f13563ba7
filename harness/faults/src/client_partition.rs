//! Drops packets between the clients and some nodes, while the nodes still reach each other.
//!
//! Dropping only replies lets a request take effect without its client knowing, which exposes unsafe retries.

use sandbox::network::fabric::CLIENTS;

use super::partition::Partition;
use super::prelude::*;

/// Which packets are dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Direction {
    /// Those in both directions.
    #[default]
    Both,
    /// Those from clients to nodes.
    Requests,
    /// Those from nodes to clients.
    Replies,
}

fault_options! {
    /// Parameters of partitions between clients and nodes.
    pub struct ClientPartitionSpec {
        /// The direction (default: both); with replies, a request can take effect without an answer.
        #[serde(default)]
        drop: Direction,
    }
}

/// One planned injection (an *act*): the nodes that are cut off from clients, and in which direction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientPartitionAct {
    nodes: Vec<String>,
    #[serde(default)]
    drop: Direction,
}

impl_affected!(ClientPartitionAct.nodes);

/// The `client-partition` fault: drops packets between clients and nodes.
pub struct ClientPartition;

impl Fault for ClientPartition {
    type Options = ClientPartitionSpec;
    type Act = ClientPartitionAct;
    type Nemesis = Partition;

    const INFO: FaultInfo = FaultInfo {
        name: "client-partition",
        about: "Packets between all clients and some nodes are dropped, while the nodes still reach \
            each other. The harness counts as a client, so a failover or a fault of the leader may \
            have to wait. Needs network namespaces.",
        evidence: "packets dropped, by directed link",
        example: "client-partition: { drop: replies, every: 3s, lasting: 1s }",
        tags: &[FaultTag::NeedsOneMachine, FaultTag::NeedsNamespaces, FaultTag::BlocksClients],
        ..FaultInfo::DEFAULT
    };

    fn draw(
        spec: &ClientPartitionSpec,
        cx: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> TimedActs<Self> {
        let make_act = |nodes| ClientPartitionAct { nodes, drop: spec.drop };
        // Faults such as `kill` *reserve* their nodes, so that other faults avoid them. This fault need not.
        let nodes =
            if spec.nodes.is_empty() { cx.suite.client_nodes() } else { spec.nodes.clone() };
        let options = CommonOptions { nodes, ..spec.common() };
        options.draw_group_act(&cx.without_reservations(), rng, make_act)
    }

    fn describe_act(act: &ClientPartitionAct) -> ActInfo {
        let nodes = act.nodes.join(" ");
        let summary = match act.drop {
            Direction::Both => format!("{CLIENTS} | {nodes}"),
            Direction::Requests => format!("requests to {nodes}"),
            Direction::Replies => format!("replies from {nodes}"),
        };
        ActInfo::new(act, summary)
    }

    fn nemesis(ClientPartitionAct { nodes, drop }: ClientPartitionAct) -> Partition {
        let clients = [CLIENTS.to_owned()];
        // The nemesis (injector) of `partition` does the work. A `Grudge` is Jepsen's term for a set of blocked links.
        Partition::nemesis(match drop {
            Direction::Both => Grudge::halves(&clients, &nodes),
            Direction::Requests => Grudge::one_way(&clients, &nodes),
            Direction::Replies => Grudge::one_way(&nodes, &clients),
        })
    }
}
