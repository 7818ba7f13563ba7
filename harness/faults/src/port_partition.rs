//! The `port-partition` fault: drops the packets of one port between some nodes, as a wrong firewall rule does.
//!
//! Heartbeats on another port still arrive, so a failure detector may not notice that replication has stopped.

use std::num::NonZeroU16;

use cluster::DroppedPackets;
use plan::fault::direction::Direction;
use plan::fault::links::{LinkSelection, Shape};
use rand::seq::IndexedRandom;

use super::partition::{Partition, record_dropped_packets};
use super::prelude::*;

fault_options! {
    /// Parameters of partitions of one port.
    pub struct PortPartitionSpec {
        /// Source or destination port, TCP or UDP.
        port: NonZeroU16,
        /// Ways to split the cluster: any shape of `partition` but `swizzle`. One is chosen each time. If empty,
        /// the options `nodes` and `at-once` select the nodes to isolate.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        shapes: Vec<Shape>,
        /// Groups of nodes to separate, instead of shapes.
        #[serde(default, deserialize_with = "selector::lists", skip_serializing_if = "Vec::is_empty")]
        #[schemars(with = "Vec<Selectors>")]
        groups: Vec<Vec<String>>,
        /// Which packets of the selected nodes are dropped: inbound, outbound or both (default).
        #[serde(default, skip_serializing_if = "Direction::is_both")]
        direction: Direction,
    }
    selectors: groups // Declares that this option may hold node selectors, such as `leader`.
}

impl PortPartitionSpec {
    /// Returns the options that choose the links to block. Links to clients are never among them.
    fn selection(&self) -> LinkSelection<'_> {
        let Self { ref shapes, ref groups, direction, .. } = *self;
        LinkSelection { common: self.common(), shapes, groups, direction, clients: false }
    }
}

/// One planned injection (an *act*): the port, and the directed links between nodes (a `Grudge`) to block it on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PortPartitionAct {
    links: Grudge,
    port: NonZeroU16,
}

impl_affected!(PortPartitionAct.links); // Declares that `links` names the affected nodes.

/// The `port-partition` fault. As a `Fault` it plans acts, and as a `Nemesis` it injects and heals one of them.
pub struct PortPartition(PortPartitionAct);

impl Fault for PortPartition {
    type Options = PortPartitionSpec;
    type Act = PortPartitionAct;
    type Nemesis = PortPartition;

    const INFO: FaultInfo = FaultInfo {
        name: "port-partition",
        about: "Packets from and to one port are dropped between some nodes. Their other ports stay reachable, and \
               clients are not affected. Needs Linux 5.13.",
        evidence: "packets dropped, by directed link",
        example: "port-partition: { port: 7001, every: 2s, lasting: 1s }",
        nodes_help: Partition::INFO.nodes_help,
        tags: &[FaultTag::CutsLinks, FaultTag::CausesTimeouts, FaultTag::NeedsNamespaces],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &PortPartitionSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if spec.shapes.contains(&Shape::Swizzle) {
            return Err(invalid_key(path, "shapes", "only `partition` has the shape swizzle"));
        }
        spec.selection().validate("shapes", suite, path)
    }

    fn draw(
        spec: &PortPartitionSpec,
        cx: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> TimedActs<Self> {
        let links = spec.selection().draw(spec.shapes.choose(rng).copied(), cx, rng);
        // The single act lasts for all of the time that the plan gives this injection (its *window*).
        vec![cx.for_whole_window(PortPartitionAct { links, port: spec.port })]
    }

    fn describe_options(spec: &PortPartitionSpec) -> OptionsInfo {
        // Tells the planner whether `nodes: leader` isolates the leader alone, or may put other nodes on its side.
        OptionsInfo {
            leader_is_sole_target: !spec.selection().may_group_leader_with_others(),
            ..OptionsInfo::default()
        }
    }

    fn describe_act(act: &PortPartitionAct) -> ActInfo {
        ActInfo::new(act, format!("{}, port {}", act.links, act.port))
    }

    fn nemesis(act: PortPartitionAct) -> PortPartition {
        PortPartition(act)
    }
}

#[async_trait]
impl Nemesis for PortPartition {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        cx.cluster.links().block_port(cx.fault, &self.0.links, self.0.port.get())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let PortPartitionAct { links, port } = &self.0;
        let dropped = cx.cluster.links().unblock_port(cx.fault, links)?;
        let dropped_before = DroppedPackets::new(); // The port's counters began at zero.
        record_dropped_packets(links, &dropped_before, &dropped, cx.evidence);
        if !cx.evidence.shows_effect() {
            let why = format!("the nodes sent each other nothing on port {port}");
            cx.evidence.note(FaultWindow::REASON, why); // Tells the user why the fault had no effect.
        }
        Ok(Healed::Done)
    }
}
