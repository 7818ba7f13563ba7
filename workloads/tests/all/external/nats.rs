//! Tests which replies the client of NATS JetStream accepts, and from which server.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;

use checker::Function;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use workloads::Protocol;

use super::{TIMEOUT, connect, invoke};

/// A script: the replies to each kind of request, in order. `INBOX` stands for the reply subject.
type Script = BTreeMap<&'static str, Vec<String>>;

const PUBLISH: &str = "schism.";
const INFO: &str = "$JS.API.STREAM.INFO";
const NAMES: &str = "$JS.API.STREAM.NAMES";
const CREATE: &str = "$JS.API.CONSUMER.CREATE";
const PULL_N1: &str = "$JS.API.CONSUMER.MSG.NEXT.schism.on-n1";

/// Serves one connection as the server n1.
async fn serve(listener: TcpListener, mut script: Script) -> io::Result<()> {
    let (reader, mut writer) = listener.accept().await?.0.into_split();
    let info = json!({ "server_name": "n1", "server_id": "ID", "client_id": 5 });
    writer.write_all(format!("INFO {info}\r\n").as_bytes()).await?;
    let mut lines = BufReader::new(reader).lines();
    while let Some(line) = lines.next_line().await? {
        if let ["PUB", subject, inbox, _] = line.split(' ').collect::<Vec<_>>()[..] {
            let (_, replies) = script.iter_mut().find(|(it, _)| subject.starts_with(*it)).unwrap();
            if !replies.is_empty() {
                writer.write_all(replies.remove(0).replace("INBOX", inbox).as_bytes()).await?;
            }
        }
    }
    Ok(())
}

async fn start(script: impl Into<Script>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(serve(listener, script.into()));
    address
}

async fn outcome(f: Function, script: impl Into<Script>) -> String {
    invoke(&mut *connect(Protocol::Nats, "set", start(script).await).await, f).await
}

fn reply(body: &Json) -> String {
    format!("MSG INBOX 1 {}\r\n{body}\r\n", body.to_string().len())
}

fn status(code: u16) -> String {
    format!("HMSG INBOX 1 16 16\r\nNATS/1.0 {code}\r\n\r\n\r\n")
}

/// Describes a stream with two replicas, which holds the element 1 once and the element 2 twice.
fn info(leader: Option<&str>, follower: &str, last_seq: u64) -> Vec<String> {
    vec![reply(&json!({
        "config": { "num_replicas": 2 },
        "state": { "last_seq": last_seq, "subjects": { "schism.k:1.1": 1, "schism.k:1.2": 2 } },
        "cluster": { "leader": leader, "replicas": [{ "name": follower, "current": true }] },
    }))]
}

/// Describes a consumer on a server that has `stored` messages.
fn consumer(server: &str, stored: u64) -> String {
    reply(&json!({
        "name": format!("on-{server}"),
        "num_pending": stored,
        "delivered": { "stream_seq": stored },
        "cluster": { "leader": server },
    }))
}

#[tokio::test]
async fn a_follower_that_its_leader_calls_current_reports_its_own_progress() {
    // The second request is never answered.
    let consumers = vec![consumer("n2", 9), String::new(), consumer("n1", 4)];
    let server = start([(INFO, info(Some("n2"), "n1", 9)), (CREATE, consumers)]).await;
    let standing = Protocol::Nats
        .with_login(workloads::Login::default())
        .replica_progress(server, TIMEOUT)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(standing.progress, "4");
}

#[tokio::test]
async fn an_add_needs_a_sequence_number_and_fails_only_without_responders() {
    for (ack, expected) in [
        (reply(&json!({ "seq": 4 })), "ok"),
        (reply(&json!({ "state": {} })), "info"),
        (reply(&json!({ "error": { "code": 400 }, "seq": 0 })), "info"),
        (reply(&json!({ "error": { "code": 503 }, "seq": 0 })), "info"),
        (status(503), "fail"),
        (status(408), "info"),
    ] {
        let outcome = outcome(Function::Add, [(PUBLISH, vec![ack.clone()])]).await;
        assert!(outcome.starts_with(expected), "{ack}: {outcome}");
    }
}

#[tokio::test]
async fn the_inbox_is_named_after_the_server_and_its_client_id() {
    let echo = vec!["-ERR INBOX\r\n".to_owned()];
    assert_eq!(outcome(Function::Add, [(PUBLISH, echo)]).await, "info -ERR _INBOX.ID-5.1");
}

#[tokio::test]
async fn a_read_counts_only_if_a_leader_with_its_barrier_answers() {
    for (leader, last_seq, expected) in [
        (Some("n1"), 8, "fail the server that replied is behind"),
        (None, 9, "fail the stream has no leader"),
        (Some("n1"), 9, "ok {1 2 2}"),
    ] {
        let script =
            [(PUBLISH, vec![reply(&json!({ "seq": 9 }))]), (INFO, info(leader, "n2", last_seq))];
        assert_eq!(outcome(Function::Read, script).await, expected);
    }
}

#[tokio::test]
async fn a_replica_read_returns_all_messages_of_the_connected_server() {
    for (stored, expected) in [(1, "ok {1}"), (2, "fail status 408")] {
        let consumers = ["n2", "n1"].map(|server| consumer(server, stored));
        let messages =
            format!("MSG schism.k:1.1 1 $JS.ACK.schism.on-n1.1 0\r\n\r\n{}", status(408));
        let script = [
            (INFO, info(Some("n2"), "n1", 3)),
            (CREATE, consumers.into()),
            (PULL_N1, vec![messages]),
        ];
        assert_eq!(outcome(Function::ReadReplica, script).await, expected);
    }
}

#[tokio::test]
async fn a_server_outside_the_stream_is_no_replica() {
    let outcome = outcome(Function::ReadReplica, [(INFO, info(Some("n2"), "n3", 3))]).await;
    assert!(outcome.starts_with("fail NOTREPLICA"), "{outcome}");
}

#[tokio::test]
async fn a_stream_is_lost_only_if_the_metadata_leader_does_not_list_it() {
    for (streams, expected) in
        [(Json::Null, "ok {}"), (json!(["schism"]), "fail 404 stream not found")]
    {
        let missing =
            reply(&json!({ "error": { "code": 404, "description": "stream not found" } }));
        let script = [(INFO, vec![missing]), (NAMES, vec![reply(&json!({ "streams": streams }))])];
        assert_eq!(outcome(Function::ReadReplica, script).await, expected);
    }
}
