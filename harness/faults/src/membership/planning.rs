//! Options, validation and planning for the faults that change the cluster's membership, such as `join` and `remove`.
//!
//! The plan lists candidate nodes in random order. When the fault begins, the run picks the first eligible one. A
//! member may be destroyed only if a majority remains. It may be replaced only if each data centre keeps its number of
//! replicas. A *spare* is a node that is not a member now, and so can join.

use plan::configuration::Configuration;
use plan::suite::yaml_path;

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

/// Rejects `nodes` if the target has no commands to add or remove any of them. `path` locates the fault in the suite.
pub(crate) fn validate_nodes(
    nodes: &[String],
    suite: &Suite,
    path: &[PathSegment],
) -> ValidationResult {
    let groups = suite.tested_groups();
    let can_change = |node: &String| {
        groups.iter().any(|group| group.has_membership_commands && group.contains(node))
    };
    if nodes.is_empty() || nodes.iter().any(can_change) {
        return Ok(());
    }
    Err(invalid_key(path, "nodes", "selects only nodes whose role has no `membership`"))
}

pub(crate) fn require_spare(suite: &Suite, path: &[PathSegment]) -> ValidationResult {
    if suite.cluster.spares == 0 {
        let message = "needs a spare node";
        return Err(ValidationError::at(path, message).help("add to the cluster: spares: 1"));
    }
    Ok(())
}

/// Rejects a keyspace in which one member may hold all copies of an acknowledged write: losing it would lose the write.
pub(crate) fn require_two_copies(suite: &Suite) -> ValidationResult {
    let (configuration, members) = (Configuration::initial(suite), suite.member_names());
    // Only a target with `Capability::Placement` tells which nodes hold the copies of a key.
    let is_unsafe = |keyspace: &&String| {
        suite.cluster.supports(Capability::Placement)
            && members.chunks(1).any(|node| configuration.may_hold_all_copies(keyspace, node))
    };
    let Some(name) = suite.cluster.keyspaces.keys().find(is_unsafe) else { return Ok(()) };
    let message = "a lost disk may have the only copy of a write while w is 1";
    Err(ValidationError::at(yaml_path!["cluster", "keyspaces", name.as_str(), "w"], message))
}

/// Whether another membership change is planned for the same time. The members can carry out only one at a time.
pub(crate) fn overlaps_membership_change(cx: &DrawContext<'_>) -> bool {
    cx.overlapping.iter().any(|other| other.act.changes_members())
}

/// Plans one membership change, unless it would overlap another. The candidates are `selected_nodes`, or all nodes if
/// that is empty. `build_act` gets them in random order, and returns the *act*: the injection as the plan stores it.
pub(crate) fn draw_change<A>(
    selected_nodes: &[String],
    cx: &DrawContext<'_>,
    rng: &mut ChaCha8Rng,
    build_act: impl FnOnce(Vec<String>, &mut ChaCha8Rng) -> A,
) -> Vec<TimedAct<A>> {
    if overlaps_membership_change(cx) {
        return Vec::new();
    }
    let candidates = shuffled(&cx.suite.nodes_or_all(selected_nodes), rng);
    vec![cx.for_whole_window(build_act(candidates, rng))]
}
