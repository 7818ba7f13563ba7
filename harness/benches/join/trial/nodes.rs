//! The three members, which `schism store up` runs, the node that joins them, and their progress.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use bundled::control;
use nix::sys::signal::{SIGKILL, SIGTERM};
use resp::Reply;
use store::Policy;
use tokio::time::{Instant, sleep};
use workloads::connection::Connection;

use super::arguments::Arguments;
use super::filled;
use crate::commands::local_cluster::{LocalCluster, MEMBERS};
use crate::commands::process::{POLL_INTERVAL, Process, command};

/// The number of the node that joins.
pub(crate) const JOINING: u8 = MEMBERS + 1;
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);
/// How long the replicas may take to become equal after the last write.
const EQUAL_DEADLINE: Duration = Duration::from_mins(2);

/// The fields of `INFO` of one node.
pub(crate) type Info = BTreeMap<String, String>;

/// The running nodes. Dropping this stops them, before their directory is removed.
pub(crate) struct Nodes {
    members: Process,
    joining: Option<Process>,
    program: PathBuf,
    pub(crate) cluster: LocalCluster,
}

impl Nodes {
    /// Starts the members, and returns when they hold every key and are idle.
    pub(crate) async fn start(arguments: &Arguments) -> Result<Nodes> {
        let cluster = LocalCluster::new(&arguments.dir, Policy::Register, arguments.sync)?;
        let saved = arguments.filled.as_ref().filter(|directory| directory.exists());
        if let Some(saved) = saved {
            filled::copy(saved, cluster.path()).context("failed to copy the filled data")?;
        }
        let members = cluster.start(&mut command(&arguments.program)).await?;
        let mut nodes =
            Nodes { members, joining: None, program: arguments.program.clone(), cluster };
        if saved.is_none() {
            nodes.cluster.load(&arguments.record_options()).await?;
        }
        nodes.until_idle().await?;
        if let (None, Some(directory)) = (saved, &arguments.filled) {
            nodes.members.stop(SIGTERM);
            filled::copy(nodes.cluster.path(), directory)
                .context("failed to save the filled data")?;
            nodes.members = nodes.cluster.start(&mut command(&nodes.program)).await?;
            nodes.until_idle().await?;
        }
        Ok(nodes)
    }

    /// Starts the node that joins, with its data directory if it has one.
    pub(crate) fn start_joining(&mut self) -> Result<()> {
        let mut node = command(&self.program);
        node.args(["node", "--config"]).arg(self.cluster.configure(JOINING)?);
        self.joining = Some(Process::spawn(&mut node)?);
        Ok(())
    }

    /// Kills the node that joins. Returns its data directory.
    pub(crate) fn kill_joining(&mut self) -> PathBuf {
        if let Some(mut node) = self.joining.take() {
            node.stop(SIGKILL);
        }
        self.cluster.data(JOINING)
    }

    pub(crate) async fn info(&self, node: u8) -> Result<Info> {
        let mut connection = Connection::open(self.cluster.address(node), REQUEST_TIMEOUT).await?;
        let reply = connection.request(&["INFO"]).await;
        let Ok(Reply::Bulk(text)) = &reply else { bail!("INFO of n{node} returned {reply:?}") };
        let fields = str::from_utf8(text)?.lines().filter_map(|line| line.split_once(':'));
        Ok(fields.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Waits until no member catches up, flushes or compacts, because clients notice that too.
    async fn until_idle(&mut self) -> Result<()> {
        for (node, field) in itertools::iproduct!(1..=MEMBERS, ["catching_up", "engine_busy"]) {
            while self.info(node).await?.get(field).is_some_and(|count| count != "0") {
                self.ensure_running()?;
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Returns an error unless the join and the cleanup after it are complete.
    pub(crate) async fn ensure_joined(&self) -> Result<()> {
        let settled =
            [("cluster_change", "none"), ("catching_up", "0"), ("misplaced_records", "0")];
        for node in 1..=JOINING {
            let info = self.info(node).await?;
            for (field, expected) in settled {
                let found = info.get(field).map(String::as_str);
                ensure!(found == Some(expected), "n{node} has {field}:{found:?}");
            }
        }
        Ok(())
    }

    /// Returns an error if a node has exited.
    pub(crate) fn ensure_running(&mut self) -> Result<()> {
        let output = self.members.output()?;
        ensure!(!output.contains("has exited"), "a member exited unexpectedly:\n{output}");
        self.joining.iter_mut().try_for_each(Process::ensure_running)
    }

    /// The bytes that the three members have sent in exchanges of records.
    pub(crate) async fn sent_bytes(&self) -> Result<u64> {
        let mut sent = 0;
        for node in 1..=MEMBERS {
            sent += number(&self.info(node).await?, "exchange_sent_bytes")?;
        }
        Ok(sent)
    }

    /// Waits until all replicas have equal Merkle trees, and checks that three hold each key. *Requires*
    /// that no client writes.
    pub(crate) async fn until_equal(&self, keys: u64) -> Result<()> {
        let begun = Instant::now();
        loop {
            let (mut roots, mut copies): (BTreeMap<_, BTreeSet<_>>, _) = (BTreeMap::new(), 0);
            for node in 1..=JOINING {
                for (tree, root) in
                    control::merkle_roots(self.cluster.address(node), REQUEST_TIMEOUT).await?
                {
                    roots.entry(tree).or_default().insert(root);
                }
                copies += live_keys(&self.info(node).await?)?;
            }
            if roots.values().all(|roots| roots.len() == 1) {
                ensure!(copies == keys * 3, "{keys} keys have {copies} copies");
                return Ok(());
            }
            ensure!(begun.elapsed() < EQUAL_DEADLINE, "replicas differ: {roots:?}");
            sleep(POLL_INTERVAL).await;
        }
    }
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
