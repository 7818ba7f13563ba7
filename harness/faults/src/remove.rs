//! The `remove` fault: partitions a member from the cluster, and makes the others remove it as if it were dead.

use super::membership::{self, Change, EVIDENCE_HELP, MemberSpec, MembershipChange, NODES_HELP};
use super::prelude::*;

/// The `remove` fault. The members may change during a run, so its *act* (its entry in the plan) lists several
/// candidate nodes. At injection time, `narrow_to_eligible` keeps the first one that can be removed.
pub struct Remove;

impl Fault for Remove {
    type Options = MemberSpec;
    type Act = Vec<String>;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "remove",
        about: "A member is partitioned from the others, marked down, and removed from the \
            cluster. Clients still reach it. Once the removal is complete it is reconnected, \
            first to one member, and must exit by itself. It then becomes a spare node. \
            Every keyspace needs `w: 2` or more, because with `w: 1` a partitioned member \
            keeps acknowledging writes.",
        evidence: EVIDENCE_HELP,
        example: "remove: { at: 2s, lasting: 15s }",
        requires: &[Capability::Membership],
        node_selection: NodeSelection::ONE_MEMBER,
        nodes_help: NODES_HELP,
        tags: &[FaultTag::ChangesMembers, FaultTag::ShrinksCluster, FaultTag::CutsLinks],
        // The configurations that `schism explore` picks from: (label, relative frequency, options in YAML).
        explore_presets: &[("remove", 12, "at: 500ms, lasting: 8s")],
    };

    fn validate(spec: &MemberSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)?;
        membership::require_two_copies(suite)
    }

    fn draw(spec: &MemberSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |candidates, _rng| candidates)
    }

    fn narrow_to_eligible(
        candidates: &Vec<String>,
        members: &MembershipSnapshot,
    ) -> Result<Vec<String>, String> {
        Ok(vec![members.first_removable(candidates).ok_or("no member can be removed now")?.clone()])
    }

    fn describe_act(candidates: &Vec<String>) -> ActInfo {
        ActInfo::new(candidates, candidates.join(" or "))
    }

    fn nemesis(chosen: Vec<String>) -> MembershipChange {
        MembershipChange::new(Change::Remove { node: chosen[0].clone(), accept_loss: false })
    }
}
