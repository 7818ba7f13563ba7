//! Host names, listen addresses and health checks.

use std::net::SocketAddr;

use resp::Reply;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::fleet::{Fleet, ask, eventually, text};
use super::wire::Wire;

async fn wait_for_http(address: SocketAddr, path: &str, status: &str, body: &str) {
    eventually(body, async || {
        let (mut stream, mut reply) = (TcpStream::connect(address).await.unwrap(), String::new());
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.unwrap();
        stream.read_to_string(&mut reply).await.unwrap();
        if reply[9..].starts_with(status) && reply.contains(body) { Ok(()) } else { Err(reply) }
    })
    .await;
}

#[tokio::test]
async fn a_node_is_ready_once_it_has_caught_up_and_until_it_is_isolated() {
    let mut fleet =
        Fleet::prepare(3, "sync: never\ndefault: { policy: lww, n: 3, r: 1, w: 1 }").await;
    let http = SocketAddr::new(fleet.client(1).ip(), 9100);
    fleet.reconfigure_one(1, |config| config.metrics = Some(http));
    fleet.begin(1).await;
    fleet.begin(2).await;
    wait_for_http(http, "/ready", "503", "catching up").await;
    fleet.begin(3).await;
    wait_for_http(http, "/ready", "200", "ok").await;
    fleet.cut_off(1, true);
    wait_for_http(http, "/ready", "503", "not connected").await;
    wait_for_http(http, "/health", "200", "ok").await;
}

#[tokio::test]
async fn a_restarted_node_is_ready_once_every_running_member_reaches_it() {
    let mut fleet =
        Fleet::start(3, "sync: never\ndefault: { policy: lww, n: 3, r: 1, w: 1 }").await;
    let http = SocketAddr::new(fleet.client(1).ip(), 9100);
    fleet.stop(1).await;
    fleet.reconfigure_one(1, |config| config.metrics = Some(http));
    fleet.cut_dialler(3, 1, true);
    fleet.begin(1).await;
    fleet.until_complete(&[1]).await;
    fleet.until_info(2, "nodes_connected", "2").await;
    wait_for_http(http, "/ready", "503", "both directions with n3").await;
    fleet.stop(3).await;
    wait_for_http(http, "/ready", "200", "ok").await;

    fleet.begin(3).await;
    fleet.until_info(1, "nodes_connected", "2").await;
    wait_for_http(http, "/ready", "200", "ok").await;
}

#[tokio::test]
#[ignore = "slow tier"]
async fn a_node_joins_under_a_host_name_and_listens_elsewhere() {
    let mut fleet =
        Fleet::prepare(2, "sync: never\ndefault: { policy: lww, n: 1, r: 1, w: 1 }").await;
    let real = fleet.config(2).members[1].clone();
    let proxies = [Wire::to(real.client).await, Wire::to(real.peer).await];
    let [client, peer] = proxies.each_ref().map(|it| format!("localhost:{}", it.address.port()));
    fleet.reconfigure_one(1, |config| config.members.truncate(1));
    fleet.reconfigure_one(2, |config| {
        let entry = format!("{{ node: n2, client: {client}, peer: {peer} }}");
        (config.join, config.members[1]) = (true, serde_yaml::from_str(&entry).unwrap());
        (config.listen.client, config.listen.peer) = (Some(real.client), Some(real.peer));
    });
    fleet.begin(1).await;
    assert_eq!(fleet.ask(1, &["SET", "k", "v"]).await, Reply::OK);
    fleet.begin(2).await;
    fleet.until_complete(&[1]).await;
    assert_eq!(text(ask(real.client, &["GET", "k"]).await), "v");
    let identity = String::from_utf8(fleet.files(1, "yaml").concat()).unwrap();
    for part in [&client, &peer] {
        assert!(identity.contains(part), "{identity}");
    }

    // With a new disk, n1 can learn the name only from the handshake of n2.
    fleet.stop(1).await;
    fleet.wipe(1);
    fleet.begin(1).await;
    fleet.until_info(1, "nodes_connected", "1").await;
}
