//! Orders the nodes by leadership for one *round* (pass) of a scenario, a script of faults. Node selectors such as
//! `leader` or `minority` pick their nodes by position in this order (`NodeBindings::ranked_nodes`). A cluster may
//! consist of several *groups* of nodes, such as the shards of a database, each with a leader of its own.

use cluster::leadership::LeaderQuery;
use itertools::Itertools as _;
use plan::fault::selector::NodeBindings;

use super::ScenarioContext;

/// Returns the leaders that `query` found, plus the last known ones. Each group has a leader, and one that was too slow
/// to answer `query` would otherwise look newly elected when it answers a later query.
pub(super) fn known_leaders(query: &LeaderQuery, cx: &ScenarioContext<'_>) -> Vec<String> {
    query.leaders.iter().chain(cx.cluster.last_known_leaders()).unique().cloned().collect()
}

/// Puts the leader first, then the rest of its group (killed or paused nodes last), and then the other groups.
/// If `query` has not found a leader yet, returns the reason.
pub(super) fn put_leader_first(
    bindings: &mut NodeBindings,
    query: &mut LeaderQuery,
    cx: &ScenarioContext<'_>,
) -> Result<(), &'static str> {
    let leader = query.poll(cx.cluster, &bindings.ranked_nodes)?;
    let killed_or_paused = cx.scheduler.reserved_nodes();
    let group_of = |node: &String| cx.cluster.nodes()[node].probe.node.group();
    let is_led_by = |node: &String, leader: &str| group_of(node).contains(leader);
    let is_led_by_other = |node: &String| {
        !is_led_by(node, &leader) && query.leaders.iter().any(|it| is_led_by(node, it))
    };
    bindings.ranked_nodes.sort_by_key(|it| {
        (is_led_by_other(it), !is_led_by(it, &leader), *it != leader, killed_or_paused.contains(it))
    });
    bindings.other_shard_node_count =
        bindings.ranked_nodes.iter().filter(|node| is_led_by_other(node)).count();
    Ok(())
}
