//! Finds the connected majority of a node group, which is expected to elect a leader.
//!
//! An election is expected only if every active fault is a *clean outage*: a kill, a pause or a two-way partition. With
//! a one-way partition or a slow disk, for example, even a correct protocol may never finish an election.

use cluster::Cluster;
use plan::fault::{Act, FaultTag};
use plan::targets::NodeGroup;

use crate::nemesis::FaultScheduler;

/// Returns a majority of `group`, sorted by name, whose nodes are running and reach each other but no other member.
pub(super) fn connected_majority(
    group: &NodeGroup,
    cluster: &mut Cluster,
    scheduler: &FaultScheduler,
) -> Option<Vec<String>> {
    if !scheduler.current_acts().all(is_clean_outage) {
        return None;
    }
    let nodes: Vec<_> = cluster.probes().into_keys().collect();
    let faulted_nodes = scheduler.reserved_nodes(); // For example, killed or paused nodes.
    let mut running = nodes.clone();
    running.retain(|node| cluster.is_running(node) && !faulted_nodes.contains(node));
    let (voters, others): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|it| group.contains(it));
    let links = &*cluster.links();
    let mut side = majority_side(&voters, &running, |from, to| links.connects(from, to))?;
    // An election may depend on nodes outside the group, such as a lock service, so all of those must be reachable.
    // No node of the majority may still be starting up after a fault.
    let can_elect = others.iter().all(|node| side.contains(node))
        && scheduler.restarting_nodes().all(|node| !side.contains(&node));
    side.retain(|node| group.contains(node));
    can_elect.then_some(side)
}

/// Whether `act` (one injection of a fault) only stops nodes, or splits the network into fully separate sides.
fn is_clean_outage(act: &Act) -> bool {
    // Two tags with other purposes identify these faults. Only kills, pauses and power losses have `SharesNodes`.
    // A partition of single ports leaves the other ports connected, and has `NeedsNamespaces`.
    let stops_nodes = act.has_tag(FaultTag::SharesNodes);
    let blocks_only_some_ports = act.has_tag(FaultTag::NeedsNamespaces);
    stops_nodes || (act.sides().is_some() && !blocks_only_some_ports)
}

/// Returns the `running` nodes that all reach each other and no other node, if they include a majority of `voters`.
fn majority_side(
    voters: &[String],
    running: &[String],
    connects: impl Fn(&str, &str) -> bool,
) -> Option<Vec<String>> {
    let reached = |node: &String| -> Vec<String> {
        running.iter().filter(|other| *other == node || connects(node, other)).cloned().collect()
    };
    running.iter().map(&reached).find(|side| {
        side.iter().filter(|node| voters.contains(node)).count() > voters.len() / 2
            && side.iter().all(|it| reached(it) == *side)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_election_is_expected_of_half_the_nodes_or_of_overlapping_sides() {
        let nodes = |names: &str| names.chars().map(String::from).collect::<Vec<_>>();
        for (voters, running, blocked, expected) in [
            ("abc", "abc", "", Some("abc")),
            ("abc", "abc", "ab ac", Some("bc")),
            ("abc", "bc", "ab", Some("bc")),
            ("abc", "abc", "ab", None),
            ("abc", "ab", "ab ac", None),
            ("abcd", "ab", "", None),
        ] {
            let connects = |one: &str, other: &str| {
                !blocked.split(' ').any(|link| link.contains(one) && link.contains(other))
            };
            let side = majority_side(&nodes(voters), &nodes(running), connects);
            assert_eq!(side, expected.map(nodes), "{running} of {voters} without {blocked}");
        }
    }
}
