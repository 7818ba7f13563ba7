//! Members that join, leave and change their weight while clients read and write: no acknowledged write
//! is lost.

use std::sync::atomic::{AtomicBool, Ordering};

use resp::Reply;

use super::fleet::{Fleet, bulk, eventually, text};

const KEYSPACES: &str = "keyspaces: { r: { policy: register, n: 3, r: 2, w: 2 } }";

/// The first `members` of `all` nodes, which work.
pub(super) async fn cluster(all: usize, members: usize) -> Fleet {
    cluster_with(KEYSPACES, all, members).await
}

/// A [`cluster`] with other `lines` in its configuration.
pub(super) async fn cluster_with(lines: &str, all: usize, members: usize) -> Fleet {
    let mut fleet = Fleet::prepare(all, lines).await;
    fleet.reconfigure(|config| {
        let number: usize = config.node[1..].parse().unwrap();
        if number <= members {
            config.members.truncate(members);
        } else {
            config.join = true;
        }
    });
    for node in 1..=members {
        fleet.begin(node).await;
    }
    fleet.until_settled(&(1..=members).collect::<Vec<_>>()).await;
    fleet
}

/// Writes one new key after the other through `nodes`, and reads it, while `change` runs. Returns the
/// keys whose writes were acknowledged.
pub(super) async fn write_during(
    fleet: &Fleet,
    nodes: &[usize],
    change: impl Future<Output = ()>,
) -> Vec<String> {
    let is_over = AtomicBool::new(false);
    let writes = async {
        let mut written = Vec::new();
        for number in 0.. {
            let (key, node) = (format!("r:{}-{number}", nodes[0]), nodes[number % nodes.len()]);
            // On a machine under load, an answer may be late.
            if fleet.ask(node, &["SET", &key, &key]).await == Reply::OK {
                let read = fleet.ask(node, &["GET", &key]).await;
                assert!(matches!(read, Reply::Error(_)) || read == bulk(&key), "{key}: {read:?}");
                written.push(key);
            }
            if is_over.load(Ordering::Relaxed) {
                break;
            }
        }
        written
    };
    let change = async {
        change.await;
        is_over.store(true, Ordering::Relaxed);
    };
    tokio::join!(writes, change).0
}

pub(super) async fn all_are_there(fleet: &Fleet, nodes: &[usize], written: &[String]) {
    for key in written {
        for &node in nodes {
            let read = eventually(key, async || match fleet.ask(node, &["GET", key]).await {
                Reply::Error(error) => Err(error),
                answer => Ok(answer),
            });
            assert_eq!(read.await, bulk(key), "{key} through n{node}");
        }
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_joins_and_another_leaves_while_clients_write() {
    let mut fleet = cluster(4, 3).await;
    fleet.begin(4).await;
    let written = write_during(&fleet, &[1, 2, 3], fleet.until_complete(&[1, 2, 3, 4])).await;
    assert!(written.len() > 10, "only {} writes while n4 joined", written.len());
    all_are_there(&fleet, &[1, 4], &written).await;
    assert!(fleet.count(4, "misplaced_records").await == 0);
    let Reply::Integer(held) = fleet.ask(4, &["DBSIZE"]).await else { panic!("a number") };
    assert!(held > 0, "n4 holds none of {} keys", written.len());
    let leaves = fleet.ask(3, &["KV.CHANGE", "LEAVE", "n2"]).await;
    assert!(text(leaves).starts_with("epoch "));
    let later = write_during(&fleet, &[3, 1, 4], fleet.until_complete(&[1, 3, 4])).await;
    fleet.until_it_has_left(2).await;
    all_are_there(&fleet, &[1, 3, 4], &[written, later].concat()).await;
    fleet.until_equal(&[1, 3, 4]).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_dead_member_is_replaced_and_a_node_may_be_restarted_meanwhile() {
    let mut fleet = cluster(4, 3).await;
    let written = write_during(&fleet, &[1, 2, 3], fleet.until_settled(&[1, 2, 3])).await;
    fleet.stop(3).await;
    fleet.reconfigure_one(4, |config| config.replaces = Some("n3".to_owned()));
    fleet.begin(4).await;
    fleet.stop(2).await;
    fleet.begin(2).await;
    fleet.until_complete(&[1, 2, 4]).await;
    all_are_there(&fleet, &[1, 2, 4], &written).await;
    // n3 worked all the time, as far as it knows.
    fleet.begin(3).await;
    let why = fleet.end(3).await;
    assert!(why.contains("`n3` is not a member of the cluster any more"), "{why}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_that_never_got_the_answer_to_its_request_to_join_asks_again() {
    let mut fleet = cluster(4, 3).await;
    fleet.stop(3).await;
    fleet.reconfigure_one(4, |config| config.replaces = Some("n3".to_owned()));
    let map = fleet.ask_to_join(4, 1).await;
    assert!(map.contains("node: n4"), "{map}");
    fleet.begin(4).await;
    fleet.until_complete(&[1, 2, 4]).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn of_two_changes_that_meet_one_is_made_after_the_other_or_refused() {
    let fleet = cluster(3, 3).await;
    let weight =
        async |via: usize, node: &str| fleet.ask(via, &["KV.CHANGE", "WEIGHT", node, "2"]).await;
    let (one, other) = tokio::join!(weight(1, "n1"), weight(2, "n2"));
    let begun = [&one, &other].iter().filter(|reply| matches!(reply, Reply::Bulk(_))).count();
    assert!(begun >= 1, "{one:?}, {other:?}");
    fleet.until_complete(&[1, 2, 3]).await;
    let mut maps = Vec::new();
    for node in 1..=3 {
        maps.push(text(fleet.ask(node, &["KV.MAP"]).await));
    }
    let heavier = maps[0].matches("weight: 2").count();
    assert_eq!(heavier, begun, "{one:?}, {other:?}: {}", maps[0]);
    for map in &maps[1..] {
        assert_eq!(map.matches("weight: 2").count(), heavier, "{map}");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_member_that_joined_goes_out_again_when_the_change_is_cancelled() {
    let mut fleet = cluster(4, 3).await;
    fleet.begin(4).await;
    let cancelled = fleet.ask(1, &["KV.CHANGE", "CANCEL"]).await;
    assert!(matches!(cancelled, Reply::Bulk(_)), "{cancelled:?}");
    fleet.until_complete(&[1, 2, 3]).await;
    let map = text(fleet.ask(1, &["KV.MAP"]).await);
    assert!(!map.contains("n4"), "{map}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_change_goes_on_after_all_nodes_were_stopped_in_it() {
    let mut fleet = cluster(3, 3).await;
    let begun = fleet.ask(1, &["KV.CHANGE", "WEIGHT", "n1", "3"]).await;
    assert!(matches!(begun, Reply::Bulk(_)), "{begun:?}");
    fleet.restart(&[1, 2, 3], |_| {}).await;
    fleet.until_complete(&[1, 2, 3]).await;
    let map = text(fleet.ask(2, &["KV.MAP"]).await);
    assert!(map.contains("weight: 3"), "{map}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_with_an_empty_directory_starts_by_the_latest_map() {
    let mut fleet = cluster(4, 3).await;
    // n4 keeps `join: true` in its configuration.
    fleet.begin(4).await;
    fleet.until_complete(&[1, 2, 3, 4]).await;
    fleet.ask(1, &["KV.CHANGE", "WEIGHT", "n1", "3"]).await;
    fleet.until_complete(&[1, 2, 3, 4]).await;
    let latest = text(fleet.ask(1, &["KV.MAP"]).await);
    for node in [3, 4] {
        fleet.stop(node).await;
        fleet.wipe(node);
        fleet.begin(node).await;
        assert_eq!(text(fleet.ask(node, &["KV.MAP"]).await), latest);
        fleet.until_complete(&[1, 2, 3, 4]).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn two_dead_members_are_removed_one_after_the_other() {
    let mut fleet = cluster(5, 5).await;
    for number in 0..20 {
        fleet.ask(1, &["SET", &format!("r:{number}"), "1"]).await;
    }
    fleet.stop(4).await;
    fleet.stop(5).await;
    let remove = async |node: &str| {
        // Refused until both others believe the member to be down.
        eventually(node, async || match fleet.ask(1, &["KV.CHANGE", "REMOVE", node]).await {
            Reply::Error(why) if why.contains("is up: decommission it") => Err(why),
            answer => Ok(answer),
        })
        .await
    };
    assert!(matches!(remove("n4").await, Reply::Bulk(_)));
    let Reply::Error(why) = remove("n5").await else { panic!("both may have the only copies") };
    assert!(why.contains("ACCEPT-LOSS"), "{why}");
    fleet.ask(1, &["KV.CHANGE", "REMOVE", "n5", "ACCEPT-LOSS"]).await;
    let is_out = |map: &Reply| {
        !text(map.clone()).contains("node: n4") && !text(map.clone()).contains("node: n5")
    };
    fleet.until(2, &["KV.MAP"], is_out).await;
    fleet.until_complete(&[1, 2, 3]).await;
}

#[tokio::test]
async fn a_node_with_other_quorums_cannot_join() {
    let mut fleet = cluster(4, 3).await;
    fleet.reconfigure_one(4, |config| config.keyspaces.get_mut("r").unwrap().w = 3.into());
    let why = fleet.refusal(4).await;
    assert!(why.contains("its keyspaces have other names"), "{why}");
}
