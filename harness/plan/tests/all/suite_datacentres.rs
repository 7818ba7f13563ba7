//! Tests the data centres of a suite, and the permanent impairments of its links.

use plan::configuration::Site;
use plan::suite::{Suite, smoke_suite_with};

const CENTRES: &str = "  datacentres: { east: [n1, n2, n3], west: [n4, n5] }\n";

fn suite(of_cluster: &str) -> Result<Suite, String> {
    smoke_suite_with(of_cluster, &["kill: { every: 3s, lasting: 1s }"])
}

#[test]
fn each_node_is_in_one_data_centre() {
    let refusal = |of_cluster: &str| suite(of_cluster).expect_err("a mistake");
    for (centres, told) in [
        ("{ east: [n1, n9] }", "cluster.datacentres.east[1]: there is no node `n9`"),
        ("{ east: [n1, n2], west: [n2] }", "west[0]: node `n2` is in `east` already"),
        ("{ east: [n1, n1] }", "east[1]: node `n1` is in `east` already"),
        ("{ east: [n1, n2, n3, n4] }", "cluster.datacentres: node `n5` is in none of them"),
        ("{ east: [] }", "cluster.datacentres.east: names no node"),
        ("{ 'the east': [n1] }", "not \"the east\""),
    ] {
        let refused = refusal(&format!("  datacentres: {centres}\n"));
        assert!(refused.contains(told), "{centres}: {refused}");
    }
    let refused = refusal(&format!("{CENTRES}  racks: {{ r1: [n1], r2: [n1] }}\n"));
    assert!(refused.contains("racks.r2[0]: node `n1` is in `r1` already"), "{refused}");
}

#[test]
fn links_between_data_centres_are_those_from_one_to_another() {
    let text = format!("{CENTRES}  wan: {{ delay: 5ms, loss: 0.001 }}\n");
    let wan = suite(&text).expect("valid").wan().expect("it is impaired");
    assert_eq!(wan.links.pairs().count(), 2 * 3 * 2);
    assert!(wan.links.cuts("n1", "n4") && wan.links.cuts("n4", "n1"));
    assert!(!wan.links.cuts("n1", "n2"));
    let refused = suite("  wan: { delay: 5ms }\n").expect_err("a mistake");
    assert!(refused.contains("cluster.wan: needs at least two data centres"), "{refused}");
    let refused = suite(&format!("{CENTRES}  wan: {{ loss: 2 }}\n"));
    assert!(refused.expect_err("a mistake").contains("cluster.wan.loss: must be a fraction"));
}

#[test]
fn a_lan_impairs_every_link() {
    let lan = suite("  lan: { delay: 5ms, tail: 2ms }\n").unwrap().lan().unwrap();
    assert_eq!(lan.links.pairs().count(), 5 * 4);
    let refused = suite("  lan: { tail: 2ms }\n").unwrap_err();
    assert!(refused.contains("cluster.lan.tail: needs a delay"), "{refused}");
}

#[test]
fn a_node_is_where_the_suite_says() {
    let text = format!("{CENTRES}  racks: {{ r1: [n1, n4] }}\n");
    let valid = suite(&text).expect("valid");
    let place = |node: &str| {
        let Site { datacentre, rack } = valid.site(node);
        format!("{datacentre} {rack}")
    };
    assert_eq!((place("n4").as_str(), place("n3").as_str()), ("west r1", "east "));
}
