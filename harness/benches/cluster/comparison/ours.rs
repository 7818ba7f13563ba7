//! Starts our store: one node, or three with three replicas of every key and quorums of two.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use store::mark::{Mark, hits_in};
use store::{Config, Keyspace, Limits, Member, Policy};

use super::cluster::{Cluster, Door, Size};
use super::durability::Durability;
use super::ground::Ground;
use super::resp::RespClient;
use super::server::{Server, killed_with_parent, ready};

const CLIENT_PORT: u16 = 7000;
const PEER_PORT: u16 = 7001;
const MARKS_VARIABLE: &str = "SCHISM_MARKS";
const MARKS: &str = "marks";

/// The program of the nodes.
#[derive(Clone, Copy)]
pub(crate) struct Program<'p> {
    pub(crate) path: &'p Path,
    /// Whether the nodes record coverage marks, as they do in a run.
    pub(crate) records_marks: bool,
}

/// Starts the nodes, and waits until each accepts a write and returns it.
pub(crate) async fn start(
    program: Program<'_>,
    policy: Policy,
    size: Size,
    durability: Durability,
    ground: &Ground,
) -> Result<Cluster> {
    let nodes: Vec<Config> = configurations(policy, size, durability, ground);
    let start = |config: &Config| node(program, config, ground.path());
    let mut servers = nodes.iter().map(start).collect::<Result<Vec<Server>>>()?;
    let addresses: Vec<SocketAddr> = nodes[0].members.iter().map(|member| member.client).collect();
    ready(&mut servers, async || answer(&addresses).await).await?;
    Ok(Cluster { servers, door: Door::Resp { addresses, replicas: 0 } })
}

fn configurations(
    policy: Policy,
    size: Size,
    durability: Durability,
    ground: &Ground,
) -> Vec<Config> {
    let (n, quorum): (usize, usize) = (size.servers().into(), size.quorum().into());
    let member = |number| {
        let address = |port| ground.address(number, port);
        Member::new(format!("n{number}"), address(CLIENT_PORT), address(PEER_PORT))
    };
    let members: Vec<Member> = (1..=size.servers()).map(member).collect();
    let config = |member: &Member| Config {
        cluster: "contest".to_owned(),
        node: member.node.clone(),
        data: ground.path().join(&member.node),
        sync: durability.ours(),
        members: members.clone(),
        keyspaces: BTreeMap::new(),
        default: Keyspace { policy, n, r: quorum.into(), w: quorum.into(), ..Keyspace::default() },
        limits: Limits::default(),
        metrics: None,
        join: false,
        replaces: None,
        accept_loss: false,
        listen: store::config::Listen::default(),
        auth: None,
        tls: store::config::Tls::default(),
    };
    members.iter().map(config).collect()
}

fn node(program: Program<'_>, config: &Config, directory: &Path) -> Result<Server> {
    let file = format!("{}.yaml", config.node);
    let text = serde_yaml::to_string(config).context("failed to write a configuration")?;
    std::fs::write(directory.join(&file), text).context("failed to write a configuration")?;
    let mut command = killed_with_parent(program.path);
    command.args(["node", "--config", &file]);
    if program.records_marks {
        command.env(MARKS_VARIABLE, MARKS);
    } else {
        command.env_remove(MARKS_VARIABLE);
    }
    Server::spawn(&config.node, &mut command, directory)
}

/// Returns the hits of all marks that the nodes in `ground` have recorded, which is more than half of them.
pub(crate) fn hits(ground: &Ground) -> Result<u64> {
    let text = std::fs::read_to_string(ground.path().join(MARKS));
    let text = text.context("failed to read the marks of the nodes")?;
    Ok(Mark::ALL.iter().map(|mark| hits_in(&text, *mark)).sum())
}

async fn answer(addresses: &[SocketAddr]) -> Result<()> {
    let (key, value) = (Bytes::from_static(b"ready"), Bytes::from_static(b"yes"));
    for &address in addresses {
        let mut client = RespClient::connect(address, 0).await?;
        client.set(&key, &value).await?;
        let held = client.get(&key).await?;
        ensure!(
            held.as_ref() == Some(&value),
            "a node must return the value just written, not {held:?}"
        );
    }
    Ok(())
}
