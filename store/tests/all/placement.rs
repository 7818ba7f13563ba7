//! Random clusters place every key where bc3ef6f did. Its results are in `testdata/placements.txt`.

use std::fmt::Write;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use store::cluster::placement::Placement;
use xxhash_rust::xxh3::xxh3_64;

/// The number of fallbacks that a request tries.
const FALLBACKS: usize = 8;

/// A digest of the replicas, fallbacks and trees of 300 keys in the cluster of `seed`.
fn digest(seed: u64) -> u64 {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let centres = random.random_range(1..=3);
    let racks = random.random_range(0..5);
    let size = if seed == 0 { 100 } else { centres * random.random_range(3..8) };
    let mut members = String::new();
    for number in 0..size {
        let weight = if seed.is_multiple_of(2) { 1 } else { random.random_range(1..4) };
        let rack = if racks == 0 {
            String::new()
        } else {
            format!(", rack: r{}", random.random_range(0..racks))
        };
        let addresses = format!("client: '10.0.0.{number}:1', peer: '10.0.0.{number}:2'");
        let centre = number % centres;
        write!(
            members,
            "{{node: n{number}, {addresses}, weight: {weight}, datacentre: d{centre}{rack}}},"
        )
        .unwrap();
    }
    let config = format!(
        "{{cluster: c, node: n{}, data: /nowhere, members: [{members}], \
         default: {{policy: siblings, n: {}, r: 1, w: 1, quorum: sloppy}}}}",
        random.random_range(0..size),
        random.random_range(1..=3),
    );
    let placement = Placement::new(&serde_yaml::from_str(&config).unwrap()).unwrap();
    let mut text = String::new();
    for key in 0..300 {
        let home = placement.home(key.to_string().as_bytes());
        for node in home.primaries.iter().chain(home.stand_ins.iter().take(FALLBACKS)) {
            write!(text, "{node},").unwrap();
        }
        writeln!(text, "{} {}", home.tree, placement.tree(home.tree).name).unwrap();
    }
    xxh3_64(text.as_bytes())
}

#[test]
fn random_clusters_keep_their_replicas() {
    let recorded = include_str!("../../testdata/placements.txt").lines();
    let found = (0..30).map(|seed| format!("{:016x}", digest(seed)));
    assert_eq!(found.collect::<Vec<_>>(), recorded.collect::<Vec<_>>());
}
