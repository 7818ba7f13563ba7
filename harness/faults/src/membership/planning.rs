//! The options, validation and planning that membership changes share.
//!
//! The node of a membership change is chosen when the fault begins: the first eligible one in an order drawn
//! from the seed. Members are lost only if a majority remains, and replaced only so that each data centre keeps
//! its replicas. A spare joins with its configured weight, or the last one that it had. Another fault that was
//! drawn for a spare moves to a free member, or has no effect. With membership faults and data centres, keys
//! without a keyspace use `QUORUM`, so that a second data centre can join.

use plan::configuration::Configuration;
use plan::suite::steps;

use crate::prelude::*;

pub(crate) const NODES_HELP: &str =
    "One of these that is eligible when the fault begins; default: any.";
pub(crate) const EVIDENCE_HELP: &str = "epoch of the cluster's map and share of each member before and after, bytes \
    exchanged to compare and repair copies, and time until the change was complete; for a YAML target, \
    the members before and after";

fault_options! {
    /// Parameters of nodes that join, leave, or are removed or replaced.
    pub struct MemberSpec {}
}

/// Refuses nodes whose role has no membership commands.
pub(crate) fn validate_nodes(
    nodes: &[String],
    suite: &Suite,
    at: &[PathSegment],
) -> ValidationResult {
    let groups = suite.groups();
    let can_change =
        |node: &String| groups.iter().any(|it| it.changes_members && it.contains(node));
    if nodes.is_empty() || nodes.iter().any(can_change) {
        return Ok(());
    }
    Err(invalid_key(at, "nodes", "selects only nodes whose role has no `membership`"))
}

pub(crate) fn require_spare(suite: &Suite, at: &[PathSegment]) -> ValidationResult {
    if suite.cluster.spares == 0 {
        let message = "needs a spare node";
        return Err(ValidationError::at(at, message).help("add to the cluster: spares: 1"));
    }
    Ok(())
}

/// Refuses a keyspace in which one member may hold all copies of an acknowledged write.
pub(crate) fn require_two_copies(suite: &Suite) -> ValidationResult {
    let (configuration, members) = (Configuration::initial(suite), suite.member_names());
    let keeps_one = |keyspace: &&String| {
        suite.cluster.supports(Capability::Placement)
            && members.chunks(1).any(|node| configuration.may_hold_all_copies(keyspace, node))
    };
    let Some(name) = suite.cluster.keyspaces.keys().find(keeps_one) else { return Ok(()) };
    let message = "a lost disk may have the only copy of a write while w is 1";
    Err(ValidationError::at(steps!["cluster", "keyspaces", name.as_str(), "w"], message))
}

/// Returns whether another membership change is planned for the same time. Members carry out one at a
/// time.
pub(crate) fn overlaps_membership_change(cx: &DrawContext<'_>) -> bool {
    cx.planned.iter().any(|other| other.act.changes_members() && cx.meets(other))
}

/// Draws one change. `act` gets the `named` nodes, or all, in a random order.
pub(crate) fn draw_change<A>(
    named: &[String],
    cx: &DrawContext<'_>,
    rng: &mut ChaCha8Rng,
    act: impl FnOnce(Vec<String>, &mut ChaCha8Rng) -> A,
) -> Vec<TimedAct<A>> {
    if overlaps_membership_change(cx) {
        return Vec::new();
    }
    let all = cx.suite.node_names();
    let candidates = shuffled(if named.is_empty() { &all } else { named }, rng);
    vec![cx.for_whole_period(act(candidates, rng))]
}
