//! Tests of a cluster in two data centres: where answers count, and what an outage of one changes.

use resp::Reply;
use store::Level;

use super::fleet::{Fleet, MAJORITIES, assert_error, bulk};

/// The nodes of each data centre.
const EAST: [usize; 3] = [1, 2, 3];
const WEST: [usize; 3] = [4, 5, 6];

/// Three nodes in each data centre, with three replicas there, and quorums of this level.
async fn start(level: Level) -> Fleet {
    let mut fleet = Fleet::prepare(6, MAJORITIES).await;
    fleet.reconfigure(|config| {
        for (member, centre) in config.members.iter_mut().zip([["east"; 3], ["west"; 3]].concat()) {
            centre.clone_into(&mut member.datacentre);
        }
        for keyspace in config.keyspaces.values_mut() {
            (keyspace.r, keyspace.w) = (level, level);
        }
    });
    for node in 1..=6 {
        fleet.begin(node).await;
    }
    fleet.until_settled(&[EAST, WEST].concat()).await;
    fleet
}

#[tokio::test]
async fn a_local_quorum_does_not_need_the_other_data_centre_which_follows_later() {
    let mut fleet = start(Level::LocalQuorum).await;
    for node in WEST {
        fleet.stop(node).await;
    }
    for key in ["r:k", "s:k", "l:k"] {
        assert_eq!(fleet.ask(1, &["SET", key, "v"]).await, Reply::OK, "{key}");
        assert_eq!(fleet.ask(2, &["GET", key]).await, bulk("v"), "{key}");
        // Another key, because an uncertain write may still take effect after the last one.
        let other = format!("{key}2");
        for level in ["QUORUM", "EACH_QUORUM"] {
            let write = ["KV.PUT", &other, "w", "W", level];
            assert_error(&fleet.ask(3, &write).await, "UNCERTAIN");
            assert_error(&fleet.ask(3, &["KV.GET", &other, "R", level]).await, "UNAVAILABLE");
        }
        assert_eq!(fleet.ask(1, &["SET", key, "last"]).await, Reply::OK, "{key}");
    }
    for node in WEST {
        fleet.begin(node).await;
    }
    fleet.until_settled(&[EAST, WEST].concat()).await;
    for key in ["r:k", "l:k"] {
        fleet.until(5, &["GET", key], |reply| *reply == bulk("last")).await;
    }
}

#[tokio::test]
async fn a_quorum_of_all_is_read_in_either_data_centre() {
    let fleet = start(Level::Quorum).await;
    for round in 0..40 {
        let (writer, reader) = (1 + round % 6, 1 + (round * 5 + 3) % 6);
        let value = round.to_string();
        assert_eq!(fleet.ask(writer, &["SET", "r:k", &value]).await, Reply::OK);
        assert_eq!(fleet.ask(reader, &["GET", "r:k"]).await, bulk(&value), "round {round}");
    }
}
