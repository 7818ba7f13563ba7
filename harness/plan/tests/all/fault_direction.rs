//! Tests which links a network fault affects with `direction` or `clients`.

use std::collections::BTreeSet;

use plan::Plan;
use plan::fault::FaultTag;
use plan::suite::smoke_suite_with;

fn plans(fault: &str) -> impl Iterator<Item = Plan> {
    let suite = smoke_suite_with("", &[&fault.replacen('{', "{ at: 1s, lasting: 1s,", 1)]).unwrap();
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
            for plan in plans(&format!("partition: {{ {selection}, direction: {direction} }}")) {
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
        assert!(
            acts[0].has_tag(FaultTag::BlocksClients) && acts[0].has_tag(FaultTag::NeedsNamespaces)
        );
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
            smoke_suite_with("", &[&format!("{fault}, at: 1s, lasting: 1s }}")]).unwrap_err();
        assert!(refusal.contains(why), "{refusal}");
    }
}
