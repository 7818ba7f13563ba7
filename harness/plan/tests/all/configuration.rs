//! Tests how changes of quorums and weights apply to a configuration, and which are refused.

use std::collections::BTreeMap;

use bundled::BundledStore;
use plan::configuration::*;
use plan::targets::keyspaces::Keyspaces;
use settings::Keyspace;

/// Returns a configuration of five nodes, of which n5 has weight 0 and holds no keys.
fn four_of_five() -> Configuration {
    let text = "{ policy: register, n: 3, r: 2, w: 2 }";
    let keyspace: Keyspace = serde_yaml::from_str(text).expect("a keyspace");
    let weights = (1..=5).map(|number| (format!("n{number}"), u32::from(number < 5)));
    let keyspaces = BTreeMap::from([("a".to_owned(), keyspace)]);
    let (sites, seeds) = Default::default();
    Configuration { keyspaces, weights: weights.collect(), sites, token_seeds: seeds }
}

#[test]
fn a_replacement_is_a_replica_of_the_keys_of_the_member_before_it() {
    let (before, mut after) = (four_of_five(), four_of_five());
    after.weights.extend([("n4".to_owned(), 0), ("n5".to_owned(), 1)]);
    after.token_seeds.insert("n5".to_owned(), "n4".to_owned());
    for key in (0..100).map(|number| format!("a:{number}")) {
        assert_eq!(
            BundledStore.primaries(&after, &key).concat(),
            BundledStore.primaries(&before, &key).concat().replace('4', "5")
        );
    }
}

fn change(text: &str) -> Reconfiguration {
    serde_yaml::from_str(&format!("{{ nodes: [], {text} }}")).expect("a change")
}

#[test]
fn a_change_leaves_what_it_does_not_name() {
    let next = four_of_five().after(&change("keyspaces: { a: { n: 4 } }")).expect("possible");
    let Keyspace { n, r, w, .. } = next.keyspaces["a"];
    assert_eq!((n, r, w), (4, 2.into(), 2.into()));
    assert_eq!(next.weights, four_of_five().weights);
    let last = next.after(&change("keyspaces: { a: { r: 3 } }, weights: { n5: 3 }"));
    let last = last.expect("possible");
    let Keyspace { n, r, .. } = last.keyspaces["a"];
    assert_eq!((n, r, last.weights["n5"]), (4, 3.into(), 3));
}

#[test]
fn quorums_that_cannot_be_met_are_refused() {
    let refused = |text| four_of_five().after(&change(text)).expect_err("impossible").to_string();
    let message = refused("keyspaces: { a: { n: 5 } }");
    assert_eq!(
        message,
        "keyspace `a`: n must be from 1 to the number of nodes that hold keys (4), not 5"
    );
    let message = refused("weights: { n1: 0, n2: 0 }");
    assert_eq!(
        message,
        "keyspace `a`: n must be from 1 to the number of nodes that hold keys (2), not 3"
    );
    let message = refused("keyspaces: { a: { n: 1, r: 1 } }");
    assert_eq!(message, "keyspace `a`: w must be from 1 to n (1), not 2");
    assert!(
        four_of_five().after(&change("keyspaces: { a: { n: 5 } }, weights: { n5: 1 }")).is_ok()
    );
}

#[test]
fn a_node_without_weight_holds_no_key_until_it_is_given_some() {
    let holds = |configuration: &Configuration| {
        (0..100).any(|key| {
            BundledStore.primaries(configuration, &format!("a:{key}")).contains(&"n5".to_owned())
        })
    };
    let (before, n5) = (four_of_five(), "n5");
    assert!(!holds(&before));
    assert!(bundled::keyspaces::replica_sets(&before, n5).is_empty());
    let after = before.after(&change("weights: { n5: 1 }")).expect("possible");
    assert!(holds(&after));
    assert!(
        bundled::keyspaces::replica_sets(&after, n5)
            .iter()
            .all(|set| set.starts_with("a/") && set.ends_with(n5))
    );
}

#[test]
fn a_change_reads_as_its_fields() {
    let change = change("keyspaces: { a: { n: 3, w: 2 } }, weights: { n4: 0 }");
    assert_eq!(change.to_string(), "a n=3 w=2, n4 weight=0");
}
