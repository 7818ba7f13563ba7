//! Laws of the ring as property tests, and preference lists of a few small clusters.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::script;

fn node(name: &str) -> NodeId {
    name.parse().unwrap()
}

/// A ring of `n1`, `n2`, … with these weights.
fn ring(weights: &[u32]) -> Ring {
    Ring::new(weights.iter().enumerate().map(|(i, w)| (node(&format!("n{}", i + 1)), *w)))
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::as_str).collect::<Vec<_>>().join(" ")
}

#[test]
fn preference_lists_are_as_written() {
    let mut ring = Ring::new([]);
    script::replay("ring.txt", |verb, words| match verb {
        "members" => {
            ring = Ring::new(words.iter().map(|word| {
                let (name, weight) = word.split_once('*').unwrap_or((word, "1"));
                (node(name), weight.parse().unwrap())
            }));
            format!("{} members, {} virtual nodes", ring.members(), ring.points().len())
        }
        "prefer" => {
            let n = words[0].parse().unwrap();
            let lines = words[1..].iter().map(|key| {
                let token = Token::of(key.as_bytes());
                let list = ring.preference(token, n);
                let (primaries, fallbacks) = (names(&list.primaries), names(&list.fallbacks));
                format!("{key} at {token}: {primaries} | {fallbacks}").trim_end().to_owned()
            });
            lines.collect::<Vec<_>>().join("\n")
        }
        "sets" => {
            let sets = ring.replica_sets(words[0].parse().unwrap());
            sets.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
        }
        other => panic!("no command {other}"),
    });
}

#[test]
fn a_key_on_a_virtual_node_belongs_to_it() {
    let ring = ring(&[1, 1, 1]);
    for (token, owner) in ring.points() {
        assert_eq!(ring.preference(*token, 1).primaries, std::slice::from_ref(owner));
    }
}

#[test]
fn a_token_past_the_last_virtual_node_belongs_to_the_first() {
    let ring = ring(&[1, 1, 1]);
    let (last, first) = (&ring.points()[ring.points().len() - 1], &ring.points()[0]);
    assert!(last.0 < Token(u64::MAX));
    assert_eq!(ring.preference(Token(last.0.0 + 1), 1).primaries, std::slice::from_ref(&first.1));
    assert_eq!(ring.preference(Token(u64::MAX), 3), ring.preference(Token(0), 3));
}

#[test]
fn a_ring_of_nobody_prefers_nobody() {
    for ring in [Ring::new([]), ring(&[0, 0])] {
        let list = ring.preference(Token(7), 3);
        assert_eq!((list.primaries, list.fallbacks), (vec![], vec![]));
        assert_eq!(ring.replica_sets(3), []);
    }
}

#[test]
fn load_follows_weight() {
    let weights = [1, 1, 2, 4];
    let ring = ring(&weights);
    let mut held: BTreeMap<NodeId, u32> = BTreeMap::new();
    let keys = 80_000;
    for key in 0..keys {
        let list = ring.preference(Token::of(format!("key:{key}").as_bytes()), 1);
        *held.entry(list.primaries[0].clone()).or_default() += 1;
    }
    for (i, weight) in weights.iter().enumerate() {
        let fair = f64::from(keys * weight) / 8.0;
        let share = f64::from(held[&node(&format!("n{}", i + 1))]) / fair;
        // One standard deviation is about 1/√64 of a share; the hash is fixed, so the result never
        // changes.
        assert!((0.7..1.3).contains(&share), "n{} holds {share:.2} of its share", i + 1);
    }
}

#[test]
fn the_median_member_holds_its_share_within_a_tenth() {
    let mut deviations = Vec::new();
    for cluster in 0..100 {
        let members = 3 + cluster % 8;
        let weight = |member: u32| 1 + (cluster + member) % 3;
        let name = |member| node(&format!("c{cluster}-{member}"));
        let ring = Ring::new((0..members).map(|member| (name(member), weight(member))));
        let all: u32 = (0..members).map(weight).sum();
        let mut held: BTreeMap<&NodeId, f64> = BTreeMap::new();
        let points = ring.points();
        let before = points.iter().cycle().skip(points.len() - 1);
        for ((token, owner), (before, _)) in points.iter().zip(before) {
            *held.entry(owner).or_default() += token.0.wrapping_sub(before.0) as f64;
        }
        deviations.extend((0..members).map(|member| {
            let fair = f64::from(weight(member)) / f64::from(all);
            (held[&name(member)] / 2_f64.powi(64) / fair - 1.0).abs()
        }));
    }
    deviations.sort_unstable_by(f64::total_cmp);
    let median = deviations[deviations.len() / 2];
    assert!(median <= 0.1, "the median deviation is {median:.3}");
}

/// Computes the preference list in another way: nodes by their least clockwise distance from the
/// token.
fn by_distance(ring: &Ring, token: Token) -> Vec<NodeId> {
    let mut nearest: BTreeMap<&NodeId, u64> = BTreeMap::new();
    for (at, node) in ring.points() {
        let distance = at.0.wrapping_sub(token.0);
        nearest.entry(node).and_modify(|d| *d = distance.min(*d)).or_insert(distance);
    }
    let mut nodes: Vec<(u64, &NodeId)> = nearest.into_iter().map(|(n, d)| (d, n)).collect();
    nodes.sort_unstable();
    nodes.into_iter().map(|(_, node)| node.clone()).collect()
}

proptest! {
    #[test]
    fn a_preference_list_is_every_member_once_nearest_first(
        weights in prop::collection::vec(0u32..4, 0..8), token: u64, n in 0usize..9,
    ) {
        let ring = ring(&weights);
        let members = weights.iter().filter(|weight| **weight > 0).count();
        let list = ring.preference(Token(token), n);
        prop_assert_eq!(list.primaries.len(), n.min(members));
        prop_assert_eq!([list.primaries, list.fallbacks].concat(), by_distance(&ring, Token(token)));
    }

    #[test]
    fn the_order_of_joining_does_not_matter(weights in prop::collection::vec(1u32..4, 1..7)) {
        let members: Vec<(NodeId, u32)> =
            weights.iter().enumerate().map(|(i, w)| (node(&format!("n{i}")), *w)).collect();
        prop_assert_eq!(Ring::new(members.clone()), Ring::new(members.into_iter().rev()));
    }

    /// Read in the other direction, this is the law for a node that leaves: only its own keys move.
    #[test]
    fn a_node_that_joins_takes_keys_and_moves_none_between_others(
        weights in prop::collection::vec(1u32..4, 1..7), weight in 1u32..4, tokens: [u64; 32],
    ) {
        let before = ring(&weights);
        let after = ring(&[&weights[..], &[weight]].concat());
        let joined = node(&format!("n{}", weights.len() + 1));
        for token in tokens.map(Token) {
            let without = |list: PreferenceList| {
                let mut nodes = [list.primaries, list.fallbacks].concat();
                nodes.retain(|node| *node != joined);
                nodes
            };
            prop_assert_eq!(without(after.preference(token, 3)), without(before.preference(token, 3)));
        }
    }

    #[test]
    fn a_higher_weight_only_adds_virtual_nodes(weights in prop::collection::vec(1u32..4, 1..7)) {
        let mut heavier = weights.clone();
        heavier[0] += 1;
        let (before, after) = (ring(&weights), ring(&heavier));
        prop_assert!(before.points().iter().all(|point| after.points().contains(point)));
        prop_assert_eq!(after.points().len(), before.points().len() + SHARE as usize);
    }

    /// While weights change, writes go to other nodes only where the replicas differ, and then to all
    /// replicas of both rings.
    #[test]
    fn keys_move_only_where_their_replicas_change(
        weights in prop::collection::vec(0u32..3, 3..7), changed in 0usize..7, token: u64,
    ) {
        let all = |weights: &[u32]| -> BTreeMap<NodeId, u32> {
            let name = |i| node(&format!("n{}", i + 1));
            weights.iter().enumerate().map(|(i, weight)| (name(i), *weight)).collect()
        };
        let mut after = weights.clone();
        let changed = changed % after.len();
        after[changed] += 1;
        let nodes = Rings::new(&all(&weights), Some(&all(&after)), &Sites::default(), &TokenSeeds::new());
        let nodes = nodes.place(Token(token), 3);
        let [before, after] = [&weights, &after].map(|it| ring(it).preference(Token(token), 3));
        prop_assert_eq!(nodes.other.is_some(), before.replica_set() != after.replica_set());
        let both = [before.primaries.clone(), after.primaries].concat();
        prop_assert_eq!(ReplicaSet::new(nodes.owners()), ReplicaSet::new(both));
        prop_assert!(nodes.owners().len() <= before.primaries.len() + 1, "one node moves one replica");
        prop_assert!(nodes.list.fallbacks.iter().all(|node| !nodes.owners().contains(node)));
    }

    #[test]
    fn every_key_belongs_to_one_of_the_replica_sets(
        weights in prop::collection::vec(1u32..3, 1..6), token: u64, n in 1usize..5,
    ) {
        let ring = ring(&weights);
        let sets = ring.replica_sets(n);
        prop_assert!(sets.contains(&ring.preference(Token(token), n).replica_set()));
        prop_assert!(sets.is_sorted_by(|a, b| a < b), "sets are not distinct and ascending");
    }
}
