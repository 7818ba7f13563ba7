//! Orders the nodes by leadership for one pass through a scenario. Selectors such as `leader` or `minority` pick their
//! nodes by position in this order (`NodeBindings::order`).

use cluster::leadership::LeaderQuery;
use itertools::Itertools as _;
use plan::fault::selector::NodeBindings;

use super::RoundContext;

/// Returns the leaders that `query` found, plus the last known ones. The leader of another shard may have answered
/// `query` too late, and must not be mistaken for a newly elected leader afterwards.
pub(super) fn known_leaders(query: &LeaderQuery, cx: &RoundContext<'_>) -> Vec<String> {
    query.leaders.iter().chain(cx.cluster.last_known_leaders()).unique().cloned().collect()
}

/// Sorts the nodes: the leader, its followers (killed or paused ones last), and then other roles.
pub(super) fn put_leader_first(
    bindings: &mut NodeBindings,
    query: &mut LeaderQuery,
    cx: &RoundContext<'_>,
) -> Result<(), &'static str> {
    let leader = query.poll(cx.cluster, &bindings.order)?;
    let faulted = cx.scheduler.reserved_nodes();
    let role = |node: &String| cx.cluster.nodes()[node].probe.node.group();
    let is_led_by_other = |node: &String| {
        !role(node).contains(&leader) && query.leaders.iter().any(|it| role(node).contains(it))
    };
    bindings.order.sort_by_key(|it| {
        (is_led_by_other(it), !role(it).contains(&leader), *it != leader, faulted.contains(it))
    });
    bindings.other_role_count = bindings.order.iter().filter(|node| is_led_by_other(node)).count();
    Ok(())
}
