//! Files without `default`, whose other keys would have one replica.

use resp::Reply;

use crate::cluster::fleet::{Fleet, MAJORITIES, bulk};

fn is_refused(reply: &Reply) -> bool {
    matches!(reply, Reply::Error(it) if it.starts_with("ERR this key is in no named keyspace"))
}

#[tokio::test]
async fn keys_outside_the_keyspaces_can_only_be_read_and_deleted_until_they_get_more_replicas() {
    let mut fleet = Fleet::start(3, MAJORITIES).await;
    let keys = ["a", "b", "c", "d", "e", "f"];
    for key in keys {
        fleet.until(1, &["SET", key, "1"], |it| *it == Reply::OK).await;
    }
    fleet.restart(&[1, 2, 3], |config| config.default = None).await;
    for node in 1..=3 {
        fleet.until(node, &["SET", "r:k", "1"], |it| *it == Reply::OK).await;
        for key in keys {
            fleet.until(node, &["GET", key], |it| *it == bulk("1")).await;
            for write in [
                &["SET", key, "2"][..],
                &["SET", key, "2", "EX", "100"],
                &["MSET", key, "2", "x:k", "2"],
                &["KV.PUT", key, "2"],
            ] {
                let reply = fleet.ask(node, write).await;
                assert!(is_refused(&reply), "n{node} {write:?}: {reply:?}");
            }
        }
    }
    fleet.until(2, &["DEL", "a"], |it| *it == Reply::Integer(1)).await;
    assert_eq!(fleet.ask(3, &["GET", "a"]).await, Reply::Nil);

    let alter = ["KV.CHANGE", "ALTER-KEYSPACE", "default", "{ n: 3, r: 2, w: 2 }"];
    fleet.until(1, &alter, |it| matches!(it, Reply::Bulk(_))).await;
    fleet.until(3, &["SET", "a", "3"], |it| *it == Reply::OK).await;
}

#[tokio::test]
async fn a_single_node_needs_no_default() {
    let mut fleet = Fleet::prepare(1, "").await;
    fleet.restart(&[1], |config| config.default = None).await;
    fleet.until(1, &["SET", "a", "1"], |it| *it == Reply::OK).await;
}
