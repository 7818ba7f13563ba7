//! A start from a summary must end with the trees and counters of one that reads all records.

use std::path::Path;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::cluster::topology::tests::config;
use crate::replication::version::test_records::{lww, node};
use crate::replication::version::{Actor, Encoded, Lifetime, Record};
use crate::storage::lsm::Options;

const KEYSPACES: &str = "a: {policy: lww, n: 2, r: 1, w: 1}";

/// A started node that keeps a summary however little data it has.
struct Started {
    engine: Arc<Lsm>,
    replica: Arc<Replica>,
    summarizer: Arc<Summarizer>,
    has_used_summary: bool,
}

fn placement(weights: &[u32], keyspaces: &str) -> Arc<Placement> {
    Arc::new(Placement::new(&config(weights, keyspaces)).unwrap())
}

fn actor() -> Actor {
    Actor::new(node("n1"), 1)
}

/// Starts for the `boot`-th time, and compares the result with a scan.
fn start(path: &Path, placement: &Arc<Placement>, boot: u64) -> Started {
    let engine = Arc::new(Lsm::open(path, Options::default()).unwrap());
    let mut stored = StoredSummary::read(&engine, placement, Some(boot - 1));
    let has_used_summary = stored.chunk_bytes.is_some();
    let current = placement.clone().into();
    let replica = Replica::open_with(engine.clone(), current, actor(), 1 << 20, &mut stored);
    let replica = Arc::new(replica.unwrap());
    let scanned = Replica::open(engine.clone(), placement.clone(), actor(), 1 << 20).unwrap();
    assert_eq!(describe(&replica), describe(&scanned), "start {boot}");
    let summarizer = Summarizer::start(replica.clone(), engine.clone(), &stored, boot);
    summarizer.save();
    Started { engine, replica, summarizer, has_used_summary }
}

fn describe(replica: &Replica) -> impl PartialEq + std::fmt::Debug + use<> {
    let placement = replica.placement.now();
    let roots = placement.trees().map(|(id, _)| replica.trees().root(id).unwrap_or(0));
    let counts = (replica.live_keys(), replica.tombstones(), replica.expiring());
    let due = replica.shared.buckets().due(1, u64::from(u32::MAX));
    (roots.collect::<Vec<_>>(), counts, replica.misplaced_trees(), due)
}

fn value(time: u64) -> Record {
    lww(time, "n1", time, Some("v"))
}

impl Started {
    /// Queues a write, and leaves it in flight.
    fn write(&self, key: &str, record: Record) {
        let key = Bytes::from(key.to_owned());
        let home = self.replica.placement.home(&key);
        self.replica.begin_join(&home, &key, Encoded::of(record), |result| result.unwrap());
    }

    fn commit(&self) {
        self.engine.commit(Batch { entries: vec![(layout::meta("barrier"), None)] }).unwrap();
    }

    /// Ends as a kill would: without a last save.
    fn kill(self) {
        self.engine.close().unwrap();
    }
}

#[test]
fn a_start_after_a_kill_at_any_moment_has_the_trees_of_its_records() {
    let directory = tempfile::tempdir().unwrap();
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let placements = [&[8, 8, 8][..], &[8, 8, 8, 4]].map(|weights| placement(weights, KEYSPACES));
    // Most of these keys lie in buckets that are divided between trees.
    let cuts = Trees::cuts([&placements[0], &placements[1]]);
    let keys = (0..4000).map(|number| format!("a:{number}")).enumerate();
    let keys = keys.filter(|(at, key)| *at < 20 || cuts.contains(&Bucket::of(key.as_bytes())));
    let keys: Vec<String> = keys.map(|(_, key)| key).collect();
    for boot in 1..=8 {
        let node = start(directory.path(), &placements[random.random_range(0..2)], boot);
        assert_eq!(node.has_used_summary, boot > 1);
        for time in boot * 1000..boot * 1000 + 100 {
            let key = &keys[random.random_range(0..keys.len())];
            match random.random_range(0..50) {
                0 => node.engine.flush().unwrap(),
                1..4 => node.summarizer.save(),
                4..8 => node.commit(),
                8..16 => node.write(key, lww(time, "n1", time, None)),
                16..24 => node.write(key, value(time).with_lifetime(Lifetime::until(Some(time)))),
                _ => node.write(key, value(time)),
            }
        }
        node.kill();
    }
}

#[test]
fn all_records_are_read_after_a_load_an_earlier_release_or_other_keyspaces() {
    let directory = tempfile::tempdir().unwrap();
    let usual = placement(&[1], KEYSPACES);
    let node = start(directory.path(), &usual, 1);
    node.replica.load(vec![("a:loaded".into(), value(1).encode())]).unwrap();
    node.kill();
    let more = placement(&[1], &format!("{KEYSPACES}, b: {{policy: lww, n: 1, r: 1, w: 1}}"));
    // Start 4 is that of a release without summaries.
    let starts = [(&usual, 2, false), (&usual, 3, true), (&usual, 5, false), (&more, 6, false)];
    for (placement, boot, is_used) in starts {
        let node = start(directory.path(), placement, boot);
        assert_eq!((node.has_used_summary, node.replica.live_keys()), (is_used, 1), "{boot}");
        node.kill();
    }
}

#[test]
fn version_1_is_read_and_no_record_with_it() {
    let directory = tempfile::tempdir().unwrap();
    let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
    let entries = include_str!("../../../../testdata/summary-1.txt").lines();
    let bytes = |hex: &str| {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
        (0..hex.len()).step_by(2).map(byte).collect::<Bytes>()
    };
    let entries = entries.filter(|line| !line.starts_with('#')).filter_map(|it| it.split_once(' '));
    let entries = entries.map(|(key, value)| (bytes(key), Some(bytes(value)))).collect();
    engine.commit(Batch { entries }).unwrap();
    let placement = placement(&[1], KEYSPACES);
    let mut stored = StoredSummary::read(&engine, &placement, Some(1));
    let replica = Replica::open_with(engine, placement.into(), actor(), 1 << 20, &mut stored);
    let replica = replica.unwrap();

    let other = tempfile::tempdir().unwrap();
    let node = start(other.path(), &replica.placement.now(), 1);
    node.write("a:value", value(1));
    node.write("a:deleted", lww(2, "n1", 2, None));
    node.write("a:expiring", value(3).with_lifetime(Lifetime::until(Some(7000))));
    node.commit();
    assert_eq!(describe(&replica), describe(&node.replica));
}
