//! Lets a spare node join the running cluster.

use super::membership::{self, CANDIDATES, CHANGED, Change, MemberSpec, MembershipChange};
use super::prelude::*;

pub struct Join;

impl Fault for Join {
    type Options = MemberSpec;
    type Act = Vec<String>;
    type Nemesis = MembershipChange;

    const INFO: FaultInfo = FaultInfo {
        name: "join",
        about: "A spare node joins the running cluster with an empty data directory. \
            `cluster.spares` sets how many nodes start outside the cluster.",
        evidence: CHANGED,
        example: "join: { at: 2s, lasting: 10s }",
        requires: &[Capability::Membership],
        selects: NodeSelection::Spare,
        nodes_help: CANDIDATES,
        tags: &[FaultTag::ChangesMembers],
        offers: &[("join", 16, "at: 500ms, lasting: 6s")],
        ..FaultInfo::DEFAULT
    };

    fn validate(
        spec: &MemberSpec,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<(), ValidationError> {
        membership::validate_nodes(&spec.nodes, suite, at)?;
        membership::require_spare(suite, at)
    }

    fn draw(
        spec: &MemberSpec,
        scene: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>> {
        membership::draw_change(&spec.nodes, scene, rng, |nodes, _| nodes)
    }

    fn choose(act: &Vec<String>, now: &MembershipSnapshot) -> Result<Vec<String>, String> {
        Ok(vec![now.spare(act)?])
    }

    fn describe_act(act: &Vec<String>) -> ActInfo {
        ActInfo::new(act, act.join(" or "))
    }

    fn nemesis(act: Vec<String>) -> MembershipChange {
        MembershipChange::new(Change::Join { node: act[0].clone(), replaces: None })
    }
}
