//! The `hold` fault: queues the packets between a node and its peers, and delivers them all when the fault ends.

use cluster::PacketQueueCounts;
use plan::fault::direction::Direction;
use plan::suite::require_distinct_nodes;

use super::prelude::*;

// The macro adds the options of every fault, such as `nodes` and `at_once`. `selector` marks keys that name nodes.
fault_options! {
    /// Parameters of held traffic.
    pub struct HoldSpec {
        /// The other ends of the links; default: all other nodes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[serde(deserialize_with = "selector::list")]
        #[schemars(with = "Selectors")]
        peers: Vec<String>,
        /// Which packets of the node are held; default: both.
        #[serde(default)]
        direction: Direction,
    }
    selector: peers
}

/// One planned injection (an *act*): the links between `node` and `peers` whose packets are queued.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HoldAct {
    node: String,
    peers: Vec<String>,
    direction: Direction,
}

impl Affected for HoldAct {
    fn named_nodes(&self) -> &[String] {
        self.node.named_nodes()
    }
    fn rename_nodes(&mut self, new_name: &dyn Fn(&str) -> String) {
        self.node.rename_nodes(new_name);
        self.peers.rename_nodes(new_name);
    }
}

impl HoldAct {
    fn held_links(&self) -> Grudge {
        self.direction.links_between(self.named_nodes(), &self.peers)
    }
}

/// The state of one active `hold` fault.
pub struct Hold {
    /// The links whose packets are queued. `Grudge` is Jepsen's term for a set of directed links.
    links: Grudge,
    /// The counters of queued and dropped packets when the fault began.
    counters_at_start: PacketQueueCounts,
}

impl Fault for Hold {
    type Options = HoldSpec;
    type Act = HoldAct;
    type Nemesis = Hold;

    const INFO: FaultInfo = FaultInfo {
        name: "hold",
        about: "Packets between a node and its peers are held, and delivered in order when the fault \
            ends. Unlike after a partition, old messages arrive at once. A link holds up to 10,000 \
            packets, and a partition of the link discards them.",
        evidence: "packets held",
        example: "hold: { direction: inbound, every: 2s, lasting: 1s }",
        tags: &[FaultTag::CutsLinks, FaultTag::CausesTimeouts, FaultTag::NeedsOneMachine],
        // `schism explore`, the random search for failures, picks from these: (label, weight, options in YAML).
        explore_presets: &[("held traffic", 1, "every: 700ms, lasting: 1400ms")],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &HoldSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if candidates(spec, suite).is_empty() {
            return Err(ValidationError::at(path, "a single node has no links"));
        }
        Ok(())
    }

    fn validate_act(act: &HoldAct, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        require_distinct_nodes(suite, &[&act.peers, act.named_nodes()].concat(), path)
            .map_err(|error| error.truncated_to(path)) // Point at the whole act, not at an index of the joined list.
    }

    /// Plans one act each for `at_once` random nodes. Each lasts the whole *window*, the time allotted to the fault.
    fn draw(spec: &HoldSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        let nodes = shuffled(&candidates(spec, cx.suite), rng);
        let victim_count = spec.at_once.count_among(nodes.len());
        let acts = nodes.iter().take(victim_count).map(|node| {
            let peers = peers(spec, cx.suite, node);
            cx.for_whole_window(HoldAct { node: node.clone(), peers, direction: spec.direction })
        });
        acts.collect()
    }

    fn describe_act(act: &HoldAct) -> ActInfo {
        ActInfo::new(act, act.held_links().describe_links())
    }

    fn describe_options(_: &HoldSpec) -> OptionsInfo {
        // This fault counts as an *outage*: while it lasts, some nodes do not receive the writes of the others.
        OptionsInfo { is_outage: true, ..OptionsInfo::default() }
    }

    fn nemesis(act: HoldAct) -> Hold {
        Hold { links: act.held_links(), counters_at_start: PacketQueueCounts::default() }
    }
}

/// Returns the nodes that the fault may target: those of `spec.nodes`, or of the whole cluster, that have a peer.
fn candidates(spec: &HoldSpec, suite: &Suite) -> Vec<String> {
    let mut nodes = suite.nodes_or_all(&spec.nodes);
    nodes.retain(|node| !peers(spec, suite, node).is_empty());
    nodes
}

fn peers(spec: &HoldSpec, suite: &Suite, node: &str) -> Vec<String> {
    let mut peers = suite.nodes_or_all(&spec.peers);
    peers.retain(|peer| peer != node);
    peers
}

#[async_trait]
impl Nemesis for Hold {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        cx.cluster.links().queue_packets(cx.fault, &self.links)?;
        self.counters_at_start = cx.cluster.links().queue_counts(&self.links)?;
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let links = cx.cluster.links();
        let at_start = self.counters_at_start;
        let queued = links.queue_counts(&self.links)?.queued.saturating_sub(at_start.queued);
        links.heal(cx.fault)?;
        let dropped = links.queue_counts(&self.links)?.dropped.saturating_sub(at_start.dropped);
        cx.evidence.set_effective(queued > 0);
        cx.evidence.note("packets held", queued);
        if dropped > 0 {
            cx.evidence.note("packets dropped", dropped);
        }
        Ok(Healed::Done)
    }
}
