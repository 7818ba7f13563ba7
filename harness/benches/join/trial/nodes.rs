//! The nodes of the cluster, each a process of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use store::client::resp::Reply;
use store::{Config, Keyspace, Limits, Member, Policy};
use tokio::time::{Instant, sleep};

use super::arguments::Arguments;
use super::filled;
use super::ground::Ground;
use super::resp::RespClient;
use super::server::{Server, ready};

/// The nodes that hold every key at first.
const MEMBERS: [u8; 3] = [1, 2, 3];
/// The node that joins.
const JOINING: u8 = 4;
const CLIENT_PORT: u16 = 7000;
const PEER_PORT: u16 = 7001;
/// How long the replicas may take to become equal after the last write.
const EQUAL_DEADLINE: Duration = Duration::from_mins(2);
const LOOK_AGAIN: Duration = Duration::from_millis(20);

/// The fields of `INFO` of one node.
pub(crate) type Info = BTreeMap<String, String>;

/// The running nodes. Dropping this kills them, before their directory is removed.
pub(crate) struct Nodes {
    members: Vec<Server>,
    joining: Option<Server>,
    program: PathBuf,
    sync: store::Sync,
    ground: Ground,
}

impl Nodes {
    /// Starts the three members, and waits until they have settled.
    pub(crate) async fn start(arguments: &Arguments) -> Result<Nodes> {
        let ground = Ground::new(&arguments.dir)?;
        if let Some(kept) = arguments.filled.as_ref().filter(|it| it.exists()) {
            filled::copy(kept, ground.path()).context("failed to copy the filled data")?;
        }
        let (members, joining) = (Vec::new(), None);
        let (program, sync) = (arguments.program.clone(), arguments.sync);
        let mut nodes = Nodes { members, joining, program, sync, ground };
        for node in MEMBERS {
            let server = nodes.begin(node)?;
            nodes.members.push(server);
        }
        let ground = &nodes.ground;
        let settled = async || ensure_complete(&MEMBERS.map(|node| address(ground, node))).await;
        ready(&mut nodes.members, settled).await?;
        Ok(nodes)
    }

    /// Kills the members, and keeps their data in `directory`.
    pub(crate) fn keep(mut self, directory: &Path) -> Result<()> {
        self.members.clear();
        filled::copy(self.path(), directory).context("failed to keep the filled data")
    }

    /// Starts the node that joins, with the directory it has, if any.
    pub(crate) fn start_joining(&mut self) -> Result<()> {
        self.joining = Some(self.begin(JOINING)?);
        Ok(())
    }

    /// Kills the node that joins. Returns its data directory.
    pub(crate) fn kill_joining(&mut self) -> PathBuf {
        self.joining = None;
        self.data(JOINING)
    }

    fn begin(&self, node: u8) -> Result<Server> {
        let config = self.config(node);
        let file = format!("{}.yaml", config.node);
        let text = serde_yaml::to_string(&config).context("failed to write a configuration")?;
        std::fs::write(self.path().join(&file), text).context("failed to write a configuration")?;
        Server::start(&config.node, &self.program, &["node", "--config", &file], self.path())
    }

    fn config(&self, node: u8) -> Config {
        let member = |number| {
            let peer = self.ground.address(number, PEER_PORT);
            Member::new(format!("n{number}"), address(&self.ground, number), peer)
        };
        let joins = (node == JOINING).then_some(JOINING);
        let policy = Policy::Register;
        Config {
            cluster: "join".to_owned(),
            node: format!("n{node}"),
            data: self.data(node),
            sync: self.sync,
            members: MEMBERS.into_iter().chain(joins).map(member).collect(),
            keyspaces: BTreeMap::new(),
            default: Keyspace { policy, n: 3, r: 2.into(), w: 2.into(), ..Keyspace::default() },
            limits: Limits::default(),
            metrics: None,
            join: joins.is_some(),
            replaces: None,
            accept_loss: false,
            listen: store::config::Listen::default(),
            auth: None,
            tls: store::config::Tls::default(),
        }
    }

    fn data(&self, node: u8) -> PathBuf {
        self.path().join(format!("n{node}"))
    }

    /// The directory with those of all nodes.
    pub(crate) fn path(&self) -> &Path {
        self.ground.path()
    }

    /// Connects a client to one of the three members.
    pub(crate) async fn client(&self, number: u16) -> Result<RespClient> {
        let member = MEMBERS[usize::from(number) % MEMBERS.len()];
        RespClient::connect(address(&self.ground, member), 0).await
    }

    /// The reply of the node that joins to `INFO`.
    ///
    /// # Errors
    ///
    /// If it does not answer yet.
    pub(crate) async fn joining_info(&self) -> Result<Info> {
        info(address(&self.ground, JOINING)).await
    }

    /// Waits until no member flushes or merges any more, because clients notice that too.
    pub(crate) async fn until_idle(&self) -> Result<()> {
        for node in MEMBERS {
            let address = address(&self.ground, node);
            while info(address).await?.get("engine_busy").is_some_and(|busy| busy != "0") {
                sleep(LOOK_AGAIN).await;
            }
        }
        Ok(())
    }

    /// Returns an error if the join is not complete yet, or if a node has ended.
    pub(crate) async fn ensure_joined(&self) -> Result<()> {
        let all = MEMBERS.into_iter().chain([JOINING]);
        ensure_complete(&all.map(|node| address(&self.ground, node)).collect::<Vec<_>>()).await
    }

    /// Returns an error with the end of its log if a node has ended by itself.
    pub(crate) fn ensure_running(&mut self) -> Result<()> {
        self.members.iter_mut().chain(&mut self.joining).try_for_each(Server::ensure_running)
    }

    /// The bytes that the three members have sent in exchanges of records.
    pub(crate) async fn sent_bytes(&self) -> Result<u64> {
        let mut sent = 0;
        for node in MEMBERS {
            sent += number(&info(address(&self.ground, node)).await?, "exchange_sent_bytes")?;
        }
        Ok(sent)
    }

    /// Waits until all replicas have equal Merkle trees, and checks that three hold each key. *Requires*
    /// that no client writes.
    pub(crate) async fn until_equal(&self, keys: u64) -> Result<()> {
        let begun = Instant::now();
        let all = MEMBERS.into_iter().chain([JOINING]).map(|node| address(&self.ground, node));
        loop {
            let (mut roots, mut copies): (BTreeMap<_, BTreeSet<_>>, _) = (BTreeMap::new(), 0);
            for node in all.clone() {
                for (tree, root) in tree_roots(node).await? {
                    roots.entry(tree).or_default().insert(root);
                }
                copies += live_keys(&info(node).await?)?;
            }
            if roots.values().all(|roots| roots.len() == 1) {
                ensure!(copies == keys * 3, "{keys} keys have {copies} copies");
                return Ok(());
            }
            ensure!(begun.elapsed() < EQUAL_DEADLINE, "replicas differ: {roots:?}");
            sleep(LOOK_AGAIN).await;
        }
    }
}

fn address(ground: &Ground, node: u8) -> SocketAddr {
    ground.address(node, CLIENT_PORT)
}

/// Returns an error unless these nodes know of no change of members, and have settled.
async fn ensure_complete(nodes: &[SocketAddr]) -> Result<()> {
    let settled = [("cluster_change", "none"), ("catching_up", "0"), ("misplaced_records", "0")];
    for &node in nodes {
        let info = info(node).await?;
        for (field, wanted) in settled {
            let found = info.get(field).map(String::as_str);
            ensure!(found == Some(wanted), "{node} has {field}:{found:?}");
        }
    }
    Ok(())
}

async fn info(node: SocketAddr) -> Result<Info> {
    let mut client = RespClient::connect(node, 0).await?;
    let info = text(client.ask(&["INFO"]).await?)?;
    let fields = info.lines().filter_map(|line| line.split_once(':'));
    Ok(fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

/// The names and roots of a node's Merkle trees.
async fn tree_roots(node: SocketAddr) -> Result<Vec<(String, String)>> {
    let mut client = RespClient::connect(node, 0).await?;
    let Reply::Array(trees) = client.ask(&["KV.ROOTS"]).await? else { bail!("no array of trees") };
    let tree = |tree| match tree {
        Reply::Array(pair) => match <[Reply; 2]>::try_from(pair) {
            Ok([name, root]) => Ok((text(name)?, text(root)?)),
            Err(other) => bail!("{other:?} is no tree"),
        },
        other => bail!("{other:?} is no tree"),
    };
    trees.into_iter().map(tree).collect()
}

/// The number of keys with a value that a node holds.
pub(crate) fn live_keys(info: &Info) -> Result<u64> {
    let keys = info.get("db0").and_then(|keys| keys.strip_prefix("keys=")?.split(',').next());
    Ok(keys.context("INFO has no number of keys")?.parse()?)
}

/// A number in the reply to `INFO`.
fn number(info: &Info, field: &str) -> Result<u64> {
    let value = info.get(field).with_context(|| format!("INFO has no {field}"))?;
    value.parse().with_context(|| format!("{field} is no number: {value}"))
}

fn text(reply: Reply) -> Result<String> {
    let Reply::Bulk(bytes) = reply else { bail!("{reply:?} is no text") };
    Ok(String::from_utf8(bytes.to_vec())?)
}
