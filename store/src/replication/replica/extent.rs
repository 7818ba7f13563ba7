//! The buckets in which the keys of one tree lie. Others need not be read to find them.

use std::ops::RangeInclusive;

use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::cluster::placement::{KeyspaceId, Placement, TreeId};
use crate::cluster::ring::Token;
use crate::replication::merkle::Bucket;

/// How the keys of one bucket are divided between trees.
pub(super) struct Division {
    /// The trees, in the order in which they first appear. Most buckets have one.
    pub(super) trees: SmallVec<TreeId, 2>,
    /// Equal for placements that divide the bucket alike; 0 if it has one tree.
    pub(super) digest: u64,
}

impl Division {
    pub(super) fn of(placement: &Placement, keyspace: KeyspaceId, bucket: Bucket) -> Division {
        let mut trees = SmallVec::<TreeId, 2>::new();
        let mut digest = 0;
        for (_, end) in placement.arcs(bucket.start(), bucket.end()) {
            let tree = placement.home_at(keyspace, end).tree;
            if !trees.contains(&tree) {
                trees.push(tree);
            }
            let nth = trees.iter().take_while(|it| **it != tree).count() as u64;
            digest = xxh3_64_with_seed(&end.0.to_le_bytes(), digest ^ nth);
        }
        Division { digest: if trees.len() == 1 { 0 } else { digest }, trees }
    }
}

/// The buckets among `within` that may hold keys of a tree, as ascending ranges that do not overlap.
/// They hold keys of other trees too where an arc of the ring ends within a bucket.
pub(super) fn extent(
    placement: &Placement,
    tree: TreeId,
    within: &RangeInclusive<Bucket>,
) -> Vec<RangeInclusive<Bucket>> {
    let is_of_tree = |token| placement.homes_at(token).any(|home| home.tree == tree);
    // An arc ends at its virtual node. Keys behind the last one belong to the first.
    let ends = placement.tokens().chain([Token(u64::MAX)]);
    let (mut extent, mut start) = (Vec::<RangeInclusive<Bucket>>::new(), Token(0));
    for end in ends {
        let from = Bucket::at(start).max(*within.start());
        let to = Bucket::at(end).min(*within.end());
        start = end;
        if from > to || !is_of_tree(end) {
            continue;
        }
        match extent.last_mut() {
            Some(last) if from.0 <= last.end().0.saturating_add(1) => *last = *last.start()..=to,
            _ => extent.push(from..=to),
        }
    }
    extent
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placement() -> Placement {
        let member =
            |i| format!("{{node: n{i}, client: '127.0.0.1:7{i}', peer: '127.0.0.1:8{i}'}}");
        let yaml = format!(
            "{{cluster: demo, node: n1, data: /nowhere, members: [{}], \
             keyspaces: {{a: {{policy: lww, n: 2, r: 1, w: 1}}}}}}",
            (1..=4).map(member).collect::<Vec<_>>().join(", ")
        );
        Placement::new(&serde_yaml::from_str(&yaml).unwrap()).unwrap()
    }

    #[test]
    fn every_key_lies_in_the_extent_of_its_tree() {
        let placement = placement();
        let all = Bucket(0)..=Bucket(u16::MAX);
        let mut extents = std::collections::BTreeMap::new();
        for number in 0..5000 {
            let key = format!("a:{number}");
            let (tree, bucket) = (placement.home(key.as_bytes()).tree, Bucket::of(key.as_bytes()));
            let whole = extents.entry(tree).or_insert_with(|| extent(&placement, tree, &all));
            for ranges in [&*whole, &extent(&placement, tree, &(bucket..=bucket))] {
                assert!(ranges.iter().any(|it| it.contains(&bucket)), "{key}");
            }
        }
    }

    #[test]
    fn an_extent_has_few_buckets_of_other_trees_and_none_twice() {
        let placement = placement();
        let mut buckets = 0;
        for (tree, _) in placement.trees().filter(|(_, tree)| &*tree.keyspace == "a") {
            let extent = extent(&placement, tree, &(Bucket(0)..=Bucket(u16::MAX)));
            assert!(
                extent.windows(2).all(|two| two[0].end().0 + 1 < two[1].start().0),
                "{extent:?}"
            );
            buckets +=
                extent.iter().map(|it| usize::from(it.end().0 - it.start().0) + 1).sum::<usize>();
        }
        let cuts = placement.tokens().count();
        assert!((Bucket::COUNT..=Bucket::COUNT + cuts).contains(&buckets), "{buckets}");
    }

    #[test]
    fn buckets_outside_are_left_out() {
        let placement = placement();
        let within = Bucket(1000)..=Bucket(3000);
        for (tree, _) in placement.trees() {
            for range in extent(&placement, tree, &within) {
                assert!(
                    range.start() >= within.start() && range.end() <= within.end(),
                    "{range:?}"
                );
            }
        }
    }
}
