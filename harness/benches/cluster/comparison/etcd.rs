//! Members of etcd in their default configuration: every write is synced before it counts.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Result, bail};
use bytes::Bytes;
use workloads::etcd::EtcdClient;

use super::cluster::{Cluster, Door, Size};
use super::ground::Ground;
use super::server::{Server, ready};

const CLIENT_PORT: u16 = 2379;
const PEER_PORT: u16 = 2380;

/// Starts the members, and waits until each accepts writes. Clients use the leader, because other
/// members would only forward their requests.
pub(crate) async fn start(size: Size, ground: &Ground) -> Result<Cluster> {
    let members = 1..=size.servers();
    let peers: Vec<String> = members
        .clone()
        .map(|last| format!("e{last}=http://{}", ground.address(last, PEER_PORT)))
        .collect();
    let start = |last| member(ground, last, &peers.join(","));
    let mut servers = members.clone().map(start).collect::<Result<Vec<Server>>>()?;
    let doors: Vec<SocketAddr> = members.map(|last| ground.address(last, CLIENT_PORT)).collect();
    let leader = ready(&mut servers, async || leader(&doors).await).await?;
    Ok(Cluster { servers, door: Door::Etcd(leader) })
}

fn member(ground: &Ground, last: u8, peers: &str) -> Result<Server> {
    let name = format!("e{last}");
    let client = format!("http://{}", ground.address(last, CLIENT_PORT));
    let peer = format!("http://{}", ground.address(last, PEER_PORT));
    let data = ground.path().join(&name);
    let data = data.to_string_lossy();
    let arguments = [
        ["--name", &name],
        ["--data-dir", &data],
        ["--listen-client-urls", &client],
        ["--advertise-client-urls", &client],
        ["--listen-peer-urls", &peer],
        ["--initial-advertise-peer-urls", &peer],
        ["--initial-cluster", peers],
        ["--initial-cluster-state", "new"],
        ["--logger", "zap"],
        ["--log-level", "warn"],
    ];
    Server::start(&name, Path::new("etcd"), &arguments.concat(), ground.path())
}

/// Returns the leader, after every member has accepted a write.
async fn leader(doors: &[SocketAddr]) -> Result<SocketAddr> {
    let mut leader = None;
    for &door in doors {
        let mut client = EtcdClient::connect(door).await?;
        client.set(&Bytes::from_static(b"ready"), &Bytes::from_static(b"yes")).await?;
        if client.leads().await? {
            leader = Some(door);
        }
    }
    let Some(leader) = leader else { bail!("no member leads") };
    Ok(leader)
}
