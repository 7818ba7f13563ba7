//! The `reweigh` fault: changes a cluster member's weight, which sets its share of the hash ring and so of the keys.

use plan::configuration::WEIGHT_MAX;

use super::membership::{self, Change, EVIDENCE_HELP, MembershipChange, NODES_HELP};
use super::prelude::*;

const WEIGHTS: std::ops::RangeInclusive<u32> = 1..=3;

fault_options! {
    /// Parameters of a change to a member's weight.
    pub struct ReweighSpec {
        /// The new weight; default: 1 to 3, chosen at random.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(range(max = WEIGHT_MAX))]
        pub weight: Option<u32>,
    }
}

/// One planned injection (an *act*). It lists candidates, and the run picks one when the fault begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Reweighing {
    /// The candidates, in order of preference.
    pub nodes: Vec<String>,
    /// The new weight.
    pub weight: u32,
}

impl_affected!(Reweighing.nodes);

/// The `reweigh` fault: changes a member's share of the ring.
pub struct Reweigh;

impl Fault for Reweigh {
    type Options = ReweighSpec;
    type Act = Reweighing;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "reweigh",
        about: "A member of the running cluster gets a new weight, and so a different share of the ring.",
        evidence: EVIDENCE_HELP,
        example: "reweigh: { nodes: [n2], weight: 3, at: 2s, lasting: 10s }",
        requires: &[Capability::Membership, Capability::Placement],
        node_selection: NodeSelection::ONE_MEMBER,
        nodes_help: NODES_HELP,
        tags: &[FaultTag::ChangesMembers],
        // The configurations that `schism explore` picks from: (label, relative frequency, options in YAML).
        explore_presets: &[("reweigh", 12, "weight: 3, at: 500ms, lasting: 6s")],
    };

    fn validate(spec: &ReweighSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)?;
        if let Some(weight) = spec.weight.filter(|weight| *weight > WEIGHT_MAX) {
            let message = format!("a weight must be from 0 to {WEIGHT_MAX}, not {weight}");
            return Err(invalid_key(path, "weight", message));
        }
        Ok(())
    }

    fn draw(spec: &ReweighSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |nodes, rng| {
            let random_weight = rng.random_range(WEIGHTS);
            Reweighing { nodes, weight: spec.weight.unwrap_or(random_weight) }
        })
    }

    /// Picks the first candidate whose weight would change, and whose new weight leaves enough replicas for each key.
    fn narrow_to_eligible(
        act: &Reweighing,
        members: &MembershipSnapshot,
    ) -> Result<Reweighing, String> {
        let weight = act.weight;
        let is_possible = |node: &&String| {
            members.weights[*node] != weight && members.has_enough_replicas_at_weight(node, weight)
        };
        let node = members.available_members(&act.nodes).find(is_possible);
        let node = node.ok_or_else(|| format!("no member can get the weight {weight} now"))?;
        Ok(Reweighing { nodes: vec![node.clone()], weight })
    }

    fn describe_act(act: &Reweighing) -> ActInfo {
        ActInfo::new(act, format!("{} weight={}", act.nodes.join(" or "), act.weight))
    }

    fn nemesis(act: Reweighing) -> MembershipChange {
        MembershipChange::new(Change::Reweigh { node: act.nodes[0].clone(), weight: act.weight })
    }
}
