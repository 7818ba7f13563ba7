//! Tests the clients of Redis and Redis Cluster.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use checker::Function;
use workloads::Protocol;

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
        for protocol in [Protocol::Redis, Protocol::RedisCluster] {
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
        let mut client = connect(Protocol::Redis, workload, server.address).await;
        assert_eq!(invoke(&mut *client, f).await, "fail READONLY it is a replica");
        assert!(client.should_switch_node());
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
    let mut client = connect(Protocol::RedisCluster, "register", replica.address).await;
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
        let mut client = connect(Protocol::RedisCluster, "register", server.address).await;
        let outcome = invoke(&mut *client, Function::ReadReplica).await;
        assert_eq!(outcome.starts_with("fail NOTREPLICA"), is_other_shard, "{outcome}");
        assert_eq!(client.is_usable(), is_other_shard);
    }
}

/// Starts a server that redirects every write with `error`, and answers `CLUSTER` commands with `about`, if any.
async fn redirecting(error: String, about: Option<String>) -> Fake {
    Fake::start(move |_, words| match (words[0].as_str(), &about) {
        ("ROLE", _) => say(PRIMARY),
        ("MULTI", _) => say("+OK\r\n"),
        ("CLUSTER", Some(text)) => say(&format!("${}\r\n{text}\r\n", text.len())),
        ("CLUSTER", None) => say("-NOPERM\r\n"),
        _ => say(&format!("-{error}\r\n")),
    })
    .await
}

#[tokio::test]
async fn a_redirection_is_followed_however_it_names_its_destination() {
    let owner = Fake::start(|_, _| say("+OK\r\n")).await;
    let port = owner.address.port();
    let nodes = format!(
        "a :1@2 myself,master - 0 0 1 connected 0-4 6 [6->-b]\nb {}@2,name master - 0 0 2 connected 5 7-9\n",
        owner.address
    );
    for (error, nodes) in [
        (format!("MOVED 5 localhost:{port}"), None),
        (format!("MOVED 5 :{port}"), None),
        (format!("ASK 6 {}", owner.address), None),
        ("MOVED 5 ?:1".to_owned(), Some(&nodes)),
        ("MOVED 8 :1".to_owned(), Some(&nodes)),
        ("ASK 6 localhost:1".to_owned(), Some(&nodes)),
    ] {
        let server = redirecting(error.clone(), nodes.cloned()).await;
        let mut client = connect(Protocol::RedisCluster, "register", server.address).await;
        assert_eq!(invoke(&mut *client, Function::Write).await, "ok 7", "{error}");
        let requests = owner.requests();
        let was_asking = requests.iter().rev().nth(1).is_some_and(|it| it[0] == "ASKING");
        assert_eq!(was_asking, error.starts_with("ASK"), "{error}");
    }
}

#[tokio::test]
async fn a_redirection_that_cannot_be_followed_is_a_failure_of_the_client() {
    let shards = |count: u8| Some(format!("cluster_size:{count}\r\n"));
    let mapped = Some("a 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-4\n".to_owned());
    // It keeps its port, and refuses connections.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let closed = socket.local_addr().unwrap().to_string();
    for (protocol, workload, f, endpoint, about, is_broken) in [
        (Protocol::RedisCluster, "register", Function::Write, "?:1", None, true),
        (Protocol::RedisCluster, "register", Function::Write, ":0", None, false),
        (Protocol::RedisCluster, "register", Function::Write, &closed, mapped, true),
        (
            Protocol::RedisCluster,
            "register",
            Function::Write,
            &closed,
            Some("b 127.0.0.1:9@2 master\n".to_owned()),
            false,
        ),
        (Protocol::RedisCluster, "register", Function::Write, &closed, None, true),
        (Protocol::Redis, "register", Function::Write, "127.0.0.1:1", shards(3), true),
        (Protocol::Redis, "append", Function::Txn, "127.0.0.1:1", shards(3), true),
        (Protocol::Redis, "register", Function::Write, "127.0.0.1:1", shards(1), false),
    ] {
        let server = redirecting(format!("MOVED 5 {endpoint}"), about).await;
        let mut client = connect(protocol, workload, server.address).await;
        let outcome = invoke(&mut *client, f).await;
        assert!(outcome.starts_with("fail"), "{outcome}");
        assert_eq!(client.fatal_error().is_some(), is_broken, "{workload}: {outcome}");
    }
}
