//! The expectations of Redis libraries: deletes last, pipelines keep their order, and scans stay cheap.

use resp::Reply;

use super::applications::play;
use super::fleet::{Fleet, array, assert_error, bulk, eventually, text, version_and_values};

/// Quorums that do not overlap, and no hints.
const WEAK: &str = "limits: { hint-bytes: 1 }
keyspaces:
  lww: { policy: lww, n: 3, r: 1, w: 1 }
  register: { policy: register, n: 3, r: 1, w: 1 }
  sloppy: { policy: register, n: 3, r: 1, w: 1, quorum: sloppy }
  siblings: { policy: siblings, n: 3, r: 1, w: 1 }";

#[tokio::test]
#[ignore = "slow tier"]
async fn a_delete_on_one_side_of_a_partition_removes_earlier_writes_of_the_other() {
    let fleet = Fleet::start(3, WEAK).await;
    let keys = ["lww:k", "register:k", "sloppy:k"];
    // n3 started last, so its tags are the highest.
    fleet.cut_off(1, true);
    for key in keys {
        assert_eq!(fleet.ask(3, &["SET", key, "v"]).await, Reply::OK);
        assert_eq!(fleet.ask(1, &["DEL", key]).await, Reply::Integer(0));
    }
    fleet.cut_off(1, false);
    fleet.until_equal(&[1, 2, 3]).await;
    for key in keys {
        assert_eq!(fleet.ask(3, &["GET", key]).await, Reply::Nil, "{key}");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_delete_removes_writes_that_its_coordinator_has_not_received_yet() {
    let fleet = Fleet::start(3, &WEAK.replace("hint-bytes: 1", "deadline-ms: 4000")).await;
    for keyspace in ["lww", "register", "sloppy", "siblings"] {
        for key in (0..30).map(|number| format!("{keyspace}:{number}")) {
            assert_eq!(fleet.ask(3, &["SET", &key, "v"]).await, Reply::OK);
            assert!(matches!(fleet.ask(2, &["DEL", &key]).await, Reply::Integer(_)));
        }
    }
    fleet.until_equal(&[1, 2, 3]).await;
    assert_eq!(fleet.ask(1, &["DBSIZE"]).await, Reply::Integer(0));
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_pipeline_releases_a_lock_only_after_the_write_before_it_unless_it_is_unordered() {
    let lines = "default: { policy: consensus, n: 3, r: 2, w: 2 }
keyspaces: { slow: { policy: lww, n: 3, r: 1, w: 3 } }";
    let fleet = Fleet::start(3, lines).await;
    for (mode, is_ordered) in [("ORDERED", true), ("UNORDERED", false)] {
        // The write waits for n3 until it fails. A stall of the machine can spoil an attempt.
        let attempt = async || {
            fleet.until(1, &["SET", "lock", "held"], |it| *it == Reply::OK).await;
            fleet.until(1, &["SET", "slow:k", "old"], |it| *it == Reply::OK).await;
            fleet.cut_off(3, true);
            let failures = fleet.count(1, "quorum_failures").await;
            let pipeline = [
                vec!["CLIENT", "PIPELINE", mode],
                vec!["SET", "slow:k", "new"],
                vec!["DEL", "lock"],
            ];
            let observe = async {
                fleet
                    .until(2, &["KV.REPLICA", "lock"], |it| {
                        version_and_values(it.clone()).1.is_empty()
                    })
                    .await;
                fleet.count(1, "quorum_failures").await > failures
            };
            let (replies, has_write_ended) =
                tokio::join!(fleet.ask_together(1, &pipeline), observe);
            fleet.cut_off(3, false);
            assert!(has_write_ended || !is_ordered, "the lock was released first: {replies:?}");
            if has_write_ended == is_ordered { Ok(()) } else { Err(replies) }
        };
        eventually(mode, attempt).await;
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_scan_among_reaped_keys_is_bounded_and_misses_nothing() {
    let fleet = Fleet::start(1, "sync: never\nlimits: { reap-every-ms: 50 }").await;
    // Too few for the engine to drop their tombstones.
    let keys: Vec<String> = (0..1000).map(|number| format!("k{number}")).collect();
    let lifetime = |key: &str| if key.len() == 2 { "1000000" } else { "1" };
    let writes: Vec<_> =
        keys.iter().map(|key| vec!["SET", key, "v", "PX", lifetime(key)]).collect();
    fleet.ask_together(1, &writes).await;
    fleet.until(1, &["DBSIZE"], |it| *it == Reply::Integer(10)).await;
    let (mut cursor, mut found, mut calls) = ("0".to_owned(), Vec::new(), 0);
    while calls == 0 || cursor != "0" {
        let [next, page] = array(fleet.ask(1, &["SCAN", &cursor]).await).try_into().unwrap();
        found.extend(array(page).into_iter().map(text));
        (cursor, calls) = (text(next), calls + 1);
    }
    found.sort();
    assert_eq!(found, keys[..10]);
    assert!(calls >= 20, "{calls} calls have passed all removed keys");
}

#[tokio::test]
async fn requests_beyond_the_limits_get_an_error_that_names_them() {
    let fleet = Fleet::start(1, "limits: { pair-bytes: 50000000 }").await;
    let long = "v".repeat(9 << 20);
    let replies = fleet.ask_together(1, &[vec!["SET", "k", &long], vec!["ECHO", "open"]]).await;
    assert_error(&replies[0], "TOOBIG");
    assert_eq!(replies[1], bulk("open"));
    let script = "EVALSHA abc 1 k -> ERR unknown command 'EVALSHA': scripts are not supported. To release a lock
SET k v PX 9223372036854775807 -> ERR invalid expire time
CLIENT PIPELINE fast -> ERR syntax";
    play(&fleet, 1, "k", script).await;
    fleet.until_info(1, "redis_version", "7.0.0").await;
}

#[tokio::test]
async fn a_pipeline_is_executed_although_its_client_closes_without_reading() {
    let fleet = Fleet::start(
        1,
        "default: { policy: consensus, n: 1, r: 1, w: 1 }\nlimits: { deadline-ms: 30000 }",
    )
    .await;
    fleet.ask(1, &["SET", "large", &"x".repeat(9000)]).await;
    // The replies need several writes, of which the second fails.
    let pipeline = "GET large\r\nINCR n\r\n".repeat(40);
    let mut client = std::net::TcpStream::connect(fleet.client(1)).unwrap();
    std::io::Write::write_all(&mut client, pipeline.as_bytes()).unwrap();
    drop(client);
    fleet.until(1, &["GET", "n"], |reply| *reply == Reply::bulk("40")).await;
}
