//! Tombstones are kept as long as any node may need them, and then reaped.

use resp::Reply;

use super::fleet::{Fleet, MAJORITIES, bulk, eventually, version_and_values};

/// A register, siblings and an `lww` key, whose tombstones are reaped like the others.
const KEYS: [&str; 3] = ["r:1", "s:1", "l:1"];

fn reaping_often() -> String {
    format!("{MAJORITIES}\nlimits: {{ reap-every-ms: 50 }}")
}

async fn until_no_tombstones(fleet: &Fleet) {
    for node in 1..=3 {
        fleet.until_info(node, "tombstones", "0").await;
    }
}

/// Waits until `node` has no record of a deleted key. A replica that forgets later may send it the
/// tombstone again, but never a value.
async fn until_forgotten(fleet: &Fleet, node: usize, key: &str) {
    let is_forgotten = |reply: &Reply| {
        let (version, values) = version_and_values(reply.clone());
        assert!(values.is_empty(), "{key} is back at n{node}: {values:?}");
        version.is_empty()
    };
    fleet.until(node, &["KV.REPLICA", key], is_forgotten).await;
}

async fn version(fleet: &Fleet, node: usize, key: &str) -> String {
    version_and_values(fleet.ask(node, &["KV.REPLICA", key]).await).0
}

/// The first counter in a version: that of a tag, or of the first actor's dots.
fn counter(version: &str) -> u64 {
    let text = version.strip_prefix("tag=").map(|tag| tag.split('/').next().unwrap());
    let text = text.or_else(|| version.split(':').nth(1)?.split('(').next());
    text.and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("no counter in {version}"))
}

#[tokio::test]
async fn a_tombstone_that_all_replicas_have_is_forgotten_and_counters_go_on_above_it() {
    let mut fleet = Fleet::start(3, &reaping_often()).await;
    for key in KEYS {
        for value in ["a", "b", "c"] {
            assert_eq!(fleet.ask(1, &["SET", key, value]).await, Reply::OK, "{key}");
        }
    }
    let before = [version(&fleet, 1, "r:1").await, version(&fleet, 1, "s:1").await];
    for key in KEYS {
        assert_eq!(fleet.ask(2, &["DEL", key]).await, Reply::Integer(1), "{key}");
    }
    until_no_tombstones(&fleet).await;
    assert!(fleet.count(1, "tombstones_reaped").await >= 3);
    for key in KEYS {
        until_forgotten(&fleet, 1, key).await;
        assert_eq!(fleet.ask(3, &["GET", key]).await, Reply::Nil, "{key}");
    }
    // After a restart, counters must continue above the floor, also for keys without a record.
    for node in 1..=3 {
        fleet.stop(node).await;
        fleet.begin(node).await;
    }
    for key in KEYS {
        fleet.until(1, &["SET", key, "new"], |reply| *reply == Reply::OK).await;
        assert_eq!(fleet.ask(3, &["GET", key]).await, bulk("new"), "{key}");
    }
    let after = [version(&fleet, 1, "r:1").await, version(&fleet, 1, "s:1").await];
    for (before, after) in before.iter().zip(&after) {
        assert!(counter(after) > counter(before), "{before}, then {after}");
    }
    fleet.until_equal(&[1, 2, 3]).await;
}

#[tokio::test]
async fn while_a_replica_is_away_tombstones_stay_and_what_it_held_never_comes_back() {
    let mut fleet = Fleet::start(3, &reaping_often()).await;
    for key in KEYS {
        // On a busy disk, the first fsync of all three nodes may take longer than a request.
        eventually("a first write", async || {
            let reply = fleet.ask(1, &["SET", key, "old"]).await;
            if reply == Reply::OK { Ok(()) } else { Err(reply) }
        })
        .await;
    }
    fleet.until_equal(&[1, 2, 3]).await;
    fleet.stop(3).await;
    for key in KEYS {
        assert_eq!(fleet.ask(1, &["DEL", key]).await, Reply::Integer(1), "{key}");
    }
    let failures = fleet.count(1, "reaping_failures").await;
    eventually("rounds that fail", async || {
        let tried = fleet.count(1, "reaping_failures").await;
        if tried > failures + 3 { Ok(()) } else { Err(tried) }
    })
    .await;
    for node in [1, 2] {
        assert_eq!(fleet.count(node, "tombstones").await, 3, "n{node}");
    }
    fleet.begin(3).await;
    until_no_tombstones(&fleet).await;
    fleet.until_equal(&[1, 2, 3]).await;
    for key in KEYS {
        for node in 1..=3 {
            until_forgotten(&fleet, node, key).await;
            assert_eq!(fleet.ask(node, &["GET", key]).await, Reply::Nil, "{key} at n{node}");
        }
    }
}

#[tokio::test]
async fn what_a_node_that_is_away_keeps_for_another_keeps_tombstones() {
    let mut fleet = Fleet::start(4, &reaping_often()).await;
    let (primaries, others) = fleet.primaries("r:1").await;
    assert_eq!(fleet.ask(primaries[0], &["SET", "r:1", "old"]).await, Reply::OK);
    // A node that is no replica takes a hint for one that is down.
    let (away, taker) = (primaries[2], others[0]);
    fleet.stop(away).await;
    assert_eq!(fleet.ask(taker, &["SET", "r:1", "older"]).await, Reply::OK);
    fleet.until_info(taker, "hints_pending", "1").await;
    assert_eq!(fleet.ask(primaries[0], &["DEL", "r:1"]).await, Reply::Integer(1));
    fleet.stop(taker).await;
    fleet.begin(away).await;
    fleet.until_equal(&primaries).await;
    for &node in &primaries {
        assert_eq!(fleet.count(node, "tombstones").await, 1, "n{node}");
    }
    fleet.begin(taker).await;
    for &node in &primaries {
        fleet.until_info(node, "tombstones", "0").await;
        assert_eq!(fleet.ask(node, &["GET", "r:1"]).await, Reply::Nil, "n{node}");
    }
}

async fn delete_all(fleet: &Fleet, keys: impl Iterator<Item = String>) {
    let keys: Vec<String> = keys.collect();
    let deletes: Vec<_> = keys.iter().map(|key| vec!["KV.DEL", key]).collect();
    for reply in fleet.ask_together(1, &deletes).await {
        assert!(matches!(reply, Reply::Bulk(_)), "{reply:?}");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn one_pass_reaps_more_tombstones_than_fit_into_a_round() {
    let mut fleet = Fleet::start(1, "sync: never\nlimits: { reap-every-ms: 3600000 }").await;
    delete_all(&fleet, (0..34_000).map(|number| format!("k{number}"))).await;
    assert_eq!(fleet.count(1, "tombstones").await, 34_000);
    // The first pass begins at the start. An interval below the default waives a lone node's grace period.
    fleet.restart(&[1], |config| config.limits.reap_every_ms = 59_999).await;
    fleet.until_info(1, "tombstones", "0").await;
}

#[tokio::test]
async fn tombstones_of_trees_with_different_replicas_are_reaped() {
    let lines = "sync: never\ndefault: { policy: lww, n: 2, r: 1, w: 1 }";
    let mut fleet = Fleet::start(3, lines).await;
    delete_all(&fleet, (0..30).map(|number| format!("k{number}"))).await;
    fleet.restart(&[1, 2, 3], |config| config.limits.reap_every_ms = 50).await;
    until_no_tombstones(&fleet).await;
}
