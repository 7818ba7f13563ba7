//! Data directories that are restored, cloned, half deleted or new.

use std::fs;
use std::path::{Path, PathBuf};

use resp::Reply;
use store::Node;

use super::{
    Fleet, assert_healthy, cluster, cluster_with, eventually, fill, identity, refused_start,
    succeed, until_identity_has,
};
use crate::cluster::fleet::{MAJORITIES, assert_error, version_and_values};

fn files(directory: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path())
}

/// Stops n1, copies its directory, and starts it again.
async fn copy_first(fleet: &mut Fleet) -> PathBuf {
    fleet.stop(1).await;
    let copy = fleet.config(1).data.with_extension("copy");
    fs::create_dir(&copy).unwrap();
    for file in files(&fleet.config(1).data) {
        fs::copy(&file, copy.join(file.file_name().unwrap())).unwrap();
    }
    fleet.begin(1).await;
    copy
}

async fn until_checkpoint_of_first(fleet: &Fleet) {
    for node in [2, 3] {
        let has_checkpoint = async || {
            let identity: serde_yaml::Value = serde_yaml::from_str(&identity(fleet, node)).unwrap();
            let removals =
                identity["roster"]["members"]["n1"]["checkpoints"][0]["removals"].as_u64();
            removals.filter(|it| *it > 0).ok_or(identity)
        };
        eventually("a checkpoint of n1", has_checkpoint).await;
    }
}

async fn restore_first(fleet: &mut Fleet, copy: &Path) {
    fleet.stop(1).await;
    fleet.wipe(1);
    fleet.fill(1, copy);
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_restored_node_gives_new_siblings_new_versions() {
    let mut fleet = Fleet::start(3, MAJORITIES).await;
    let copy = copy_first(&mut fleet).await;
    succeed(&fleet, 1, &["KV.PUT", "s:x", "before", "W", "ALL"]).await;
    restore_first(&mut fleet, &copy).await;
    // A recovery lets the copy take writes before it has met a member.
    store::node::recover(fleet.config(1), true).await.unwrap();
    fleet.cut_off(1, true);
    fleet.begin(1).await;
    assert_error(&fleet.ask(1, &["KV.GET", "s:x", "R", "1"]).await, "UNAVAILABLE");
    succeed(&fleet, 1, &["KV.PUT", "s:x", "after", "W", "1"]).await;
    fleet.cut_off(1, false);
    fleet.until_equal(&[1, 2, 3]).await;
    let (_, values) = version_and_values(fleet.ask(2, &["KV.REPLICA", "s:x"]).await);
    assert!(
        ["before", "after"].iter().all(|value| values.iter().any(|it| it == value)),
        "{values:?}"
    );
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_directory_that_has_lost_writes_counts_in_no_read_quorum() {
    let is_named = |file: &Path, names: &[&str]| names.iter().any(|name| file.ends_with(name));
    // The files that stay, and whether the others are replaced by old ones. `LOCK` stays in a snapshot.
    for (kept, is_restored) in [
        (&[][..], true),
        (&["LOCK"], true),
        (&["LOCK", "identity.yaml"], true),
        (&["LOCK", "identity.yaml"], false),
    ] {
        let mut fleet = cluster(3, 3).await;
        let (copy, data) = (copy_first(&mut fleet).await, fleet.config(1).data.clone());
        let boot =
            identity(&fleet, 1).lines().find_map(|it| Some(it.strip_prefix("boot: ")?.to_owned()));
        until_identity_has(&fleet, 3, &boot.unwrap()).await;
        fleet.stop(3).await;
        succeed(&fleet, 2, &["SET", "r:x", "r:x"]).await;
        fleet.restart(&[3], |_| {}).await;
        files(&data).filter(|it| !is_named(it, kept)).for_each(|it| fs::remove_file(it).unwrap());
        for file in files(&copy).filter(|it| is_restored && !is_named(it, kept)) {
            fs::copy(&file, data.join(file.file_name().unwrap())).unwrap();
        }
        // The seal would reveal each of these cases before the other checks can.
        fs::remove_file(data.join("SEAL")).ok();
        fleet.begin(1).await;
        fleet.until_info(1, "nodes_connected", "1").await;
        assert_error(&fleet.ask(1, &["GET", "r:x"]).await, "UNAVAILABLE");
        fleet.begin(2).await;
        assert_healthy(&fleet, &[1, 2, 3], &["r:x".to_owned()]).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_copy_from_before_a_reaped_delete_is_refused() {
    let mut fleet =
        Fleet::start(3, &format!("{MAJORITIES}\nlimits: {{ reap-every-ms: 200 }}")).await;
    let keys = fill(&fleet, "r:").await;
    let copy = copy_first(&mut fleet).await;
    succeed(&fleet, 1, &["DEL", &keys[0]]).await;
    until_checkpoint_of_first(&fleet).await;
    restore_first(&mut fleet, &copy).await;
    refused_start(&fleet, 1, "Start it with an empty directory").await;
    fs::remove_file(fleet.config(1).data.join("identity.yaml")).unwrap();
    // If it reaches no member at its start, it ends later.
    fleet.cut_off(1, true);
    fleet.begin(1).await;
    fleet.cut_off(1, false);
    assert!(fleet.end(1).await.contains("an old copy"));
    fleet.wipe(1);
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys[1..]).await;
    fleet.until(1, &["GET", &keys[0]], |reply| *reply == Reply::Nil).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_clone_of_a_running_member_is_refused() {
    let mut fleet = cluster(3, 3).await;
    let mut clone = fleet.config(1).clone();
    clone.data = copy_first(&mut fleet).await;
    clone.members[0].client.set_port(9001);
    clone.members[0].peer.set_port(9002);
    let keys = fill(&fleet, "r:").await;
    fleet.until_info(2, "nodes_connected", "2").await;
    let why = match Node::start(clone).await {
        Err(refusal) => refusal.to_string(),
        // On a busy machine, the original may be too slow to show that it runs.
        Ok(node) => node
            .run_until(tokio::time::sleep(std::time::Duration::from_mins(1)))
            .await
            .unwrap_err()
            .to_string(),
    };
    assert!(why.contains("under a new name"), "{why}");
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_first_node_finds_its_grown_cluster_with_a_new_disk_and_its_first_file() {
    let mut fleet = cluster_with("", 2, 1).await;
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    super::change(&fleet, 1, &["ALTER-KEYSPACE", "default", "{ n: 2, w: 2 }"]).await;
    let keys = fill(&fleet, "k").await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
    fleet.stop(1).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_copy_with_a_hint_of_a_reaped_key_is_refused() {
    let lines = "default: { policy: lww, n: 2, r: 2, w: 1 }\nlimits: { reap-every-ms: 200 }";
    let mut fleet = Fleet::prepare(3, lines).await;
    fleet.restart(&[1, 2, 3], |config| config.members[0].weight = 0).await;
    fleet.until_settled(&[1, 2, 3]).await;
    fleet.stop(3).await;
    succeed(&fleet, 1, &["SET", "k", "v"]).await;
    let copy = copy_first(&mut fleet).await;
    fleet.begin(3).await;
    succeed(&fleet, 2, &["DEL", "k"]).await;
    until_checkpoint_of_first(&fleet).await;
    restore_first(&mut fleet, &copy).await;
    refused_start(&fleet, 1, "an old copy").await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_votes_after_a_chmod_and_abstains_after_an_rsync_from_a_copy() {
    let mut fleet = Fleet::start(3, "default: { policy: consensus, n: 3, r: 2, w: 2 }").await;
    let home = fleet.config(2).data.with_file_name("");
    let shell = |line: &str| {
        std::process::Command::new("sh")
            .args(["-c", line])
            .current_dir(&home)
            .status()
            .unwrap()
            .success()
    };
    fleet.until_settled(&[1, 2, 3]).await;
    fleet.restart(&[1], |_| {}).await;
    assert!(shell("chmod -R u+r n2"));
    fleet.begin(2).await;
    succeed(&fleet, 1, &["SET", "k", "old"]).await;
    eventually("a copy", async || shell("rsync -a --delete n2/ copy/").then_some(()).ok_or(()))
        .await;
    let seal = |directory: &str| fs::read(home.join(directory).join("SEAL")).unwrap();
    let write = async || {
        succeed(&fleet, 1, &["SET", "k", "k"]).await;
        (seal("n2") != seal("copy")).then_some(()).ok_or(())
    };
    eventually("a new seal", write).await;
    fleet.restart(&[3], |_| {}).await;
    assert!(shell("rsync -ac --delete copy/ n2/"));
    fleet.begin(2).await;
    fleet.until_info(2, "nodes_connected", "1").await;
    assert_error(&fleet.ask(2, &["GET", "k"]).await, "UNAVAILABLE");
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1, 2, 3], &["k".to_owned()]).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn an_old_copy_gives_an_empty_node_nothing_unless_its_loss_is_accepted() {
    let case = async |accepts_loss: bool| {
        let mut fleet =
            Fleet::start(3, &format!("{MAJORITIES}\nlimits: {{ reap-every-ms: 200 }}")).await;
        let keys = fill(&fleet, "l:").await;
        let copy = copy_first(&mut fleet).await;
        succeed(&fleet, 1, &["DEL", &keys[0]]).await;
        until_checkpoint_of_first(&fleet).await;
        restore_first(&mut fleet, &copy).await;
        fleet.restart(&[], |_| {}).await;
        fleet.wipe(2);
        if accepts_loss {
            store::node::recover(fleet.config(1), true).await.unwrap();
        }
        fleet.restart(&[2, 1], |_| {}).await;
        if accepts_loss {
            return fleet.until(2, &["DBSIZE"], |reply| *reply == Reply::Integer(40)).await;
        }
        // Without a connection, n2 misses the heartbeats of both.
        fleet.until_info(2, "nodes_suspected_list", "n1,n3").await;
        assert_eq!(fleet.ask(2, &["DBSIZE"]).await, Reply::Integer(0));
        for request in
            [&["KV.REPLICA", &keys[0]][..], &["GET", "k"], &["SET", "k", "1"], &["DBSIZE"]]
        {
            assert_error(
                &fleet.ask(1, request).await,
                "UNAVAILABLE this node's data directory is a copy",
            );
        }
        fleet.begin(3).await;
        assert!(fleet.end(1).await.contains("an old copy"));
        fleet.wipe(1);
        fleet.begin(1).await;
        assert_healthy(&fleet, &[1, 2, 3], &keys[1..]).await;
        fleet.until(2, &["GET", &keys[0]], |reply| *reply == Reply::Nil).await;
    };
    tokio::join!(case(false), case(true));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_copy_is_admitted_by_all_members_together_if_they_are_empty() {
    let mut fleet = Fleet::start(3, MAJORITIES).await;
    let keys = fill(&fleet, "r:").await;
    let copy = copy_first(&mut fleet).await;
    for order in [[1, 2, 3], [3, 2, 1]] {
        restore_first(&mut fleet, &copy).await;
        fleet.restart(&[], |_| {}).await;
        fleet.wipe(2);
        fleet.wipe(3);
        fleet.restart(&order, |_| {}).await;
        assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_member_that_the_files_lack_refuses_an_old_copy_and_the_node_that_it_has_filled() {
    let lines = "default: { policy: lww, n: 2, r: 2, w: 2 }\nlimits: { reap-every-ms: 200 }";
    let mut fleet = cluster_with(lines, 3, 2).await;
    let keys = fill(&fleet, "k").await;
    let copy = copy_first(&mut fleet).await;
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    succeed(&fleet, 1, &["DEL", &keys[0]]).await;
    until_checkpoint_of_first(&fleet).await;
    restore_first(&mut fleet, &copy).await;
    fleet.restart(&[], |_| {}).await;
    fleet.wipe(2);
    fleet.restart(&[1, 2], |_| {}).await;
    fleet.until(2, &["DBSIZE"], |reply| *reply == Reply::Integer(40)).await;
    fleet.begin(3).await;
    for node in [1, 2] {
        assert!(fleet.end(node).await.contains("an old copy"));
    }
}
