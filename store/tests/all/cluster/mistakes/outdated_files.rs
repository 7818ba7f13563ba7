//! Nodes whose files are from before a change, and whose directories have forgotten it.

use resp::Reply;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{
    Fleet, assert_healthy, change, cluster_with, eventually, fill, identity, succeed,
    until_outvoted,
};
use crate::cluster::fleet::{bulk, text};
use crate::cluster::wire::Wire;

const LWW: &str = "default: { policy: lww, n: 2, r: 2, w: 1 }";
const REGISTER: &str = "{ policy: register, n: 2, r: 2, w: 2 }";

/// Stops all nodes, and starts n1 and n2 with empty disks.
async fn replace_two_disks(fleet: &mut Fleet) {
    fleet.restart(&[], |_| {}).await;
    for node in [1, 2] {
        fleet.wipe(node);
        fleet.begin(node).await;
    }
}

/// Writes 8 keys with each prefix through n1: `value`, or else the key.
async fn write(fleet: &Fleet, prefixes: &[&str], value: Option<&str>) -> Vec<String> {
    let keys = prefixes.iter().flat_map(|prefix| (0..8).map(move |it| format!("{prefix}{it}")));
    let keys: Vec<String> = keys.collect();
    for key in &keys {
        succeed(fleet, 1, &["KV.PUT", key, value.unwrap_or(key)]).await;
    }
    keys
}

/// Starts n3, and waits until the others use its map. They accept no clients while they reopen.
async fn reunite(fleet: &mut Fleet) {
    fleet.begin(3).await;
    for node in [1, 2] {
        super::until_identity_has(fleet, node, "\nmap:").await;
        let ping = async || {
            let mut stream = TcpStream::connect(fleet.client(node)).await?;
            stream.write_all(b"PING\r\n").await?;
            stream.read_u8().await
        };
        eventually("the reopened node", ping).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn writes_of_new_disks_move_to_the_keyspaces_that_their_files_lack() {
    let siblings = "{ policy: siblings, n: 3, r: 2, w: 2 }";
    // With these settings, some writes are only in hints.
    let default = "default: { policy: lww, n: 1, r: 1, w: 1, quorum: sloppy }";
    let mut fleet =
        cluster_with(&format!("{default}\nkeyspaces: {{ gone: {siblings} }}"), 3, 3).await;
    for words in [
        &["ADD-KEYSPACE", "r", REGISTER][..],
        &["ADD-KEYSPACE", "s", siblings],
        &["DROP-KEYSPACE", "gone"],
    ] {
        change(&fleet, 1, words).await;
        assert_healthy(&fleet, &[1, 2, 3], &[]).await;
    }
    write(&fleet, &["r:", "r:", "gone:"], Some("old")).await;
    replace_two_disks(&mut fleet).await;
    let keys = write(&fleet, &["k", "r:", "s:", "gone:"], None).await;
    for value in ["milk", "tea"] {
        succeed(&fleet, 1, &["KV.PUT", "gone:both", value]).await;
    }
    reunite(&mut fleet).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    let set_aside = String::from_utf8(fleet.files(1, "resp").concat()).unwrap();
    assert!(set_aside.contains("milk") && set_aside.contains("tea"), "{set_aside}");
}

#[tokio::test]
#[ignore = "slow tier"]
async fn writes_of_new_disks_win_over_older_ones_on_a_member_that_their_files_lack() {
    let single = "{ policy: register, n: 1, r: 1, w: 1 }";
    let mut fleet =
        cluster_with(&format!("{LWW}\nkeyspaces: {{ r: {REGISTER}, one: {single} }}"), 3, 2).await;
    fleet.reconfigure_one(3, |config| config.members[2].weight = 4);
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &[]).await;
    write(&fleet, &["k", "r:", "one:"].repeat(3), Some("old")).await;
    replace_two_disks(&mut fleet).await;
    let keys = write(&fleet, &["k", "r:", "one:"], None).await;
    // n3 does not reach n2, which must learn of the map from n1.
    let wire = Wire::to(fleet.config(2).members[1].peer).await;
    wire.set_cut(true);
    fleet.reconfigure_one(3, |config| config.members[1].peer = wire.address);
    reunite(&mut fleet).await;
    wire.set_cut(false);
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    succeed(&fleet, 3, &["SET", "r:0", "later"]).await;
    fleet.restart(&[1, 2, 3], |_| {}).await;
    fleet.until(1, &["GET", "r:0"], |reply| *reply == bulk("later")).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn an_old_snapshot_is_not_taken_for_a_new_disk() {
    let mut fleet = cluster_with("default: { policy: register, n: 1, r: ALL, w: ALL }", 2, 1).await;
    write(&fleet, &["k"], Some("old")).await;
    let files = std::fs::read_dir(&fleet.config(1).data).unwrap().map(|it| it.unwrap().path());
    let files = files.filter(|path| !path.ends_with("LOCK") && !path.ends_with("SEAL"));
    let snapshot: Vec<_> =
        files.filter_map(|path| Some((std::fs::read(&path).ok()?, path))).collect();
    // A second data centre takes no records from n1, so no checkpoint tells the age of the snapshot.
    fleet.reconfigure_one(2, |config| {
        config.members[1].datacentre = "west".to_owned();
        config.members[0].datacentre = "east".to_owned();
    });
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    let keys = write(&fleet, &["k"], None).await;
    fleet.stop(1).await;
    // A real snapshot would have a valid seal.
    std::fs::remove_file(fleet.config(1).data.join("SEAL")).unwrap();
    for (bytes, path) in snapshot {
        std::fs::write(path, bytes).unwrap();
    }
    fleet.begin(1).await;
    super::until_identity_has(&fleet, 1, "\nmap:").await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn new_disks_that_missed_an_offline_edit_yield_to_one_member_and_keep_their_writes() {
    let mut fleet = cluster_with(&format!("{LWW}\nkeyspaces: {{ r: {REGISTER} }}"), 3, 3).await;
    let keyspaces = fleet.config(3).keyspaces.clone();
    fleet.restart(&[], |it| it.keyspaces.retain(|_, _| it.node == "n3")).await;
    replace_two_disks(&mut fleet).await;
    let keys = write(&fleet, &["r:"], None).await;
    fleet.begin(3).await;
    for node in [1, 2] {
        until_outvoted(&fleet, node).await;
        fleet.stop(node).await;
        fleet.reconfigure_one(node, |config| config.keyspaces.clone_from(&keyspaces));
        fleet.begin(node).await;
    }
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn nodes_that_all_lose_their_identity_keep_their_map() {
    let mut fleet = cluster_with("", 3, 2).await;
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &[]).await;
    let keys = fill(&fleet, "k").await;
    fleet.restart(&[], |it| std::fs::remove_file(it.data.join("identity.yaml")).unwrap()).await;
    fleet.swap_disks(1, 2);
    super::refused_start(&fleet, 1, "belongs to node `n2`").await;
    fleet.swap_disks(1, 2);
    fleet.restart(&[1, 2], |_| {}).await;
    assert_eq!(super::map(&fleet, 1).await.members.len(), 3);
    for key in &keys {
        assert_ne!(fleet.ask(1, &["GET", key]).await, Reply::Nil);
    }
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_recovery_takes_from_an_unedited_file_only_the_quorums_that_it_needs() {
    let mut fleet = cluster_with("", 2, 2).await;
    change(&fleet, 1, &["ALTER-KEYSPACE", "default", REGISTER]).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    let keys = fill(&fleet, "k").await;
    fleet.restart(&[], |config| config.members.truncate(1)).await;
    store::node::recover(fleet.config(1), true).await.unwrap();
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1], &keys).await;
    assert!(text(fleet.ask(1, &["KV.KEYSPACES"]).await).contains("register"));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_first_node_with_its_first_file_stops_serving_when_dialled_and_keeps_its_writes() {
    for loses_identity in [false, true] {
        let mut fleet = cluster_with("default: { policy: register, n: 1, r: 1, w: 1 }", 3, 3).await;
        write(&fleet, &["a", "b", "c"].repeat(3), Some("old")).await;
        super::until_identity_has(&fleet, 2, "boots:").await;
        fleet.restart(&[], |_| {}).await;
        fleet.wipe(1);
        fleet.reconfigure_one(1, |config| config.members.truncate(1));
        fleet.begin(1).await;
        let keys = write(&fleet, &["a", "b", "c"], None).await;
        fleet.begin(2).await;
        fleet.begin(3).await;
        for request in [&["GET", "a0"][..], &["SET", "probe", "1"]] {
            fleet.until(1, request, |reply| format!("{reply:?}").contains("`members:`")).await;
        }
        fleet.stop(1).await;
        if loses_identity {
            std::fs::remove_file(fleet.config(1).data.join("identity.yaml")).unwrap();
        }
        let others = fleet.config(2).members[1..].to_vec();
        fleet.reconfigure_one(1, |config| config.members.extend(others));
        fleet.begin(1).await;
        assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_file_that_is_corrected_before_the_cluster_returns_loses_no_write() {
    let mut fleet = cluster_with("default: { policy: register, n: 1, r: 1, w: 1 }", 2, 1).await;
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    change(&fleet, 1, &["ADD-KEYSPACE", "r", REGISTER]).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    write(&fleet, &["k", "r:"].repeat(3), Some("old")).await;
    fleet.restart(&[], |_| {}).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    let keys = write(&fleet, &["k", "r:"], None).await;
    fleet.restart(&[2], |_| {}).await;
    let other = fleet.config(2).members[1].clone();
    fleet.reconfigure_one(1, |config| {
        config.members.push(other);
        config.keyspaces.insert("r".to_owned(), serde_yaml::from_str(REGISTER).unwrap());
    });
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn survivors_with_equal_files_recover_whichever_files_they_last_started_with() {
    let mut fleet = cluster_with("", 4, 4).await;
    change(&fleet, 1, &["ALTER-KEYSPACE", "default", "{ policy: register, n: 4, r: 2, w: 3 }"])
        .await;
    assert_healthy(&fleet, &[1, 2, 3, 4], &[]).await;
    let keys = fill(&fleet, "k").await;
    fleet.stop(1).await;
    fleet.reconfigure_one(1, |config| {
        config.default.get_or_insert_default().policy = store::Policy::Register;
    });
    fleet.begin(1).await;
    fleet
        .restart(&[], |config| {
            config.members.truncate(2);
            config.default = serde_yaml::from_str("{ policy: lww, n: 2, r: 2, w: 2 }").unwrap();
        })
        .await;
    for node in [1, 2] {
        store::node::recover(fleet.config(node), true).await.unwrap();
        fleet.begin(node).await;
    }
    assert_healthy(&fleet, &[1, 2], &keys).await;
    assert!(text(fleet.ask(1, &["KV.KEYSPACES"]).await).contains("register"));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn an_online_change_of_a_node_that_serves_apart_ends_no_member() {
    // Its epoch becomes higher than that of a cluster of two, and lower than that of three.
    for nodes in [&[1, 2][..], &[1, 2, 3]] {
        let mut fleet = cluster_with("", nodes.len(), 1).await;
        for &node in &nodes[1..] {
            fleet.begin(node).await;
            assert_healthy(&fleet, &nodes[..node], &[]).await;
        }
        fleet.restart(&[], |_| {}).await;
        fleet.wipe(1);
        fleet.begin(1).await;
        change(&fleet, 1, &["ADD-KEYSPACE", "r", "{ policy: register, n: 1, r: 1, w: 1 }"]).await;
        let mut keys = write(&fleet, &["r:"], None).await;
        fleet.begin(2).await;
        if nodes.len() == 2 {
            fleet.until(1, &["GET", "k"], |reply| format!("{reply:?}").contains("salvage")).await;
            fleet.stop(1).await;
            fleet.wipe(1);
            fleet.begin(1).await;
            keys.clear();
        } else {
            fleet.begin(3).await;
            fleet.until_info(2, "nodes_connected", "2").await;
        }
        assert_healthy(&fleet, nodes, &keys).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn an_old_copy_is_refused_however_much_it_has_reaped_by_itself() {
    let mut fleet = cluster_with("", 2, 1).await;
    fill(&fleet, "k").await;
    fleet.stop(1).await;
    let copy = tempfile::tempdir().unwrap();
    for file in std::fs::read_dir(&fleet.config(1).data).unwrap().map(Result::unwrap) {
        std::fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
    }
    fleet.restart(&[1, 2], |_| {}).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    fleet.restart(&[], |config| config.limits.reap_every_ms = 10).await;
    let removals = |fleet: &Fleet| {
        let identity: serde_yaml::Value = serde_yaml::from_str(&identity(fleet, 1)).unwrap();
        identity["checkpoint"]["removals"].as_u64().unwrap()
    };
    let of_original = removals(&fleet);
    fleet.wipe(1);
    fleet.fill(1, copy.path());
    fleet.begin(1).await;
    while removals(&fleet) < of_original {
        succeed(&fleet, 1, &["SET", "other", "1"]).await;
        succeed(&fleet, 1, &["DEL", "other"]).await;
        fleet.until_info(1, "tombstones", "0").await;
    }
    fleet.begin(2).await;
    assert!(fleet.end(1).await.contains("an old copy"));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_that_was_started_without_join_can_still_join() {
    let mut fleet = cluster_with("", 2, 1).await;
    let keys = fill(&fleet, "k").await;
    fleet.reconfigure_one(2, |config| config.join = false);
    fleet.begin(2).await;
    fleet.stop(2).await;
    fleet.reconfigure_one(2, |config| config.join = true);
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn two_nodes_that_were_started_without_join_refuse_writes_until_they_join() {
    let mut fleet = cluster_with(&LWW.replace("w: 1", "w: 1, quorum: sloppy"), 4, 2).await;
    let keys = fill(&fleet, "k").await;
    let members: Vec<_> =
        (1..=4).map(|node| fleet.config(node).members[node - 1].clone()).collect();
    fleet.restart(&[], |_| {}).await;
    for node in [3, 4] {
        fleet.reconfigure_one(node, |it| (it.join, it.members) = (false, members.clone()));
        fleet.begin(node).await;
    }
    // While the members are down, the two cannot know that they are none.
    fleet.until(3, &["SET", "probe", "1"], |reply| *reply == Reply::OK).await;
    let early = ["a", "b", "c", "d", "e", "f"].map(String::from);
    for key in &early {
        succeed(&fleet, 3, &["SET", key, key]).await;
    }
    fleet.begin(1).await;
    fleet.begin(2).await;
    for node in [3, 4] {
        fleet
            .until(node, &["SET", "probe", "1"], |it| format!("{it:?}").contains("`join: true`"))
            .await;
    }
    for node in [3, 4] {
        fleet.stop(node).await;
        fleet.reconfigure_one(node, |config| config.join = true);
    }
    for node in [3, 4] {
        fleet.begin(node).await;
        assert_healthy(&fleet, &[1, 2, 3, 4][..node], &keys).await;
    }
    for key in &early {
        fleet.until(1, &["GET", key], |reply| *reply == bulk(key)).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_deletes_of_a_wiped_node_that_serves_alone_reach_its_cluster() {
    let mut fleet = cluster_with("", 2, 1).await;
    fleet.begin(2).await;
    assert_healthy(&fleet, &[1, 2], &[]).await;
    let deleted = write(&fleet, &["a", "b"], Some("old")).await;
    fleet.restart(&[], |_| {}).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    for key in &deleted {
        succeed(&fleet, 1, &["KV.DEL", key]).await;
    }
    // Every start begins with a reaping pass.
    fleet.restart(&[1], |_| {}).await;
    let keys = fill(&fleet, "k").await;
    fleet.begin(2).await;
    super::until_identity_has(&fleet, 1, "\nmap:").await;
    assert_healthy(&fleet, &[1, 2], &keys).await;
    for key in &deleted {
        fleet.until(2, &["GET", key], |reply| *reply == Reply::Nil).await;
    }
}
