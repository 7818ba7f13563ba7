//! The `leave` fault: decommissions a member of the running cluster. The module `membership` carries out the change.

use super::membership::{self, Change, EVIDENCE_HELP, MemberSpec, MembershipChange, NODES_HELP};
use super::prelude::*;

/// The fault's *act* (planned injection) lists candidate nodes. At run time, it picks the first that can leave.
pub struct Leave;

impl Fault for Leave {
    type Options = MemberSpec;
    type Act = Vec<String>;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "leave",
        about: "A node is decommissioned: it hands off its keys, leaves the running cluster and \
            exits. It then becomes a spare node, which can join again. A node never leaves \
            if a keyspace needs it for its `n` replicas.",
        evidence: EVIDENCE_HELP,
        example: "leave: { nodes: [n1, n2], at: 2s, lasting: 10s }",
        requires: &[Capability::Membership],
        node_selection: NodeSelection::ONE_MEMBER,
        nodes_help: NODES_HELP,
        tags: &[FaultTag::ChangesMembers, FaultTag::ShrinksCluster],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("leave", 12, "at: 500ms, lasting: 6s")],
    };

    fn validate(spec: &MemberSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)
    }

    fn draw(spec: &MemberSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |nodes, _| nodes)
    }

    fn narrow_to_eligible(
        act: &Vec<String>,
        members: &MembershipSnapshot,
    ) -> Result<Vec<String>, String> {
        Ok(vec![members.first_removable(act).ok_or("no member can leave now")?.clone()])
    }

    fn describe_act(act: &Vec<String>) -> ActInfo {
        ActInfo::new(act, act.join(" or "))
    }

    fn nemesis(act: Vec<String>) -> MembershipChange {
        MembershipChange::new(Change::Leave { node: act[0].clone() })
    }
}
