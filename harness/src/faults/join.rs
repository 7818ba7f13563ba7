//! Lets a spare node join the running cluster.

use super::membership::{self, CANDIDATES, CHANGED, Change, MemberSpec, MembershipChange};
use super::prelude::*;

pub(super) struct Join;

impl Fault for Join {
    type Options = MemberSpec;
    type Act = Vec<String>;

    const MANUAL: Manual = Manual {
        kind: "join",
        what: "A spare node joins the running cluster with an empty data directory. \
            `cluster.spares` sets how many nodes start outside the cluster.",
        evidence: CHANGED,
        example: "join: { at: 2s, lasting: 10s }",
    };
    const REQUIRES: &[Capability] = &[Capability::Membership];
    const SELECTS: Selects = Selects::Spare;
    const NODES: &str = CANDIDATES;
    const TAGS: &[Tag] = &[Tag::ChangesMembers];
    const OFFERS: &[Offer] = &[("join", 16, "at: 500ms, lasting: 6s")];

    fn validate(spec: &MemberSpec, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        membership::validate_nodes(&spec.nodes, suite, at)?;
        membership::require_spare(suite, at)
    }

    fn draw(spec: &MemberSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        membership::draw_change(&spec.nodes, scene, rng, |nodes, _| Act::Join(nodes))
    }

    fn choose(act: &Vec<String>, now: &Membership) -> Result<Vec<String>, String> {
        Ok(vec![now.spare(act)?])
    }

    fn describe(act: &Vec<String>) -> String {
        act.join(" or ")
    }

    fn action(act: Vec<String>) -> impl Executable {
        MembershipChange::new(Change::Join { node: act[0].clone(), replaces: None })
    }
}
