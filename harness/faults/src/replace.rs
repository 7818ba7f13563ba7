//! The `replace` fault: kills a cluster member, deletes its data, and lets a *spare* (a node outside the cluster) take
//! its place. This file chooses the two nodes, and the module `membership` carries out the change.

use std::slice;

use itertools::Itertools as _;
use plan::fault::members::require_majority_without;

use super::membership::{self, Change, EVIDENCE_HELP, MemberSpec, MembershipChange, NODES_HELP};
use super::prelude::*;

/// One planned replacement. It only lists candidates, because the members are not known until the fault begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Replacement {
    /// The candidates for the member that is killed and loses its disk. The first that can be replaced is chosen.
    pub lost: Vec<String>,
    /// The candidates to take its place. The first spare that leaves every key with enough replicas is chosen.
    pub by: Vec<String>,
}

impl_affected!(Replacement.lost); // Declares which field names the affected nodes.

/// The `replace` fault.
pub struct Replace;

impl Fault for Replace {
    type Options = MemberSpec;
    type Act = Replacement;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "replace",
        about: "A member is killed and loses its data permanently, and a spare node takes its \
            place. The lost member is a spare node then. Every keyspace needs `w: 2` or \
            more, because a lost disk may have the only copy of a write otherwise.",
        evidence: EVIDENCE_HELP,
        example: "replace: { every: 5s, lasting: 5s }",
        requires: &[Capability::Membership],
        node_selection: NodeSelection::ONE_MEMBER,
        nodes_help: NODES_HELP,
        tags: &[FaultTag::ChangesMembers],
        // `schism explore`, the random search for failures, picks from these: (label, weight, options in YAML).
        explore_presets: &[("replace", 12, "at: 500ms, lasting: 6s")],
    };

    fn validate(spec: &MemberSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)?;
        membership::require_spare(suite, path)?;
        membership::require_two_copies(suite)
    }

    fn draw(spec: &MemberSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |lost, rng| Replacement {
            lost,
            by: shuffled(&cx.suite.node_names(), rng),
        })
    }

    /// Picks the member and the spare when the fault begins. The result has exactly one node in each list.
    fn narrow_to_eligible(
        act: &Replacement,
        members: &MembershipSnapshot,
    ) -> Result<Replacement, String> {
        let Replacement { lost, by: successors } = act;
        members.first_spare(successors)?; // Fails with a specific reason if there is no spare at all.
        members.available_members(lost).next().ok_or("no member can be lost now")?;
        let spares = successors.iter().filter(|node| members.spares.contains_key(*node));
        let mut pairs = members.available_members(lost).cartesian_product(spares);
        let (lost, spare) = pairs.find(|(lost, spare)| members.can_replace(lost, spare)).ok_or(
            "each spare node has weight 0 or is in another data centre, so too few would hold keys",
        )?;
        require_majority_without(members.weights.keys(), slice::from_ref(lost))?;
        Ok(Replacement { lost: vec![lost.clone()], by: vec![spare.clone()] })
    }

    fn describe_act(act: &Replacement) -> ActInfo {
        let summary = format!("{} by {}", act.lost.join(" or "), act.by.join(" or "));
        ActInfo { nodes: [&act.lost[..], &act.by].concat(), ..ActInfo::new(act, summary) }
    }

    fn nemesis(act: Replacement) -> MembershipChange {
        let replaces = Some(act.lost[0].clone());
        MembershipChange::new(Change::Join { node: act.by[0].clone(), replaces })
    }
}
