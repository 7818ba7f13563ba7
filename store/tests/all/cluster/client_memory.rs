//! All clients of a node share one memory budget, and the largest consumer loses.

use std::ops::RangeBounds;
use std::time::Duration;

use bytes::BytesMut;
use resp::{Reply, encode_request};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

use super::fleet::{Fleet, array, assert_error, bulk, eventually};

const MIB: u64 = 1 << 20;
const TIMEOUT: Duration = Duration::from_mins(1);

fn value() -> String {
    "x".repeat(10_000)
}

/// One node with this budget, and the key `k`.
async fn node(client_bytes: u64) -> Fleet {
    let lines = format!("sync: never\nlimits: {{ client-bytes: {client_bytes} }}");
    let fleet = Fleet::start(1, &lines).await;
    fleet.until(1, &["SET", "k", &value()], |reply| *reply == Reply::OK).await;
    fleet
}

/// Connects with small kernel buffers, so that little data fills them.
async fn connect(fleet: &Fleet) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(128 << 10).unwrap();
    socket.set_send_buffer_size(128 << 10).unwrap();
    socket.connect(fleet.client(1)).await.unwrap()
}

fn repeat_key(command: &str, times: usize) -> Vec<&str> {
    [vec![command], vec!["k"; times]].concat()
}

fn encode(request: &[&str]) -> BytesMut {
    let mut bytes = BytesMut::new();
    encode_request(request, &mut bytes);
    bytes
}

/// All that arrives until the node closes or resets the connection.
async fn read_until_closed(mut client: TcpStream) -> String {
    let mut bytes = Vec::new();
    let _ = timeout(TIMEOUT, client.read_to_end(&mut bytes)).await.expect("the node must close");
    String::from_utf8(bytes).unwrap()
}

async fn until_memory(fleet: &Fleet, range: impl RangeBounds<u64>) {
    eventually("client_memory_bytes", async || {
        let bytes = fleet.count(1, "client_memory_bytes").await;
        if range.contains(&bytes) { Ok(()) } else { Err(bytes) }
    })
    .await;
}

#[tokio::test]
async fn an_mget_beyond_the_budget_fails_and_its_connection_goes_on() {
    let fleet = node(MIB).await;
    let requests = [repeat_key("MGET", 200), repeat_key("EXISTS", 200), repeat_key("MGET", 20)];
    let replies = fleet.ask_together(1, &requests).await;
    assert_error(&replies[0], "OVERLOADED");
    assert_eq!(replies[1..], [Reply::Integer(200), Reply::Array(vec![bulk(&value()); 20])]);
    assert_eq!(fleet.count(1, "client_memory_rejections").await, 1);
}

#[tokio::test]
async fn idle_connections_return_the_memory_of_large_requests_and_replies() {
    let fleet = node(4 * MIB).await;
    let requests = [encode(&["ECHO", &value().repeat(100)]), encode(&repeat_key("EXISTS", 2000))];
    let expected = format!("$1000000\r\n{}\r\n:2000\r\n", value().repeat(100));
    let mut client = connect(&fleet).await;
    client.write_all(&requests.concat()).await.unwrap();
    client.read_exact(&mut vec![0; expected.len()]).await.unwrap();
    until_memory(&fleet, ..=0).await;
    client.write_all(b"QUIT\r\n").await.unwrap();
    assert_eq!(read_until_closed(client).await, "+OK\r\n");
}

#[tokio::test]
async fn unfinished_requests_share_the_budget_and_yield_to_smaller_ones() {
    let fleet = node(4 * MIB).await;
    let request = encode(&["ECHO", &value().repeat(100)]);
    let mut greedy = Vec::new();
    for _ in 0..13 {
        let mut client = connect(&fleet).await;
        // Fails if the node has closed the connection already.
        let _ = client.write_all(&request[..request.len() - 1]).await;
        greedy.push(Box::pin(read_until_closed(client)));
    }
    while greedy.len() > 4 {
        let (reply, _, rest) = futures_util::future::select_all(greedy).await;
        assert!(reply.starts_with("-OVERLOADED"), "{reply:?}");
        greedy = rest;
    }
    until_memory(&fleet, 1..=4 * MIB).await;
    assert_eq!(array(fleet.ask(1, &repeat_key("MGET", 40)).await).len(), 40);
    drop(greedy);
    until_memory(&fleet, ..=0).await;
}

#[tokio::test]
async fn a_write_whose_reply_is_dropped_gets_no_definite_error() {
    let lines = "sync: never\nlimits: { client-bytes: 1048576 }\n\
                 default: { policy: siblings, n: 1, r: 1, w: 1 }";
    let fleet = Fleet::start(1, lines).await;
    for sibling in 0..10 {
        fleet.ask(1, &["SET", "k", &format!("{sibling}{}", value())]).await;
    }
    let mut client = connect(&fleet).await;
    let pipeline = format!("SET written 1\r\n{}", "KV.GET k\r\n".repeat(20));
    client.write_all(pipeline.as_bytes()).await.unwrap();
    assert_eq!(read_until_closed(client).await, "");
    assert_eq!(fleet.ask(1, &["GET", "written"]).await, bulk("1"));
}

#[tokio::test]
async fn a_pipeline_that_is_sent_before_it_is_read_gets_all_replies_in_order() {
    let fleet = node(128 * MIB).await;
    let texts = (0..500).map(|number| format!("{number}{}", value().repeat(10)));
    let (mut client, mut expected) = (connect(&fleet).await, Vec::new());
    for text in texts {
        let sent = timeout(TIMEOUT, client.write_all(&encode(&["ECHO", &text]))).await;
        sent.expect("the node must keep reading").unwrap();
        expected.push(format!("${}\r\n{text}\r\n", text.len()));
    }
    client.shutdown().await.unwrap();
    let (replies, expected) = (read_until_closed(client).await, expected.concat());
    assert!(replies == expected, "{} bytes differ from {}", replies.len(), expected.len());
}

#[tokio::test]
async fn an_endless_pipeline_that_is_never_read_is_disconnected() {
    let fleet = node(MIB).await;
    let (mut client, request) = (connect(&fleet).await, encode(&["ECHO", &value()]));
    let flood = async { while client.write_all(&request).await.is_ok() {} };
    timeout(TIMEOUT, flood).await.expect("the node must close the connection");
    until_memory(&fleet, ..=0).await;
}

#[tokio::test]
async fn a_pipeline_of_the_largest_values_fits_into_the_smallest_budget() {
    let limits = "sync: never\nlimits: { pair-bytes: 500001, client-bytes: 2000000 }";
    let mut fleet = Fleet::prepare(1, limits).await;
    let refusal = fleet.refusal(1).await;
    assert!(refusal.contains("`client-bytes` must be at least 2000004"), "{refusal}");
    fleet.restart(&[1], |config| config.limits.client_bytes = 2_000_004).await;
    fleet.until_settled(&[1]).await;
    let value = value().repeat(50);
    fleet.until(1, &["SET", "k", &value], |reply| *reply == Reply::OK).await;
    let replies = fleet.ask_together(1, &vec![vec!["GET", "k"]; 10]).await;
    assert!(replies.iter().all(|reply| *reply == bulk(&value)));
}
