//! The order of nodes from which the selectors of a round choose.

use cluster::leadership::LeaderQuery;
use itertools::Itertools as _;
use plan::fault::selector::Bindings;

use super::RoundContext;

/// Returns all nodes that lead. The leader of another shard may have been too slow for `query`, and must not count as a
/// new leader later.
pub(super) fn known_leaders(query: &LeaderQuery, cx: &RoundContext<'_>) -> Vec<String> {
    query.leaders.iter().chain(cx.cluster.last_known_leaders()).unique().cloned().collect()
}

/// Orders the nodes for the selectors: the leader, its followers with those that faults hold last, and other roles.
pub(super) fn put_leader_first(
    bindings: &mut Bindings,
    query: &mut LeaderQuery,
    cx: &RoundContext<'_>,
) -> Result<(), &'static str> {
    let leader = query.poll(cx.cluster, &bindings.order)?;
    let held = cx.scheduler.held_nodes();
    let role = |node: &String| cx.cluster.nodes()[node].probe.node.group();
    let is_led_by_other = |node: &String| {
        !role(node).contains(&leader) && query.leaders.iter().any(|it| role(node).contains(it))
    };
    bindings.order.sort_by_key(|it| {
        (is_led_by_other(it), !role(it).contains(&leader), *it != leader, held.contains(it))
    });
    bindings.led_by_others = bindings.order.iter().filter(|it| is_led_by_other(it)).count();
    Ok(())
}
