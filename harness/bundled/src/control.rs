//! Administrative requests that the harness sends to nodes of the bundled store, outside the workload and its history:
//! health checks, pending background work, the cluster map, Merkle roots and the wall clock.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use plan::targets::Status;
use resp::{Endpoint, Reply};
use store::cluster::map::ClusterMap;
use workloads::connection::Connection;

/// Returns an error unless the node answers its clients.
pub async fn ping(node: SocketAddr, timeout: Duration) -> Result<()> {
    match request(node, &["PING"], timeout).await? {
        Reply::Simple(_) => Ok(()),
        other => bail!("PING returned {other:?}"),
    }
}

/// Background work that a node reports. A node is quiescent when all numbers are zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackgroundWork {
    /// Writes that the node keeps for replicas that missed them (hinted handoff), and has not delivered yet.
    pub hints_pending: u64,
    /// Requests that still await replies from replicas, which may lead to hints or read repairs.
    pub awaiting_replies: u64,
    /// Members that the node has marked down.
    pub nodes_down: u64,
    /// The number of other replicas with which the node must still synchronize its data before it answers reads.
    pub catching_up: u64,
}

impl BackgroundWork {
    pub(crate) fn from_info(info: &str) -> Result<BackgroundWork> {
        Ok(BackgroundWork {
            hints_pending: info_field(info, "hints_pending")?,
            awaiting_replies: info_field(info, "late_tasks")?,
            nodes_down: info_field(info, "nodes_down")?,
            catching_up: info_field(info, "catching_up")?,
        })
    }

    /// Describes the first kind of pending work in words that follow a node's name: "has 3 hints to hand over".
    pub fn describe_pending(&self) -> Option<String> {
        let kinds = [
            ("has", self.hints_pending, "hints to hand over"),
            ("waits for", self.awaiting_replies, "late answers"),
            ("has marked", self.nodes_down, "nodes down"),
            ("has yet to sync with", self.catching_up, "replicas"),
        ];
        let (verb, count, noun) = kinds.into_iter().find(|(_, count, _)| *count > 0)?;
        Some(format!("{verb} {count} {noun}"))
    }
}

pub(crate) async fn status(node: SocketAddr, timeout: Duration) -> Result<Status> {
    let info = info(node, timeout).await?;
    // Outstanding replies do not make a node degraded, because a healthy node under load always has some.
    let work = BackgroundWork { awaiting_replies: 0, ..BackgroundWork::from_info(&info)? };
    Ok(Status {
        catching_up: work.catching_up,
        peers: info_field(&info, "nodes_connected").ok().map(|count| count as usize),
        degraded: work.describe_pending(),
        tombstones_reaped: info_field(&info, "tombstones_reaped").ok(),
    })
}

/// Returns the node's cluster map, which lists the members and any membership change in progress.
pub(crate) async fn cluster_map(
    node: impl Into<Endpoint>,
    timeout: Duration,
) -> Result<ClusterMap> {
    match request(node, &["KV.MAP"], timeout).await? {
        Reply::Bulk(text) => yaml::parse(&text).context("KV.MAP did not return a map"),
        other => bail!("KV.MAP returned {other:?}"),
    }
}

pub(crate) async fn info(node: impl Into<Endpoint>, timeout: Duration) -> Result<String> {
    let Reply::Bulk(text) = request(node, &["INFO"], timeout).await? else {
        bail!("INFO did not return a string")
    };
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// A replica set is a group of nodes that store the same keys. Returns (name, Merkle root) for each set of this node.
pub async fn merkle_roots(node: SocketAddr, timeout: Duration) -> Result<Vec<(String, String)>> {
    let Reply::Array(rows) = request(node, &["KV.ROOTS"], timeout).await? else {
        bail!("KV.ROOTS did not return a list")
    };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let rows = rows.iter().map(|row| match row {
        Reply::Array(pair) if let [Reply::Bulk(name), Reply::Bulk(root), ..] = &pair[..] => {
            Some((text(name), text(root)))
        }
        _ => None,
    });
    rows.collect::<Option<_>>().context("KV.ROOTS did not return pairs of strings")
}

pub use cluster::clocks::measure_clock_offset as clock;

/// Sends one request on a new connection. An error reply from the node is returned as `Err`.
pub(crate) async fn request(
    node: impl Into<Endpoint>,
    arguments: &[&str],
    timeout: Duration,
) -> Result<Reply> {
    let mut connection = Connection::open_to(&node.into(), timeout).await?;
    connection.request(arguments).await.map_err(|error| anyhow!("{error}"))
}

pub(crate) fn info_field(info: &str, name: &str) -> Result<u64> {
    let value = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    let value = value.with_context(|| format!("INFO has no field {name}"))?.trim();
    value.parse().with_context(|| format!("{name} is not a number: {value}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_of_info_is_found_by_its_whole_name() {
        let info = "# Cluster\r\nhints_pending_bytes:7\r\nhints_pending:3\r\n";
        assert_eq!(info_field(info, "hints_pending").expect("a number"), 3);
        assert!(info_field(info, "hints").is_err());
        assert!(info_field("nodes_down:many", "nodes_down").is_err());
    }

    #[test]
    fn info_without_one_of_the_counters_is_an_error() {
        let info = "hints_pending:1\r\nlate_tasks:2\r\nnodes_down:3\r\ncatching_up:4\r\n";
        let work =
            BackgroundWork { hints_pending: 1, awaiting_replies: 2, nodes_down: 3, catching_up: 4 };
        assert_eq!(BackgroundWork::from_info(info).expect("whole"), work);
        for line in info.lines() {
            assert!(BackgroundWork::from_info(&info.replace(line, "")).is_err(), "without {line}");
        }
    }
}
