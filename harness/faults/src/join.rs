//! The `join` fault: adds a *spare* node to the cluster. A spare is a node that is not a member yet.

use super::membership::{self, Change, EVIDENCE_HELP, MemberSpec, MembershipChange, NODES_HELP};
use super::prelude::*;

/// The plan stores a list of candidates (the *act*). When the fault begins, the first that is still a spare joins.
pub struct Join;

impl Fault for Join {
    type Options = MemberSpec;
    type Act = Vec<String>;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "join",
        about: "A spare node joins the running cluster with an empty data directory. \
            `cluster.spares` sets how many nodes start outside the cluster.",
        evidence: EVIDENCE_HELP,
        example: "join: { at: 2s, lasting: 10s }",
        requires: &[Capability::Membership],
        node_selection: NodeSelection::Spare,
        nodes_help: NODES_HELP,
        tags: &[FaultTag::ChangesMembers],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("join", 16, "at: 500ms, lasting: 6s")],
    };

    fn validate(spec: &MemberSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        membership::validate_nodes(&spec.nodes, suite, path)?;
        membership::require_spare(suite, path)
    }

    fn draw(spec: &MemberSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        membership::draw_change(&spec.nodes, cx, rng, |candidates, _rng| candidates)
    }

    fn narrow_to_eligible(
        act: &Vec<String>,
        members: &MembershipSnapshot,
    ) -> Result<Vec<String>, String> {
        Ok(vec![members.first_spare(act)?])
    }

    fn describe_act(act: &Vec<String>) -> ActInfo {
        ActInfo::new(act, act.join(" or "))
    }

    fn nemesis(act: Vec<String>) -> MembershipChange {
        MembershipChange::new(Change::Join { node: act[0].clone(), replaces: None })
    }
}
