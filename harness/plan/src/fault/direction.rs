//! Narrows a network fault to the packets that its nodes send, or to those that they receive.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::links::most_affected;
use crate::plan::grudge::Grudge;

/// Which packets are affected, as the selected nodes see them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Direction {
    /// Those that they receive.
    Inbound,
    /// Those that they send.
    Outbound,
    /// Both kinds.
    #[default]
    Both,
}

impl Direction {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks with a reference")]
    pub(crate) fn is_both(&self) -> bool {
        *self == Direction::Both
    }

    /// Returns the links in this direction between the `selected` nodes and their `peers`.
    pub(crate) fn between(self, selected: &[String], peers: &[String]) -> Grudge {
        match self {
            Direction::Inbound => Grudge::one_way(peers, selected),
            Direction::Outbound => Grudge::one_way(selected, peers),
            Direction::Both => Grudge::halves(selected, peers),
        }
    }

    /// Turns `links` between two sides in this direction, for the side of `node` or else the smaller one.
    pub(super) fn orient(self, links: Grudge, node: Option<&str>) -> Grudge {
        let Some(node) = node.or(most_affected(&links)).filter(|_| !self.is_both()) else {
            return links;
        };
        let nodes = links.nodes().into_iter().map(str::to_owned);
        let (peers, selected): (Vec<_>, Vec<_>) =
            nodes.partition(|it| links.cuts(node, it) || links.cuts(it, node));
        self.between(&selected, &peers)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::plan::Plan;
    use crate::plan::fault::Tag;
    use crate::plan::suite::smoke_with;

    fn plans(fault: &str) -> impl Iterator<Item = Plan> {
        let suite = smoke_with("", &[&fault.replacen('{', "{ at: 1s, lasting: 1s,", 1)]).unwrap();
        (0..20).map(move |seed| Plan::resolve(suite.clone(), seed))
    }

    #[test]
    fn a_direction_holds_for_the_selected_node_with_every_seed() {
        for selection in [
            "nodes: n2",
            "nodes: n2, shapes: [one-way, halves, isolate]",
            "groups: [[n2], [n1, n3], [n4]]",
        ] {
            for (direction, sends) in [("outbound", true), ("inbound", false)] {
                for plan in plans(&format!("partition: {{ {selection}, direction: {direction} }}"))
                {
                    let links = plan.faults[0].act.links.as_ref().unwrap();
                    assert_eq!(links.pairs().any(|(from, _)| from == "n2"), sends, "{links}");
                    assert_eq!(links.pairs().any(|(_, to)| to == "n2"), !sends, "{links}");
                }
            }
        }
    }

    #[test]
    fn faults_of_client_links_name_only_their_nodes() {
        for (fault, expected) in [
            ("impair: { clients: true, like: flaky }", "clients ↔ n1 n2 n3 n4 n5: 20% lost"),
            (
                "impair: { nodes: n2, clients: true, direction: outbound, like: flaky }",
                "n2 → clients: 20% lost",
            ),
            ("reset: { nodes: n3, clients: true }", "clients ↔ n3"),
        ] {
            let acts: Vec<_> = plans(fault).map(|plan| plan.faults[0].act.clone()).collect();
            assert_eq!(
                acts.iter().map(ToString::to_string).collect::<BTreeSet<_>>(),
                [expected.to_owned()].into()
            );
            assert!(acts[0].has(Tag::BlocksClients) && acts[0].has(Tag::NeedsNamespaces));
            assert!(acts[0].nodes.iter().all(|node| node.starts_with('n')));
        }
    }

    #[test]
    fn selections_without_a_meaning_are_refused() {
        for (fault, why) in [
            ("partition: { shapes: [bridge], direction: inbound", "takes no `direction`"),
            ("impair: { like: slow, links: [halves], clients: true", "`clients` or `links`"),
            ("reset: { groups: [[n1], [n2]], clients: true", "`clients` or `groups`"),
        ] {
            let refusal =
                smoke_with("", &[&format!("{fault}, at: 1s, lasting: 1s }}")]).unwrap_err();
            assert!(refusal.contains(why), "{refusal}");
        }
    }
}
