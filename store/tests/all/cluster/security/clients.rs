//! The client port.

use std::time::Duration;

use futures_util::future::join_all;
use resp::ConnectOptions;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::{TIMEOUT, assert_has, exchange, identity, pem, users};
use crate::cluster::fleet::Fleet;
use crate::cluster::wire::Wire;

async fn start(lines: &str) -> Fleet {
    let mut fleet = Fleet::prepare(1, &format!("sync: never\n{lines}")).await;
    fleet.begin(1).await;
    fleet
}

async fn connect(fleet: &Fleet) -> TcpStream {
    TcpStream::connect(fleet.client(1)).await.unwrap()
}

/// Sends a pipeline of commands, and checks the first words of the replies, without nested ones.
async fn assert_replies(fleet: &Fleet, commands: &str, expected: &str) {
    let output =
        exchange(connect(fleet).await, &(commands.replace("; ", "\r\n") + "\r\nQUIT\r\n")).await;
    let words = output.lines().filter(|it| it.starts_with(['+', '-', '%']) || *it == "$-1");
    let words: Vec<_> = words.filter_map(|it| it.split(' ').next()).collect();
    assert_eq!(words.join(" "), format!("{expected} +OK"), "{commands}");
}

#[tokio::test]
async fn a_client_has_exactly_the_rights_of_its_last_successful_login() {
    let fleet = start(&format!("auth: {{ {} }}", users())).await;
    let large = format!("AUTH root root; SET large {}", "x".repeat(8000));
    let cases = [
        ("PING; SET a 1; HELLO 3; INFO; MULTI", "-NOAUTH -NOAUTH -NOAUTH -NOAUTH -NOAUTH"),
        ("AUTH wrong; GET a; AUTH default; GET a", "-WRONGPASS -NOAUTH +OK $-1"),
        ("KV.INSPECT a; AUTH writer old; KV.INSPECT a", "-NOAUTH +OK -NOPERM"),
        ("AUTH nobody old; GET a", "-WRONGPASS -NOAUTH"),
        ("AUTH old; TYPE a; SCAN 0; EXPIRE a 1; INCR a", "+OK +none -NOPERM -NOPERM"),
        (
            "AUTH writer old; SETEX b 9 1; GETDEL b; INCR b; SET b 2 IFEQ 1; SCAN 0",
            "+OK +OK -NOPERM -NOPERM -NOPERM -NOPERM",
        ),
        ("AUTH old; SET a 1; DEL a; KV.BACKUP x; GET a", "+OK -NOPERM -NOPERM -NOPERM $-1"),
        (
            "AUTH writer old; SET b 1; GET a; INFO; KV.CHANGE CANCEL",
            "+OK +OK -NOPERM -NOPERM -NOPERM",
        ),
        ("AUTH old; AUTH root default; SET a 1; GET a", "+OK -WRONGPASS -NOPERM $-1"),
        (
            "AUTH root root; GET a; RESET; GET a; AUTH old; SET a 1",
            "+OK $-1 +RESET -NOAUTH +OK -NOPERM",
        ),
        ("HELLO 3 SETNAME auth AUTH root root; SET b 1", "%7 +OK"),
        ("HELLO 3 AUTH default wrong; AUTH old; GET a", "-WRONGPASS +OK $-1"),
        ("HELLO 3 AUTH default old AUTH root wrong; PING", "-WRONGPASS -NOAUTH"),
        ("HELLO 4 AUTH root root; AUTH root root x; HELLO; PING", "-NOPROTO -ERR -NOAUTH -NOAUTH"),
        (&large, "+OK +OK"),
    ];
    join_all(cases.map(|(commands, expected)| assert_replies(&fleet, commands, expected))).await;

    assert_has(
        &exchange(connect(&fleet).await, "AUTH old\r\nKV.INSPECT a\r\nQUIT\r\n").await,
        "replicas:",
    );

    for input in ["*17\r\n", "*1\r\n$4097\r\n", &"x".repeat(4097), "AUTH old\r\nRESET\r\n*17\r\n"] {
        assert_has(&exchange(connect(&fleet).await, input).await, "-NOAUTH");
    }
    assert_eq!(exchange(connect(&fleet).await, &"RESET\r\n".repeat(40)).await.lines().count(), 32);
}

#[tokio::test]
async fn during_a_migration_old_and_new_clients_share_the_port() {
    let tls = format!("tls: {{ clients: {{ {}, mode: allow }} }}", identity("a-n1"));
    let auth = format!("auth: {{ anonymous: [read], {} }}", users());
    let fleet = start(&format!("{tls}\n{auth}")).await;
    assert_replies(
        &fleet,
        "GET a; SET b 1; AUTH root old; SET b 1; RESET; SET b 1",
        "$-1 -NOPERM +OK +OK +RESET -NOPERM",
    )
    .await;

    // The pipeline and its replies exceed the buffers of the sockets, so the node must read ahead.
    let value = "v".repeat(1 << 20);
    let pipeline = format!("*2\r\n$4\r\nECHO\r\n${}\r\n{value}\r\n", value.len()).repeat(32);
    let proxy = Wire::to(fleet.client(1)).await;
    let output = exchange(connect_tls(&proxy).await.unwrap(), &(pipeline + "QUIT\r\n")).await;
    let is_intact = output == format!("${}\r\n{value}\r\n", value.len()).repeat(32) + "+OK\r\n";
    assert!(is_intact, "received {} bytes", output.len());
}

/// Connects through a proxy, because the certificates are for `localhost`.
async fn connect_tls(proxy: &Wire) -> std::io::Result<resp::Stream> {
    let options = ConnectOptions::default().with_tls(&pem("a-ca"))?.with_login("root", b"root");
    options.endpoint(format!("localhost:{}", proxy.address.port()).parse().unwrap()).connect().await
}

#[tokio::test]
async fn a_node_does_not_start_with_an_expired_certificate() {
    let tls = format!("tls: {{ clients: {{ {} }} }}", identity("a-expired"));
    assert_has(&Fleet::prepare(1, &tls).await.refusal(1).await, "certificate expired");
}

#[tokio::test]
async fn a_client_explains_a_bad_certificate_and_cannot_fall_back_to_plaintext() {
    for (certificate, advice) in [("b-n2", "in the CA file"), ("a-intermediate", "CA:false")] {
        let fleet = start(&format!("tls: {{ clients: {{ {} }} }}", identity(certificate))).await;
        let proxy = Wire::to(fleet.client(1)).await;
        assert_has(&connect_tls(&proxy).await.err().unwrap().to_string(), advice);
        assert_has(&exchange(connect(&fleet).await, "PING\r\nQUIT\r\n").await, "requires TLS");
    }
}

#[tokio::test]
#[ignore = "slow tier"]
async fn connections_that_send_a_byte_a_second_are_closed_while_others_are_served() {
    let tls = format!("tls: {{ clients: {{ {}, mode: allow }} }}", identity("a-n1"));
    let fleet = start(&format!("{tls}\nauth: {{ {} }}", users())).await;
    let mut idle = connect(&fleet).await;
    idle.write_all(b"AUTH old\r\n").await.unwrap();
    let beginnings: [(_, &[u8]); 4] = [
        (fleet.client(1), b"AUTH "),
        (fleet.client(1), b"AUTH old\r\nRESET\r\n"),
        (fleet.client(1), b"\x16\x03\x01\x02\x00"),
        (fleet.config(1).members[0].peer, b"\0\0\x02\0"),
    ];
    let slow = beginnings.map(async |(address, mut bytes)| {
        let mut stream = TcpStream::connect(address).await.unwrap();
        while stream.write_all(bytes).await.is_ok() {
            assert_replies(&fleet, "AUTH old; GET a", "+OK $-1").await;
            tokio::time::sleep(Duration::from_secs(1)).await;
            bytes = b"x";
        }
    });
    tokio::time::timeout(TIMEOUT, join_all(slow)).await.expect("the node closes them all");
    assert_has(&exchange(idle, "PING\r\nQUIT\r\n").await, "+PONG");
}
