//! The `leave` fault: decommissions a member of the running cluster. The module `membership` carries out the change.

use super::membership::{self, Change, EVIDENCE_HELP, MemberSpec, MembershipChange, NODES_HELP};
use super::prelude::*;

/// The `leave` fault. The members at run time are unknown in advance. So each planned injection (an `Act`) lists
/// candidate nodes, and `narrow_to_eligible` later keeps the first one that can leave.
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
        // How `schism explore` adds this fault to random tests: (label, relative frequency, options in YAML).
        explore_presets: &[("leave", 12, "at: 500ms, lasting: 6s")],
    };

    fn validate(spec: &MemberSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)
    }

    /// Plans the injection. Its `Act` is simply the list of candidate nodes, in random order.
    fn draw(spec: &MemberSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |candidates, _| candidates)
    }

    fn narrow_to_eligible(
        candidates: &Vec<String>,
        members: &MembershipSnapshot,
    ) -> Result<Vec<String>, String> {
        Ok(vec![members.first_removable(candidates).ok_or("no member can leave now")?.clone()])
    }

    fn describe_act(candidates: &Vec<String>) -> ActInfo {
        ActInfo::new(candidates, candidates.join(" or "))
    }

    fn nemesis(chosen: Vec<String>) -> MembershipChange {
        MembershipChange::new(Change::Leave { node: chosen[0].clone() })
    }
}
