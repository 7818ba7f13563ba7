//! Chooses the positions on the ring of a member that joins.
//!
//! With positions of its own, a replacement would cause two changes at once: the keys of the dead member
//! would spread over all others, and all others would hand keys to the new one. So it inherits the
//! [token seed](crate::cluster::ring::TokenSeeds) of the dead member, and with it exactly its keys
//! if both have the same weight and site.

use std::iter::once;

use crate::cluster::ring::NodeId;
use crate::config::Member;

/// Returns `joining` with the seed of the member that it `replaces`, or else with one that none of the
/// `members` has: its name may live on as the seed of a node that once replaced it.
pub(super) fn seeded(joining: Member, replaces: Option<&NodeId>, members: &[Member]) -> Member {
    let dead = replaces.and_then(|node| members.iter().find(|it| it.node == node.as_str()));
    let seed = dead.map_or_else(|| unused_seed(joining.seed(), members), |it| it.seed().to_owned());
    Member { token_seed: (seed != joining.node).then_some(seed), ..joining }
}

fn unused_seed(wanted: &str, members: &[Member]) -> String {
    // No name has a `+`, so these cannot collide with the name of a later member.
    let others = (1..=members.len()).map(|nth| format!("{wanted}+{nth}"));
    let is_free = |seed: &String| members.iter().all(|it| it.seed() != seed);
    once(wanted.to_owned()).chain(others).find(is_free).expect("there are more seeds than members")
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use proptest::prelude::*;

    use super::*;
    use crate::cluster::map::{ClusterMap, Wish};
    use crate::cluster::ring::{ReplicaSet, Token};
    use crate::cluster::topology::Topology;
    use crate::cluster::topology::tests::{a, config};
    use crate::replication::version::test_records::node;

    fn member(name: &str, weight: u32) -> Member {
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        Member { weight, ..Member::new(name, address, address) }
    }

    /// The first map of members n1, n2, … with these weights, and their keyspaces.
    fn cluster(weights: &[u32]) -> (ClusterMap, Topology) {
        let config = config(weights, &a(3, 2, 2));
        (ClusterMap::first(config.members.clone()), Topology::of(&config))
    }

    fn completed(map: ClusterMap) -> ClusterMap {
        std::iter::successors(Some(map), ClusterMap::next).last().unwrap()
    }

    proptest! {
        #[test]
        fn a_replacement_takes_over_the_keys_of_the_dead_member_and_no_others_move(
            weights in prop::collection::vec(1u32..4, 3..9), tokens: [u64; 32], fails_once: bool,
        ) {
            let (first, keyspaces) = cluster(&weights);
            let replace = |dead: &str, by| Wish::Replace(node(dead), member(by, weights[1]));
            let map = if fails_once {
                let map = first.begin(replace("n2", "failed"), &keyspaces).unwrap();
                map.begin(replace("failed", "new"), &keyspaces).unwrap()
            } else {
                first.begin(replace("n2", "new"), &keyspaces).unwrap()
            };
            let [before, after] = [first, completed(map)].map(|it| it.topology(&keyspaces).rings());
            for token in tokens.map(Token) {
                let before = before.place(token, 3).list.primaries.into_iter();
                let expected = before.map(|it| if it == node("n2") { node("new") } else { it });
                prop_assert_eq!(after.place(token, 3).list.replica_set(), ReplicaSet::new(expected));
            }
        }
    }

    #[test]
    fn a_member_that_was_replaced_returns_with_other_positions() {
        let (first, keyspaces) = cluster(&[1, 1, 1]);
        let after = |map: &ClusterMap, wish| completed(map.begin(wish, &keyspaces).unwrap());
        let replaced = after(&first, Wish::Replace(node("n3"), member("n4", 1)));
        let returned = after(&replaced, Wish::Join(member("n3", 1)));
        let seeds: Vec<&str> = returned.members.iter().map(Member::seed).collect();
        assert_eq!(seeds, ["n1", "n2", "n3", "n3+1"]);
        let restored = after(&replaced, Wish::Replace(node("n4"), member("n3", 1)));
        assert_eq!(restored.topology(&keyspaces), first.topology(&keyspaces));
    }
}
