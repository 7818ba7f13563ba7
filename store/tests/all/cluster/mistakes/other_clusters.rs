//! Data directories of other clusters, whose files and addresses are equal.

use std::fs;
use std::path::PathBuf;

use futures_util::StreamExt;
use resp::Reply;
use store::peer::frame::{Hello, greet, welcome};
use tokio::net::{TcpListener, TcpStream};

use super::{
    Fleet, assert_healthy, cluster_with, eventually, fill, identity, refused_start, succeed,
};
use crate::cluster::fleet::text;

const REGISTERS: &str =
    "default: { policy: register, n: 3, r: 2, w: 2 }\nlimits: { deadline-ms: 300 }";
const FOREIGN: &str = "to another cluster than";

/// Waits until all `nodes` have the same cluster ID, and returns it.
async fn agreed_id(fleet: &Fleet, nodes: &[usize]) -> String {
    let id_of = async |node| {
        let info = text(fleet.ask(node, &["INFO"]).await);
        let id = info.lines().find_map(|it| it.strip_prefix("cluster_id:")).unwrap().to_owned();
        if id.is_empty() { Err(info) } else { Ok(id) }
    };
    let id = eventually("a cluster ID", async || id_of(nodes[0]).await).await;
    for &node in nodes {
        fleet.until_info(node, "cluster_id", &id).await;
    }
    id
}

fn shelf(fleet: &Fleet, node: usize, cluster: &str) -> PathBuf {
    fleet.config(node).data.with_extension(cluster)
}

/// Stops all nodes, and moves the directories of `nodes` away under the name of their `cluster`.
async fn unmount(fleet: &mut Fleet, nodes: &[usize], cluster: &str) {
    fleet.restart(&[], |_| {}).await;
    for &node in nodes {
        fs::rename(&fleet.config(node).data, shelf(fleet, node, cluster)).unwrap();
    }
}

fn mount(fleet: &Fleet, node: usize, cluster: &str) {
    fs::rename(shelf(fleet, node, cluster), &fleet.config(node).data).unwrap();
}

/// Leaves `identity.yaml` as a release without cluster IDs writes it.
fn downgrade(fleet: &Fleet, node: usize) {
    let mut fields: serde_yaml::Mapping = serde_yaml::from_str(&identity(fleet, node)).unwrap();
    fields.remove("origin").unwrap();
    let path = fleet.config(node).data.join("identity.yaml");
    fs::write(path, serde_yaml::to_string(&fields).unwrap()).unwrap();
}

/// Returns a stopped cluster and its keys. n2 has the directory of a later cluster with other values.
async fn with_foreign_second_node() -> (Fleet, Vec<String>) {
    let mut fleet = Fleet::start(3, REGISTERS).await;
    let keys = fill(&fleet, "k").await;
    let id = agreed_id(&fleet, &[1, 2, 3]).await;
    unmount(&mut fleet, &[1, 2, 3], "main").await;
    fleet.restart(&[1, 2, 3], |_| {}).await;
    succeed(&fleet, 1, &["KV.PUT", &keys[0], "trial", "W", "ALL"]).await;
    assert_ne!(agreed_id(&fleet, &[1, 2, 3]).await, id);
    fleet.until_settled(&[1, 2, 3]).await;
    unmount(&mut fleet, &[1, 3], "trial").await;
    mount(&fleet, 1, "main");
    mount(&fleet, 3, "main");
    (fleet, keys)
}

/// Starts n2 before the others, and expects it to end. Then it gets its own directory back.
async fn assert_second_node_ends(mut fleet: Fleet, keys: &[String]) {
    fleet.restart(&[2, 1, 3], |_| {}).await;
    let why = fleet.end(2).await;
    assert!(why.contains(FOREIGN), "{why}");
    fleet.wipe(2);
    mount(&fleet, 2, "main");
    fleet.begin(2).await;
    agreed_id(&fleet, &[1, 2, 3]).await;
    assert_healthy(&fleet, &[1, 2, 3], keys).await;
}

#[tokio::test]
async fn a_directory_of_another_cluster_is_refused_in_any_order_of_starts() {
    let (mut fleet, keys) = with_foreign_second_node().await;
    fleet.restart(&[1, 3], |_| {}).await;
    // On a busy machine, the members may answer too late for the check before the start.
    let start = async || {
        let before = identity(&fleet, 2);
        match store::Node::start(fleet.config(2).clone()).await {
            Ok(node) => Err(node.run_until(async {}).await),
            Err(refusal) => Ok((before, refusal.to_string())),
        }
    };
    let (before, why) = eventually("a refused start", start).await;
    assert!(why.contains(FOREIGN) && why.contains(&agreed_id(&fleet, &[1, 3]).await), "{why}");
    assert_eq!(identity(&fleet, 2), before);
    assert_second_node_ends(fleet, &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_foreign_directory_is_recognised_without_its_identity_file_and_after_a_recovery() {
    let (fleet, keys) = with_foreign_second_node().await;
    let file = fleet.config(2).data.join("identity.yaml");
    fs::copy(shelf(&fleet, 2, "main").join("identity.yaml"), &file).unwrap();
    refused_start(&fleet, 2, "than its identity.yaml").await;
    fs::remove_file(file).unwrap();
    store::node::recover(fleet.config(2), true).await.unwrap();
    assert_second_node_ends(fleet, &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn clusters_are_told_apart_while_one_or_both_have_no_id_yet() {
    let case = async |downgraded: &[usize]| {
        let (fleet, keys) = with_foreign_second_node().await;
        for &node in downgraded {
            downgrade(&fleet, node);
        }
        assert_second_node_ends(fleet, &keys).await;
    };
    tokio::join!(case(&[2]), case(&[1, 3]), case(&[1, 2, 3]));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_partitioned_upgrade_serves_and_agrees_on_one_id() {
    let mut fleet = Fleet::start(3, REGISTERS).await;
    let keys = fill(&fleet, "k").await;
    fleet.restart(&[], |_| {}).await;
    (1..=3).for_each(|node| downgrade(&fleet, node));
    fleet.cut_off(1, true);
    fleet.restart(&[1, 2, 3], |_| {}).await;
    succeed(&fleet, 2, &["SET", "other", "1"]).await;
    fleet.cut_off(1, false);
    agreed_id(&fleet, &[1, 2, 3]).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn empty_nodes_that_start_first_take_the_id_of_the_node_with_the_data() {
    let mut fleet = Fleet::start(3, REGISTERS).await;
    let mut keys = fill(&fleet, "k").await;
    let id = agreed_id(&fleet, &[1, 2, 3]).await;
    unmount(&mut fleet, &[1, 2], "lost").await;
    fleet.restart(&[1, 2], |_| {}).await;
    fleet.until_info(1, "nodes_connected", "1").await;
    fleet.begin(3).await;
    assert_eq!(agreed_id(&fleet, &[1, 2, 3]).await, id);
    keys.extend(fill(&fleet, "later").await);
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_that_is_left_over_from_a_larger_cluster_does_not_disturb_a_new_one() {
    // n4 was one of the founders, or has joined and so has a map.
    let case = async |founders: usize| {
        let mut fleet =
            cluster_with("default: { policy: lww, n: 3, r: 2, w: 2 }", 4, founders).await;
        if founders == 3 {
            fleet.begin(4).await;
        }
        let old_keys = fill(&fleet, "old").await;
        assert_healthy(&fleet, &[1, 2, 3, 4], &[]).await;
        unmount(&mut fleet, &[1, 2, 3], "old").await;
        for node in 1..=3 {
            fleet.reconfigure_one(node, |config| {
                config.members.truncate(3);
                config.is_new_cluster = founders == 3;
            });
        }
        fleet.restart(&[4, 1, 2, 3], |_| {}).await;
        assert!(fleet.end(4).await.contains(FOREIGN));
        assert_healthy(&fleet, &[1, 2, 3], &fill(&fleet, "k").await).await;
        for key in &old_keys {
            fleet.until(1, &["GET", key], |reply| *reply == Reply::Nil).await;
        }
    };
    tokio::join!(case(4), case(3));
}

#[tokio::test]
async fn a_node_without_credentials_is_refused_as_dialler_and_as_listener() {
    let mut fleet = Fleet::prepare(2, "").await;
    let [first, second] = [1, 2].map(|node| fleet.config(node).members[node - 1].peer);
    fleet.begin(1).await;

    let hello = Hello::new(&fleet.config(1).cluster, "n2", "n1");
    let refusal = greet(TcpStream::connect(first).await.unwrap(), &hello).await.unwrap_err();
    assert!(refusal.to_string().contains("does not identify a data directory"), "{refusal}");

    let (stream, _) = TcpListener::bind(second).await.unwrap().accept().await.unwrap();
    let accepted = welcome(stream, 7, |_| None, async |_: &Hello| Err(String::new())).await;
    let (mut frames, _) = accepted.unwrap().unwrap();
    assert!(frames.next().await.is_none(), "n1 must close the connection without a request");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_directory_of_a_cluster_that_never_got_an_id_is_refused() {
    let mut fleet = Fleet::start(3, "default: { policy: lww, n: 3, r: 2, w: 2 }").await;
    let keys = fill(&fleet, "k").await;
    unmount(&mut fleet, &[1, 2], "main").await;
    fleet.restart(&[1, 2], |_| {}).await;
    succeed(&fleet, 1, &["SET", &keys[0], "trial"]).await;
    unmount(&mut fleet, &[1], "trial").await;
    mount(&fleet, 1, "main");
    fleet.restart(&[3, 2], |_| {}).await;
    fleet.until_info(3, "nodes_suspected_list", "n1,n2").await;
    fleet.begin(1).await;
    fleet.until(1, &["KV.MEMBERS"], |reply| format!("{reply:?}").contains("another cluster")).await;
    fleet.stop(2).await;
    fleet.wipe(2);
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}
