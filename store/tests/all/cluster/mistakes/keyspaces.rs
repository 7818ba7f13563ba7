//! Keyspaces that change online, and files that disagree about them.

use resp::Reply;
use store::replication::layout;
use store::storage::engine::{Batch, Engine};
use store::storage::lsm::{Lsm, Options};
use store::{Config, Policy};

use super::{
    Fleet, assert_healthy, change, cluster, cluster_with, fill, identity, refused, refused_start,
    succeed, until_outvoted,
};
use crate::cluster::changes::write_during;
use crate::cluster::fleet::{assert_error, bulk, text};

const ALL: &[usize] = &[1, 2, 3];
const SIBLINGS: &str = "{ policy: siblings, n: 3, r: 2, w: 2 }";

fn with_policy(policy: Policy) -> impl Fn(&mut Config) {
    move |config| config.keyspaces.get_mut("r").unwrap().policy = policy
}

fn add_carts(config: &mut Config) {
    config.keyspaces.insert("carts".to_owned(), serde_yaml::from_str(SIBLINGS).unwrap());
}

async fn has_carts(fleet: &Fleet, node: usize) -> bool {
    text(fleet.ask(node, &["KV.KEYSPACES"]).await).contains("carts")
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_joiner_with_another_policy_is_refused_and_a_member_follows_the_cluster() {
    let mut fleet = cluster(4, 3).await;
    fleet.stop(1).await;
    for node in [1, 4] {
        fleet.reconfigure_one(node, with_policy(Policy::Lww));
    }
    refused_start(&fleet, 4, "`r` is { policy: register").await;
    assert!(!fleet.config(4).data.exists());
    fleet.begin(1).await;
    let keys = fill(&fleet, "r:").await;
    fleet.restart(ALL, |_| {}).await;
    fleet.reconfigure_one(4, with_policy(Policy::Register));
    fleet.begin(4).await;
    assert_healthy(&fleet, &[1, 2, 3, 4], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_keyspace_that_is_added_node_by_node_appears_after_the_last() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "k").await;
    for &node in ALL {
        assert!(!has_carts(&fleet, 1).await);
        fleet.stop(node).await;
        fleet.reconfigure_one(node, add_carts);
        fleet.begin(node).await;
    }
    fleet.until(1, &["KV.KEYSPACES"], |reply| text(reply.clone()).contains("carts")).await;
    let keys = [keys, fill(&fleet, "carts:").await].concat();
    fleet.restart(ALL, |_| {}).await;
    assert_healthy(&fleet, ALL, &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_whose_file_alone_was_edited_stays_apart_until_that_is_undone() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "k").await;
    fleet.restart(&[], |_| {}).await;
    fleet.reconfigure_one(1, add_carts);
    fleet.begin(1).await;
    succeed(&fleet, 1, &["KV.PUT", "carts:x", "precious", "W", "1"]).await;
    fleet.restart(ALL, |_| {}).await;
    until_outvoted(&fleet, 1).await;
    fleet.until_info(2, "nodes_down_list", "n1").await;
    fleet.restart(&[2, 3], |config| config.keyspaces.retain(|name, _| name != "carts")).await;
    fleet.begin(1).await;
    fleet.until(2, &["GET", "carts:x"], |reply| *reply == bulk("precious")).await;
    assert_healthy(&fleet, ALL, &keys).await;
}

#[tokio::test]
async fn records_that_an_earlier_release_should_have_refused_do_not_prevent_a_start() {
    let mut fleet =
        cluster_with("keyspaces: { r: { policy: register, n: 1, r: 1, w: 1 } }", 1, 1).await;
    let keys = [fill(&fleet, "r:").await, fill(&fleet, "k").await].concat();
    fleet.stop(1).await;
    let data = fleet.config(1).data.clone();
    let mut earlier: serde_yaml::Mapping = serde_yaml::from_str(&identity(&fleet, 1)).unwrap();
    earlier.remove("keyspaces").unwrap();
    std::fs::write(data.join("identity.yaml"), serde_yaml::to_string(&earlier).unwrap()).unwrap();
    fleet.reconfigure(with_policy(Policy::Lww));
    refused_start(&fleet, 1, "the keyspaces that it had before").await;

    let engine = Lsm::open(&data, Options::default()).unwrap();
    let lww = engine.get(&layout::data("default", b"k0")).unwrap();
    let places = [layout::data("r", b"r:policy"), layout::data("default", b"r:place")];
    engine.write(
        Batch { entries: places.map(|it| (it, lww.clone())).into() },
        Box::new(Result::unwrap),
    );
    engine.close().unwrap();
    drop(engine);
    fleet.restart(&[1], with_policy(Policy::Register)).await;
    let commands = String::from_utf8(fleet.files(1, "resp").remove(0)).unwrap();
    assert!(commands.contains("r:policy") && commands.contains("r:place"), "{commands}");
    assert_healthy(&fleet, &[1], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn replicas_are_raised_and_lowered_while_clients_write() {
    let fleet = cluster(3, 3).await;
    let mut keys = fill(&fleet, "r:").await;
    for (settings, copies, writers) in
        [("{ n: 1, r: 1, w: 1 }", 1, [1, 2]), ("{ n: 3, r: 1, w: 3 }", 3, [3, 1])]
    {
        change(&fleet, 1, &["ALTER-KEYSPACE", "r", settings]).await;
        keys.extend(
            write_during(&fleet, &writers, fleet.until_complete(ALL)).await.into_iter().step_by(20),
        );
        assert_healthy(&fleet, ALL, &keys).await;
        assert_eq!(fleet.primaries("r:0").await.0.len(), copies);
        fleet.until_equal(ALL).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_keyspace_is_added_and_dropped_online_and_hides_no_value() {
    let mut fleet = cluster(3, 3).await;
    let keys = [fill(&fleet, "r:").await, fill(&fleet, "k").await].concat();
    succeed(&fleet, 1, &["SET", "carts:early", "1"]).await;
    for &node in ALL {
        refused(&fleet, node, &["ADD-KEYSPACE", "carts", SIBLINGS], "`carts:early` has a value")
            .await;
    }
    refused(&fleet, 1, &["ALTER-KEYSPACE", "r", "policy: lww"], "has a value").await;
    refused(&fleet, 1, &["ALTER-KEYSPACE", "default", "n: 3"], "would not overlap").await;
    refused(&fleet, 1, &["ALTER-KEYSPACE", "r", "{ n: 4, w: 3 }"], "3 members take keys").await;
    succeed(&fleet, 1, &["DEL", "carts:early"]).await;
    change(&fleet, 1, &["ADD-KEYSPACE", "carts", SIBLINGS]).await;
    let carts = fill(&fleet, "carts:").await;
    fleet.restart(ALL, |_| {}).await;
    assert_healthy(&fleet, ALL, &carts).await;
    assert!(has_carts(&fleet, 3).await, "the old files must not undo it");

    refused(&fleet, 1, &["DROP-KEYSPACE", "carts"], "--accept-loss").await;
    change(&fleet, 1, &["DROP-KEYSPACE", "carts", "ACCEPT-LOSS"]).await;
    assert_healthy(&fleet, ALL, &keys).await;
    fleet.until_equal(ALL).await;
    fleet.restart(ALL, |_| {}).await;
    fleet.restart(ALL, add_carts).await;
    assert!(has_carts(&fleet, 3).await, "all files of a stopped cluster were edited");
    fleet.until(2, &["GET", &carts[0]], |reply| *reply == Reply::Nil).await;
    assert_healthy(&fleet, ALL, &keys).await;
}

#[tokio::test]
async fn a_new_directory_takes_no_write_before_a_member_has_confirmed_its_file() {
    let mut fleet = Fleet::prepare(2, "default: { policy: lww, n: 2, r: 1, w: 1 }").await;
    for _ in 0..2 {
        fleet.restart(&[1], |_| {}).await;
        assert_error(&fleet.ask(1, &["SET", "k", "v"]).await, "UNAVAILABLE");
    }
    fleet.begin(2).await;
    succeed(&fleet, 1, &["SET", "k", "v"]).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_whose_file_missed_an_edit_refuses_writes_and_stops_no_other() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "k").await;
    fleet.restart(&[], |_| {}).await;
    for node in [1, 2] {
        fleet.reconfigure_one(node, add_carts);
    }
    fleet.restart(&[1, 3], |_| {}).await;
    fleet.until_info(1, "nodes_suspected_list", "n2,n3").await;
    succeed(&fleet, 1, &["KV.PUT", "carts:tie", "1", "W", "1"]).await;
    fleet.begin(2).await;
    until_outvoted(&fleet, 3).await;
    for key in &keys {
        assert_error(&fleet.ask(3, &["SET", key, "lost"]).await, "UNAVAILABLE");
    }
    succeed(&fleet, 2, &["KV.PUT", "carts:majority", "1"]).await;
    fleet.stop(3).await;
    fleet.reconfigure_one(3, add_carts);
    fleet.begin(3).await;
    succeed(&fleet, 3, &["KV.PUT", "carts:all", "1", "W", "ALL"]).await;
    assert_healthy(&fleet, ALL, &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn while_quorums_are_altered_a_write_needs_both() {
    let fleet = cluster_with("", 3, 3).await;
    change(&fleet, 1, &["ALTER-KEYSPACE", "default", "{ n: 3, r: 1, w: 3 }"]).await;
    fleet.cut_off(3, true);
    let writes = ["a", "b", "c", "d", "e", "f"].map(|key| vec!["SET", key, "1"]);
    for reply in fleet.ask_together(1, &writes).await {
        assert!(matches!(reply, Reply::Error(_)), "a later read of n3 alone would miss it");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn an_edit_that_moves_keys_is_refused_and_a_recovery_converts_them() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "carts:").await;
    fleet.restart(&[], add_carts).await;
    for &node in ALL {
        refused_start(&fleet, node, "`schism store recover`").await;
        store::node::recover(fleet.config(node), true).await.unwrap();
        fleet.begin(node).await;
    }
    assert_healthy(&fleet, ALL, &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_cancelled_change_of_quorums_does_not_wait_for_a_dead_member() {
    for phase in ["copy", "switch"] {
        // On a busy machine, the last step may be over before the cancellation arrives.
        let cancel_in_phase = async || {
            let mut fleet = cluster(3, 3).await;
            change(&fleet, 1, &["ALTER-KEYSPACE", "r", "{ w: 3 }"]).await;
            fleet.until_info(3, "cluster_change", phase).await;
            fleet.stop(3).await;
            match fleet.ask(1, &["KV.CHANGE", "CANCEL"]).await {
                Reply::Error(why) => Err(why),
                _ => Ok(fleet),
            }
        };
        let mut fleet = super::eventually("a cancelled change", cancel_in_phase).await;
        succeed(&fleet, 1, &["SET", "r:k", "r:k"]).await;
        succeed(&fleet, 2, &["GET", "r:k"]).await;
        fleet.begin(3).await;
        assert_healthy(&fleet, &[1, 2, 3], &["r:k".to_owned()]).await;
    }
}
