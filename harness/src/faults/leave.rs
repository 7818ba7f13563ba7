//! Decommissions a member of the running cluster.

use super::membership::{self, CANDIDATES, CHANGED, Change, MemberSpec, MembershipChange};
use super::prelude::*;

pub(super) struct Leave;

impl Fault for Leave {
    type Options = MemberSpec;
    type Act = Vec<String>;

    const MANUAL: Manual = Manual {
        kind: "leave",
        what: "A node is decommissioned: it hands off its keys, leaves the running cluster and \
            exits. It then becomes a spare node, which can join again. A node never leaves \
            if a keyspace needs it for its `n` replicas.",
        evidence: CHANGED,
        example: "leave: { nodes: [n1, n2], at: 2s, lasting: 10s }",
    };
    const REQUIRES: &[Capability] = &[Capability::Membership];
    const SELECTS: Selects = Selects::ONE_MEMBER;
    const NODES: &str = CANDIDATES;
    const TAGS: &[Tag] = &[Tag::ChangesMembers, Tag::ShrinksCluster];
    const OFFERS: &[Offer] = &[("leave", 12, "at: 500ms, lasting: 6s")];

    fn validate(spec: &MemberSpec, suite: &Suite, at: &[Step]) -> Result<(), ValidationError> {
        membership::validate_nodes(&spec.nodes, suite, at)
    }

    fn draw(spec: &MemberSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        membership::draw_change(&spec.nodes, scene, rng, |nodes, _| Act::Leave(nodes))
    }

    fn choose(act: &Vec<String>, now: &Membership) -> Result<Vec<String>, String> {
        Ok(vec![now.dispensable(act).ok_or("no member can leave now")?.clone()])
    }

    fn describe(act: &Vec<String>) -> String {
        act.join(" or ")
    }

    fn action(act: Vec<String>) -> impl Executable {
        MembershipChange::new(Change::Leave { node: act[0].clone() })
    }
}
