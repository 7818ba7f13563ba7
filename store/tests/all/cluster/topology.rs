//! Clusters restarted with another `n`, other members or weights: no acknowledged write is lost,
//! and no deleted key returns.

use resp::Reply;
use store::Config;

use super::fleet::{Fleet, assert_error, bulk, eventually};

/// A keyspace with R + W > N, whose tombstones are reaped often.
fn majorities(n: usize) -> String {
    let w = n / 2 + 1;
    let r = n - w + 1;
    format!(
        "keyspaces: {{ a: {{ policy: register, n: {n}, r: {r}, w: {w} }} }}\nlimits: {{ reap-every-ms: 50 }}"
    )
}

/// Changes the number of replicas of each key.
fn replicas(n: usize) -> impl Fn(&mut Config) {
    move |config| {
        let keyspace = config.keyspaces.get_mut("a").unwrap();
        let w = n / 2 + 1;
        (keyspace.n, keyspace.r, keyspace.w) = (n, (n - w + 1).into(), w.into());
    }
}

/// Changes the weights of nodes.
fn weights(weights: &'static [(&'static str, u32)]) -> impl Fn(&mut Config) {
    move |config| {
        for member in &mut config.members {
            let changed = weights.iter().find(|(node, _)| *node == member.node);
            member.weight = changed.map_or(member.weight, |(_, weight)| *weight);
        }
    }
}

async fn write(fleet: &Fleet, via: usize, keys: std::ops::Range<usize>, value: &str) {
    for key in keys {
        fleet.until(via, &["SET", &format!("a:{key}"), value], |reply| *reply == Reply::OK).await;
    }
}

/// Reads each key through each node, repeatedly until it answers; the value must be this one.
async fn all_read(fleet: &Fleet, nodes: &[usize], keys: std::ops::Range<usize>, value: &Reply) {
    for key in keys {
        for &node in nodes {
            let key = format!("a:{key}");
            let read = eventually(&key, async || match fleet.ask(node, &["GET", &key]).await {
                Reply::Error(error) => Err(error),
                answer => Ok(answer),
            });
            assert_eq!(read.await, *value, "{key} through n{node}");
        }
    }
}

#[tokio::test]
async fn a_raised_n_loses_no_write_and_no_later_one_to_an_older() {
    let mut fleet = Fleet::start(3, &majorities(1)).await;
    write(&fleet, 1, 0..40, "old").await;
    fleet.restart(&[1, 2, 3], replicas(3)).await;
    all_read(&fleet, &[1, 2, 3], 0..20, &bulk("old")).await;
    write(&fleet, 2, 20..40, "new").await;
    fleet.until_settled(&[1, 2, 3]).await;
    all_read(&fleet, &[1, 3], 20..40, &bulk("new")).await;
}

#[tokio::test]
async fn keys_whose_replicas_are_all_new_are_handed_to_them() {
    let mut fleet = Fleet::prepare(6, &majorities(3)).await;
    fleet.reconfigure(weights(&[("n4", 0), ("n5", 0), ("n6", 0)]));
    let all = [1, 2, 3, 4, 5, 6];
    for node in all {
        fleet.begin(node).await;
    }
    write(&fleet, 1, 0..100, "v").await;
    fleet.restart(&all, weights(&[("n4", 1), ("n5", 1), ("n6", 1)])).await;
    all_read(&fleet, &[1, 5], 0..100, &bulk("v")).await;
    fleet.until_settled(&all).await;
    let mut held = Vec::new();
    for node in all {
        let Reply::Integer(keys) = fleet.ask(node, &["DBSIZE"]).await else {
            panic!("DBSIZE returns a number")
        };
        held.push(keys);
    }
    assert_eq!(held.iter().sum::<i64>(), 300, "there must be three copies of each key: {held:?}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn what_was_deleted_while_a_node_was_no_replica_stays_deleted() {
    let mut fleet = Fleet::start(3, &majorities(3)).await;
    write(&fleet, 1, 0..30, "v").await;
    fleet.restart(&[1, 2, 3], replicas(2)).await;
    fleet.until_settled(&[1, 2, 3]).await;
    for key in 0..30 {
        let key = format!("a:{key}");
        fleet.until(1, &["DEL", &key], |reply| *reply == Reply::Integer(1)).await;
    }
    for node in 1..=3 {
        fleet.until_info(node, "tombstones", "0").await;
    }
    fleet.restart(&[1, 2, 3], replicas(3)).await;
    all_read(&fleet, &[1, 2, 3], 0..30, &Reply::Nil).await;
}

#[tokio::test]
async fn a_node_does_not_start_on_the_directory_of_another() {
    let mut fleet = Fleet::start(2, &majorities(2)).await;
    for node in [1, 2] {
        fleet.stop(node).await;
    }
    fleet.swap_disks(1, 2);
    let why = fleet.refusal(1).await;
    assert!(why.contains("belongs to node `n2` of cluster `test`, and this is node `n1`"), "{why}");
    fleet.reconfigure(|config| config.cluster = "live".to_owned());
    let why = fleet.refusal(2).await;
    assert!(why.contains("give this node its own directory or an empty one"), "{why}");
    fleet.swap_disks(1, 2);
    fleet.restart(&[1, 2], |config| config.cluster = "test".to_owned()).await;
    fleet.until_settled(&[1, 2]).await;
}

#[tokio::test]
async fn members_that_may_hold_the_only_copies_are_missed_at_the_start() {
    let mut fleet = Fleet::start(4, &majorities(3)).await;
    write(&fleet, 1, 0..10, "v").await;
    fleet.until_settled(&[1, 2, 3, 4]).await;
    for node in 1..=4 {
        fleet.stop(node).await;
    }
    let without = |gone: &'static [&'static str]| {
        move |config: &mut Config| {
            config.members.retain(|member| !gone.contains(&member.node.as_str()));
            replicas(2)(config);
        }
    };
    fleet.reconfigure(without(&["n3", "n4"]));
    let why = fleet.refusal(1).await;
    assert!(why.contains("n3, n4, of keyspace `a` with w=2"), "{why}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_member_that_was_taken_out_does_not_come_back_with_its_old_directory() {
    let mut fleet = Fleet::start(3, &majorities(2)).await;
    write(&fleet, 1, 0..20, "v").await;
    fleet.until_settled(&[1, 2, 3]).await;
    let all = std::cell::RefCell::new(Vec::new());
    let take_out = |config: &mut Config| {
        if all.borrow().is_empty() {
            all.borrow_mut().clone_from(&config.members);
        }
        if config.node != "n3" {
            config.members.retain(|member| member.node != "n3");
        }
    };
    fleet.restart(&[1, 2], take_out).await;
    fleet.until_settled(&[1, 2]).await;
    all_read(&fleet, &[1], 0..20, &bulk("v")).await;
    for key in 0..20 {
        assert_eq!(fleet.ask(1, &["DEL", &format!("a:{key}")]).await, Reply::Integer(1));
    }
    fleet.until_info(1, "tombstones", "0").await;
    let member = all.borrow()[2].clone();
    let put_back = |config: &mut Config| {
        if config.node != "n3" {
            config.members.push(member.clone());
        }
    };
    fleet.restart(&[1, 2, 3], put_back).await;
    let why = fleet.end(3).await;
    assert!(why.contains("from before `n3` was removed from the cluster"), "{why}");
    fleet.wipe(3);
    fleet.begin(3).await;
    fleet.until_settled(&[1, 2, 3]).await;
    all_read(&fleet, &[1, 2, 3], 0..20, &Reply::Nil).await;
}

/// A key of keyspace `s` whose replicas are n1, n2 and n3.
async fn key_of_the_first_three(fleet: &Fleet) -> String {
    let mut next = 0;
    eventually("a key of n1, n2 and n3", async || {
        next += 1;
        let key = format!("s:{next}");
        let (mut primaries, _) = fleet.primaries(&key).await;
        primaries.sort_unstable();
        if primaries == [1, 2, 3] { Ok(key) } else { Err(primaries) }
    })
    .await
}

#[tokio::test]
async fn a_stand_in_that_lost_its_disk_waits_until_the_replicas_hold_what_it_held_for_them() {
    let lines = "keyspaces: { s: { policy: lww, n: 3, r: 2, w: 2, quorum: sloppy } }";
    let mut fleet = Fleet::start(4, lines).await;
    fleet.until_settled(&[1, 2, 3, 4]).await;
    let key = key_of_the_first_three(&fleet).await;
    for node in [2, 3] {
        fleet.stop(node).await;
    }
    // Acknowledged by the replica n1 and the stand-in n4.
    fleet.until(4, &["SET", &key, "v"], |reply| *reply == Reply::OK).await;
    fleet.stop(4).await;
    fleet.wipe(4);
    for node in [4, 2, 3] {
        fleet.begin(node).await;
    }
    fleet.until_settled(&[1, 2, 3, 4]).await;
    fleet.stop(1).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    fleet.until(1, &["GET", &key], |reply| *reply == bulk("v")).await;
}

#[tokio::test]
async fn a_sloppy_quorum_of_two_survives_two_disks_lost_one_after_the_other() {
    let lines = "keyspaces: { s: { policy: siblings, n: 3, r: 2, w: 2, quorum: sloppy } }";
    let mut fleet = Fleet::start(5, lines).await;
    fleet.until_settled(&[1, 2, 3, 4, 5]).await;
    let key = key_of_the_first_three(&fleet).await;
    for node in [1, 2, 3] {
        fleet.stop(node).await;
    }
    // Acknowledged only by the stand-ins n4 and n5.
    fleet.until(4, &["KV.PUT", &key, "v"], |reply| matches!(reply, Reply::Bulk(_))).await;
    fleet.stop(4).await;
    fleet.wipe(4);
    for node in [4, 1, 2, 3] {
        fleet.begin(node).await;
    }
    fleet.until_settled(&[1, 2, 3, 4, 5]).await;
    fleet.stop(1).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    fleet.until_settled(&[1, 2, 3, 4, 5]).await;
    fleet.until(1, &["GET", &key], |reply| *reply == bulk("v")).await;
}

#[tokio::test]
async fn a_context_that_no_node_gave_out_is_refused() {
    let lines = "keyspaces: { s: { policy: siblings, n: 1, r: 1, w: 1 } }";
    let fleet = Fleet::start(1, lines).await;
    let actor = store::replication::version::Actor::new("n9".parse().unwrap(), 1);
    let forged: store::replication::version::Context = [(actor, 1 << 50)].into_iter().collect();
    let reply = fleet.ask(1, &["KV.PUT", "s:1", "v", "CONTEXT", &forged.to_text(b"s:1")]).await;
    assert_error(&reply, "ERR the context claims more writes than the key can have had");
}
