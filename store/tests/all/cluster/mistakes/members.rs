//! Members that die during a change, and commands that are repeated or sent to the wrong node.

use resp::Reply;
use store::{Config, Keyspace, Policy};

use super::{
    Fleet, assert_healthy, change, cluster, cluster_with, fill, map, refused, refused_start,
};

fn replacing(dead: &str) -> impl FnOnce(&mut Config) {
    |config| config.replaces = Some(dead.to_owned())
}

#[tokio::test]
#[ignore = "slow tier"]
async fn removing_a_dead_joiner_loses_no_key_with_one_replica() {
    let fleet = cluster(4, 3).await;
    let keys = fill(&fleet, "k").await;
    fleet.ask_to_join(4, 1).await;
    fleet.until(1, &["KV.MEMBERS"], |reply| format!("{reply:?}").contains("`replaces: n4`")).await;
    change(&fleet, 1, &["REMOVE", "n4"]).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn keys_that_were_moving_to_a_dead_member_survive_its_removal() {
    for phase in ["copy", "switch"] {
        let mut fleet = cluster_with("", 4, 4).await;
        let mut keys = Vec::new();
        for key in fill(&fleet, "k").await {
            keys.extend((fleet.primaries(&key).await.0 != [4]).then_some(key));
        }
        change(&fleet, 1, &["WEIGHT", "n4", "4"]).await;
        fleet.until_info(1, "cluster_change", phase).await;
        fleet.cut_off(4, true);
        fleet.stop(4).await;
        change(&fleet, 1, &["REMOVE", "n4", "ACCEPT-LOSS"]).await;
        assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_replacement_can_accept_the_loss_that_its_refusal_names() {
    let mut fleet = cluster_with("default: { policy: lww, n: 3, r: 1, w: 1 }", 4, 3).await;
    let keys = fill(&fleet, "k").await;
    fleet.stop(3).await;
    fleet.reconfigure_one(4, replacing("n3"));
    refused_start(&fleet, 4, "`accept-loss: true`").await;
    fleet.reconfigure_one(4, |config| config.accept_loss = true);
    fleet.begin(4).await;
    assert_healthy(&fleet, &[1, 2, 4], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_member_that_dies_during_a_change_is_replaced() {
    let mut fleet = cluster(4, 3).await;
    let keys = fill(&fleet, "r:").await;
    change(&fleet, 1, &["WEIGHT", "n1", "2"]).await;
    fleet.stop(3).await;
    refused(&fleet, 1, &["REMOVE", "n3", "ACCEPT-LOSS"], "`replaces:`").await;
    fleet.reconfigure_one(4, replacing("n3"));
    fleet.begin(4).await;
    assert_healthy(&fleet, &[1, 2, 4], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn no_member_removes_the_holder_of_the_only_key() {
    let mut fleet = cluster_with("", 3, 3).await;
    super::succeed(&fleet, 1, &["SET", "only", "only"]).await;
    let (holder, others) = fleet.primaries("only").await;
    for &node in &others {
        super::until_identity_has(&fleet, node, "- default").await;
    }
    fleet.stop(holder[0]).await;
    for node in others {
        refused(&fleet, node, &["REMOVE", &format!("n{}", holder[0])], "--accept-loss").await;
    }
    fleet.begin(holder[0]).await;
    assert_healthy(&fleet, &[1, 2, 3], &["only".to_owned()]).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_repeated_cancel_does_not_revive_the_change() {
    let fleet = cluster(4, 4).await;
    let keys = fill(&fleet, "r:").await;
    change(&fleet, 1, &["LEAVE", "n4"]).await;
    fleet.cut_off(4, true);
    for node in [2, 3] {
        change(&fleet, node, &["CANCEL"]).await;
    }
    fleet.cut_off(4, false);
    assert_healthy(&fleet, &[1, 2, 3, 4], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_replacement_of_a_joiner_must_keep_quorums_overlapping() {
    let mut fleet = cluster(5, 3).await;
    let keys = fill(&fleet, "r:").await;
    fleet.ask_to_join(4, 1).await;
    fleet.reconfigure_one(5, replacing("n4"));
    fleet.reconfigure_one(5, |config| config.members[4].datacentre = "west".to_owned());
    refused_start(&fleet, 5, "would miss writes").await;
    fleet.reconfigure_one(5, |config| config.members[4].datacentre.clear());
    fleet.begin(5).await;
    assert_healthy(&fleet, &[1, 2, 3, 5], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_cluster_of_one_survives_joiners_that_fail() {
    let fleet = cluster_with("", 2, 1).await;
    std::os::unix::fs::symlink("not-mounted/volume", &fleet.config(2).data).unwrap();
    refused_start(&fleet, 2, "failed to open the data").await;
    assert_eq!(map(&fleet, 1).await.epoch, 0);
    let keys = fill(&fleet, "k").await;
    fleet.ask_to_join(2, 1).await;
    fleet.until_info(1, "nodes_down", "1").await;
    change(&fleet, 1, &["CANCEL"]).await;
    assert_healthy(&fleet, &[1], &[keys, fill(&fleet, "later").await].concat()).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn members_that_have_moved_are_found_by_members_and_joiners_with_old_files() {
    let mut fleet = cluster(4, 3).await;
    // Without the relays of the fleet, which members would take for proxies.
    let direct: Vec<_> = (1..=4).map(|node| fleet.config(node).members[node - 1].clone()).collect();
    let listed = |config: &Config| if config.join { vec![0, 3] } else { vec![0, 1, 2] };
    fleet
        .restart(&[1, 2, 3], |it| {
            it.members = listed(it).iter().map(|at| direct[*at].clone()).collect();
        })
        .await;
    let keys = fill(&fleet, "r:").await;
    change(&fleet, 1, &["WEIGHT", "n1", "2"]).await;
    fleet.stop(3).await;
    fleet.reconfigure_one(3, |config| config.members[2].peer.set_port(9003));
    // Each can find the other only through n1.
    fleet.stop(2).await;
    fleet.reconfigure_one(2, |config| config.members[1].peer.set_port(9002));
    fleet.begin(2).await;
    fleet.begin(3).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
    fleet.until(1, &["KV.MAP"], |reply| format!("{reply:?}").contains(":9003")).await;
    fleet.begin(4).await;
    assert_healthy(&fleet, &[1, 2, 3, 4], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn members_cannot_be_edited_by_a_rolling_restart() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "k").await;
    let reweigh = |config: &mut Config| config.members[0].weight = 3;
    fleet.stop(1).await;
    fleet.reconfigure_one(1, reweigh);
    refused_start(&fleet, 1, "Stop all nodes first").await;
    fleet.restart(&[1, 2, 3], reweigh).await;
    assert_healthy(&fleet, &[1, 2, 3], &keys).await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn the_survivor_of_a_lost_majority_is_recovered_offline() {
    let mut fleet = cluster(3, 3).await;
    let keys = fill(&fleet, "r:").await;
    change(&fleet, 1, &["WEIGHT", "n1", "2"]).await;
    fleet.restart(&[1], |_| {}).await;
    refused(&fleet, 1, &["REMOVE", "n2", "ACCEPT-LOSS"], "`schism store recover`").await;
    fleet.restart(&[2], |_| {}).await;
    fleet.reconfigure_one(1, |config| {
        config.members.truncate(1);
        config
            .keyspaces
            .insert("r".to_owned(), Keyspace { policy: Policy::Register, ..Keyspace::default() });
    });
    let recover = async |fleet: &Fleet| store::node::recover(fleet.config(1), true).await;
    let why = recover(&fleet).await.unwrap_err().to_string();
    assert!(why.contains("`n2` is running"), "{why}");
    fleet.stop(2).await;
    assert_eq!(recover(&fleet).await.unwrap().len(), 2);
    fleet.begin(1).await;
    assert_healthy(&fleet, &[1], &keys).await;
    fleet.begin(2).await;
    assert!(fleet.end(2).await.contains("is not a member"));
    assert_eq!(fleet.ask(1, &["DBSIZE"]).await, Reply::Integer(40));

    // The recovery is repeated with the member that has turned up.
    let second = fleet.config(2).members[1].clone();
    let keyspaces = fleet.config(1).keyspaces.clone();
    fleet
        .restart(&[], |it| {
            (it.members, it.keyspaces) =
                (vec![it.members[0].clone(), second.clone()], keyspaces.clone());
        })
        .await;
    for node in [2, 1] {
        store::node::recover(fleet.config(node), true).await.unwrap();
        fleet.begin(node).await;
    }
    assert_healthy(&fleet, &[1, 2], &keys).await;
}
