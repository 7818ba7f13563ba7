//! Tests that nodes repair corrupt files, and never answer with less than they have acknowledged.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use rand::SeedableRng as _;
use rand::distr::{Alphanumeric, SampleString as _};
use rand::rngs::Xoshiro256PlusPlus;
use resp::Reply;

use super::backup::{backup, stored};
use super::fleet::{Fleet, bulk, eventually, version_and_values};

const KEYS: u64 = 200;
/// Two keys whose records are far apart.
const ONE: u64 = 17;
const OTHER: u64 = 42;

fn key(number: u64) -> String {
    format!("key{number}")
}

/// A value that LZ4 leaves as it is.
fn value(number: u64) -> String {
    Alphanumeric.sample_string(&mut Xoshiro256PlusPlus::seed_from_u64(number), 400)
}

/// Starts `count` nodes without a scrub, with `default` as given, and writes all keys.
async fn filled(count: usize, default: &str) -> Fleet {
    let limits = "limits: { memtable-bytes: 400000, deadline-ms: 300, scrub-period-ms: 0 }";
    let fleet = Fleet::start(count, &format!("default: {{ {default} }}\n{limits}")).await;
    for number in 0..KEYS {
        set(&fleet, number, &value(number)).await;
    }
    flush(&fleet, &(1..=count).collect::<Vec<_>>()).await;
    fleet
}

/// Makes `nodes` write their memtables to tables. These stay on level 0, where values are recognizable.
async fn flush(fleet: &Fleet, nodes: &[usize]) {
    fleet.until_equal(nodes).await;
    let mut before = Vec::new();
    for &node in nodes {
        before.push((node, fleet.count(node, "engine_flushes").await));
    }
    let mut filler = KEYS;
    for (node, flushes) in before {
        while fleet.count(node, "engine_flushes").await == flushes {
            set(fleet, filler, &"-".repeat(10_000)).await;
            filler += 1;
        }
    }
    fleet.until_equal(nodes).await;
}

async fn three() -> Fleet {
    filled(3, "policy: register, n: 3, r: 2, w: 2").await
}

async fn set(fleet: &Fleet, number: u64, value: &str) {
    fleet.until(1, &["SET", &key(number), value], |it| *it == Reply::OK).await;
}

fn files(fleet: &Fleet, node: usize, prefix: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(&fleet.config(node).data).unwrap().map(Result::unwrap);
    let named = entries.filter(|it| it.file_name().to_string_lossy().starts_with(prefix));
    named.map(|it| it.path()).collect()
}

/// Flips a bit of `text` wherever it is in the files with this `prefix`.
#[track_caller]
fn flip(fleet: &Fleet, node: usize, prefix: &str, text: &str) {
    let mut flips = 0;
    for path in files(fleet, node, prefix) {
        let (mut bytes, text) = (fs::read(&path).unwrap(), &text.as_bytes()[..text.len().min(12)]);
        while let Some(at) = bytes.windows(text.len()).position(|it| it == text) {
            bytes[at + text.len() - 1] ^= 1;
            flips += 1;
        }
        fs::write(path, bytes).unwrap();
    }
    assert!(flips > 0, "no {prefix} of n{node} has {text:?}");
}

/// Restarts `nodes`, each with a flipped bit in the record of one key.
async fn corrupt(fleet: &mut Fleet, nodes: &[(usize, u64)]) {
    for &(node, number) in nodes {
        fleet.stop(node).await;
        flip(fleet, node, "table", &value(number));
    }
    for &(node, _) in nodes {
        fleet.begin(node).await;
    }
}

/// Makes `node` meet the corruption in the record of a key.
async fn assert_refuses(fleet: &Fleet, node: usize, number: u64) {
    let reply = fleet.ask(node, &["KV.REPLICA", &key(number)]).await;
    assert!(matches!(reply, Reply::Error(_)), "n{node} must not answer {reply:?}");
}

/// Waits until `node` answers for each key, and asserts that its first answer is right.
async fn assert_has_all(fleet: &Fleet, node: usize) {
    for number in 0..KEYS {
        let own = async || match fleet.ask(node, &["KV.REPLICA", &key(number)]).await {
            Reply::Error(error) => Err(error),
            reply => Ok(version_and_values(reply).1),
        };
        assert_eq!(eventually(&key(number), own).await, [value(number)], "{number} at n{node}");
    }
    fleet.until_info(node, "lost_ranges", "0").await;
}

async fn until_unrepairable(fleet: &Fleet, node: usize, number: u64) {
    let is_corrupt = |it: &Reply| matches!(it, Reply::Error(it) if it.contains("ACCEPT-LOSS"));
    fleet.until(node, &["GET", &key(number)], is_corrupt).await;
}

#[tokio::test]
async fn two_nodes_with_corruption_in_different_keys_repair_each_other() {
    let mut fleet = filled(2, "policy: consensus, n: 2, r: 2, w: 2").await;
    corrupt(&mut fleet, &[(1, ONE), (2, OTHER)]).await;
    assert_refuses(&fleet, 1, ONE).await;
    assert_refuses(&fleet, 2, OTHER).await;
    for node in [1, 2] {
        assert_has_all(&fleet, node).await;
        fleet.until_info(node, "corruption_repairs", "1").await;
    }
    let sent = fleet.count(1, "merkle_repairs").await + fleet.count(2, "merkle_repairs").await;
    assert!(sent < KEYS / 4, "{sent} records were sent for two blocks");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_scrub_finds_corruption_that_no_request_meets() {
    let mut fleet = three().await;
    fleet.stop(1).await;
    flip(&fleet, 1, "table", &value(ONE));
    fleet.reconfigure_one(1, |config| config.limits.scrub_period_ms = 1000);
    fleet.begin(1).await;
    fleet.until_info(1, "corruption_repairs", "1").await;
    assert_has_all(&fleet, 1).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_lost_range_stays_unknown_after_a_restart_and_counts_in_no_quorum() {
    let mut fleet = three().await;
    fleet.stop(3).await;
    set(&fleet, ONE, &value(1000)).await;
    flush(&fleet, &[1, 2]).await;
    fleet.stop(2).await;
    corrupt(&mut fleet, &[(1, 1000)]).await;
    assert_refuses(&fleet, 1, ONE).await;
    fleet.until_info(1, "engine_damaged_blocks", "0").await;
    fleet.restart(&[1, 3], |_| {}).await;
    fleet.until_info(1, "nodes_connected", "1").await;
    fleet.ask(1, &["KV.REPAIR", "n3"]).await;
    for node in [1, 3] {
        let reply = fleet.ask(node, &["GET", &key(ONE)]).await;
        assert!(matches!(reply, Reply::Error(_)), "only n2 has the last write, not {reply:?}");
    }
    fleet.begin(2).await;
    fleet.until_info(1, "lost_ranges", "0").await;
    fleet.stop(2).await;
    assert_eq!(fleet.ask(1, &["GET", &key(ONE)]).await, bulk(&value(1000)));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn keys_without_an_intact_copy_fail_until_the_loss_is_accepted() {
    let mut fleet = three().await;
    corrupt(&mut fleet, &[(1, ONE), (2, ONE), (3, ONE)]).await;
    for node in 1..=3 {
        assert_refuses(&fleet, node, ONE).await;
    }
    for node in 1..=3 {
        until_unrepairable(&fleet, node, ONE).await;
        fleet.until(node, &["GET", &key(OTHER)], |it| *it == bulk(&value(OTHER))).await;
    }
    let error = backup(fleet.client(1), &[]).await.expect_err("a backup must not omit keys");
    assert!(error.to_string().contains("CORRUPT"), "{error}");
    let is_corrupt = |it: &Reply| matches!(it, Reply::Error(it) if it.contains("CORRUPT"));
    fleet.until(1, &["SCAN", "0", "COUNT", "10000"], is_corrupt).await;
    for node in 1..=3 {
        let accept = async || {
            fleet.ask(node, &["KV.REPAIR", "ACCEPT-LOSS"]).await;
            Some(fleet.count(node, "lost_ranges").await).filter(|it| *it == 0).ok_or(node)
        };
        eventually("an accepted loss", accept).await;
    }
    assert_eq!(fleet.ask(1, &["GET", &key(ONE)]).await, Reply::Nil);
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_only_member_loses_no_more_than_the_corrupt_block() {
    let mut fleet = filled(1, "policy: lww, n: 1, r: 1, w: 1").await;
    corrupt(&mut fleet, &[(1, ONE)]).await;
    until_unrepairable(&fleet, 1, ONE).await;
    let mut refused = 0;
    for number in 0..KEYS {
        match fleet.ask(1, &["GET", &key(number)]).await {
            Reply::Error(_) => refused += 1,
            reply => assert_eq!(reply, bulk(&value(number))),
        }
    }
    assert!(refused < KEYS / 4, "{refused} keys are refused");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_new_disk_does_not_take_the_lost_keys_of_its_source_for_absent() {
    let mut fleet = filled(2, "policy: register, n: 2, r: 1, w: 2").await;
    fleet.stop(2).await;
    fleet.wipe(2);
    corrupt(&mut fleet, &[(1, ONE)]).await;
    fleet.begin(2).await;
    fleet.until_info(2, "catching_up", "0").await;
    for node in [2, 1] {
        until_unrepairable(&fleet, node, ONE).await;
    }
    assert_eq!(fleet.ask(2, &["GET", &key(OTHER)]).await, bulk(&value(OTHER)));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_backup_takes_corrupt_records_from_the_other_replicas() {
    let mut fleet = three().await;
    let before = stored(&fleet).await;
    corrupt(&mut fleet, &[(1, ONE)]).await;
    fleet.until_info(1, "nodes_connected", "2").await;
    fleet.until_settled(&[1, 2, 3]).await;
    assert_eq!(stored(&fleet).await, before);
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_with_a_corrupt_manifest_or_a_missing_file_keeps_its_files_and_catches_up() {
    // A keyspace that could lose keys with one disk, but has none.
    let mut fleet = three().await;
    let unused = serde_yaml::from_str("{ cache: { policy: lww, n: 3, r: 1, w: 1 } }");
    let unused: BTreeMap<String, store::Keyspace> = unused.unwrap();
    fleet.restart(&[1, 2, 3], |config| config.keyspaces.clone_from(&unused)).await;
    fleet.until_settled(&[1, 2, 3]).await;
    for (round, prefix) in (1..).zip(["MANIFEST", "log"]) {
        fleet.stop(1).await;
        match prefix {
            "MANIFEST" => flip(&fleet, 1, prefix, "schman"),
            _ => files(&fleet, 1, prefix).iter().for_each(|it| fs::remove_file(it).unwrap()),
        }
        fleet.begin(1).await;
        assert_has_all(&fleet, 1).await;
        assert_eq!(files(&fleet, 1, "corrupt-").len(), round);
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_seal_covers_the_last_write_once_the_node_is_idle() {
    let fleet = filled(1, "policy: lww, n: 1, r: 1, w: 1").await;
    let sealed = || {
        let seal = fs::read_to_string(fleet.config(1).data.join(store::node::SEAL_FILE));
        seal.ok()?.split_whitespace().nth(2)?.parse::<u64>().ok()
    };
    // A new directory has one sequence number for each write.
    let writes = fleet.count(1, "engine_writes").await;
    eventually("a later seal", async || sealed().filter(|it| *it >= writes).ok_or(writes)).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_corrupt_identity_is_replaced() {
    let mut fleet = three().await;
    fleet.stop(1).await;
    flip(&fleet, 1, "identity.yaml", "born: 1");
    fleet.begin(1).await;
    assert_has_all(&fleet, 1).await;
    assert_eq!(files(&fleet, 1, "corrupt-identity").len(), 1);
}

#[tokio::test]
#[ignore = "slow tier"]
async fn corrupt_hints_are_reported_only_if_a_quorum_may_have_counted_them() {
    for (quorum, losses) in [("strict", "0"), ("sloppy", "1")] {
        let mut fleet =
            filled(4, &format!("policy: lww, n: 3, r: 2, w: 2, quorum: {quorum}")).await;
        fleet.stop(4).await;
        for number in 0..KEYS {
            set(&fleet, number, &value(1000 + number)).await;
        }
        flush(&fleet, &[1, 2, 3]).await;
        let mut holders = Vec::new();
        for node in 1..=3 {
            holders.push((fleet.count(node, "hints_pending").await, node));
        }
        let (hints, holder) = holders.into_iter().max().unwrap();
        fleet.stop(holder).await;
        // Hints follow the records, and their storage keys begin with `h` and their owner.
        let table = files(&fleet, holder, "table").into_iter().max().unwrap();
        let mut bytes = fs::read(&table).unwrap();
        let first = bytes.windows(4).position(|it| it == b"hn4\0").unwrap();
        bytes[first + 6000] ^= 1;
        fs::write(table, bytes).unwrap();
        fleet.begin(holder).await;
        assert!(fleet.count(holder, "hints_pending").await < hints, "some hints are dropped");
        fleet.until_info(holder, "hint_losses", losses).await;
        fleet.begin(4).await;
        for number in 0..KEYS {
            let new = bulk(&value(1000 + number));
            fleet.until(holder, &["GET", &key(number)], |it| *it == new).await;
        }
    }
}
