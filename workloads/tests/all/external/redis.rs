//! Tests the clients of Redis and Redis Cluster.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use checker::Function;
use workloads::Speaks;

use super::{connect, invoke};
use crate::fake::{Fake, say};

const PRIMARY: &str = "*1\r\n$6\r\nmaster\r\n";

#[tokio::test]
async fn a_write_fails_only_if_redis_rejected_the_command() {
    for (error, outcome) in [
        ("OOM command not allowed", "fail"),
        ("NOPERM no permissions", "fail"),
        ("BUSY running a script", "fail"),
        ("READONLY replica", "fail"),
        ("CLUSTERDOWN", "fail"),
        ("ERR unknown command 'SET'", "fail"),
        ("ERR upstream timed out", "info"),
        ("BUSYKEY is another word", "info"),
    ] {
        let server = Fake::start(move |_, words| match words[0].as_str() {
            "SET" => say(&format!("-{error}\r\n")),
            _ => say(PRIMARY),
        })
        .await;
        for protocol in [Speaks::Redis, Speaks::RedisCluster] {
            let mut client = connect(protocol, "register", server.address).await;
            assert_eq!(invoke(&mut *client, Function::Write).await, format!("{outcome} {error}"));
        }
    }
}

#[tokio::test]
async fn a_demoted_primary_answers_no_reads() {
    for (workload, f) in
        [("register", Function::Read), ("append", Function::Txn), ("cas-register", Function::Cas)]
    {
        let is_primary = AtomicBool::new(true);
        let server = Fake::start(move |_, words| match words[0].as_str() {
            "ROLE" if is_primary.swap(false, SeqCst) => say(PRIMARY),
            "ROLE" => say("*1\r\n$5\r\nslave\r\n"),
            "GET" => say("$-1\r\n"),
            "EVAL" => say(":0\r\n"),
            "EXEC" => say("*1\r\n*0\r\n"),
            _ => say("+OK\r\n"),
        })
        .await;
        let mut client = connect(Speaks::Redis, workload, server.address).await;
        assert_eq!(invoke(&mut *client, f).await, "fail READONLY it is a replica");
        assert!(client.is_elsewhere());
    }
}

#[tokio::test]
async fn a_cluster_replica_answers_only_replica_reads() {
    let primary = Fake::start(|_, _| say("$1\r\n2\r\n")).await;
    let is_read_only = AtomicBool::new(false);
    let replica = Fake::start(move |_, words| match words[0].as_str() {
        "GET" if is_read_only.load(SeqCst) => say("$1\r\n1\r\n"),
        "GET" => say(&format!("-MOVED 1 {}\r\n", primary.address)),
        mode => {
            is_read_only.store(mode == "READONLY", SeqCst);
            say("+OK\r\n")
        }
    })
    .await;
    let mut client = connect(Speaks::RedisCluster, "register", replica.address).await;
    assert_eq!(invoke(&mut *client, Function::ReadReplica).await, "ok 1");
    assert_eq!(invoke(&mut *client, Function::Read).await, "ok 2");
}

#[tokio::test]
async fn only_a_node_of_another_shard_is_no_replica() {
    let primary = Fake::start(|_, _| say("$-1\r\n")).await;
    for (error, is_other_shard) in
        [(format!("MOVED 1 {}", primary.address), true), ("CLUSTERDOWN".into(), false)]
    {
        let server = Fake::start(move |_, words| match words[0].as_str() {
            "GET" => say(&format!("-{error}\r\n")),
            _ => say("+OK\r\n"),
        })
        .await;
        let mut client = connect(Speaks::RedisCluster, "register", server.address).await;
        let outcome = invoke(&mut *client, Function::ReadReplica).await;
        assert_eq!(outcome.starts_with("fail NOTREPLICA"), is_other_shard, "{outcome}");
        assert_eq!(client.is_usable(), is_other_shard);
    }
}
