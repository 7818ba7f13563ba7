//! Finds the current leader by asking every node for its role, for faults that target the leader. Also records leader
//! changes in the *journal*, the run's log of node events, and tells nodes their new primary after a failover.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use plan::fault::FaultTag;
use plan::targets::Capability;
use tokio::time::{Instant, sleep};
use workloads::Leadership;

use super::Cluster;
use crate::node::Node;
use crate::probe::NodeProbe;
use crate::tasks::{JoinSet, join_all};

/// How long a node may take to say whether it leads. It is short, because each query waits this long for a paused node.
const REPLY_TIMEOUT: Duration = Duration::from_millis(100);

/// The role that each node reports. Nodes that do not answer are absent.
pub type ReportedRoles = BTreeMap<String, Leadership>;

/// Asks all `nodes` concurrently whether they lead. If no majority answers quickly, retries with a longer timeout.
pub async fn query_roles(nodes: BTreeMap<String, NodeProbe>) -> ReportedRoles {
    let roles = query_roles_within(nodes.clone(), |_| REPLY_TIMEOUT).await;
    if roles.len() > nodes.len() / 2 {
        return roles;
    }
    query_roles_within(nodes, NodeProbe::request_timeout).await
}

/// Asks all of `nodes` for their roles once, each with the timeout that `timeout` returns.
pub async fn query_roles_within(
    nodes: BTreeMap<String, NodeProbe>,
    timeout: fn(&NodeProbe) -> Duration,
) -> ReportedRoles {
    let queries = nodes
        .into_iter()
        .map(|(name, probe)| async move { Some((name, probe.role(timeout(&probe)).await.ok()?)) });
    join_all(queries).await.into_iter().flatten().collect()
}

/// A search for the leader that runs in the background, and that a fault polls without blocking.
#[derive(Default)]
pub struct LeaderQuery {
    task: JoinSet<(ReportedRoles, Instant)>,
    /// Whether a query has completed, even if it found no leader.
    pub has_completed: bool,
    /// All nodes that claimed to lead in the last answer.
    pub leaders: Vec<String>,
}

impl LeaderQuery {
    const RETRY_PAUSE: Duration = Duration::from_millis(30);
    /// An older answer is discarded, because an election may have happened since.
    const AGE_MAX: Duration = Duration::from_millis(500);

    /// Returns the leader among `nodes` if a recent query found one. Otherwise returns why not, and keeps querying.
    pub fn poll(&mut self, cluster: &Cluster, nodes: &[String]) -> Result<String, &'static str> {
        if let Some(Ok((roles, time))) = self.task.try_join_next() {
            self.has_completed = true;
            self.leaders = cluster.leaders(&roles, nodes);
            if let Some(leader) = self.leaders.first().filter(|_| time.elapsed() < Self::AGE_MAX) {
                return Ok(leader.clone());
            }
        }
        if self.task.is_empty() {
            let (mut probes, is_retry) = (cluster.probes(), self.has_completed);
            probes.retain(|name, _| nodes.contains(name));
            self.task.spawn(async move {
                if is_retry {
                    sleep(Self::RETRY_PAUSE).await;
                }
                (query_roles(probes).await, Instant::now())
            });
        }
        Err(if self.has_completed { "there is no leader" } else { NO_ANSWER })
    }
}

const NO_ANSWER: &str = "nodes have not reported yet whether they are the leader; the target's `leader` check may be \
                         slow, or a `client-partition` blocks the query";

/// Polls a node's role forever, through its `probe` (the handle for querying it), which writes replies to the journal.
async fn watch_role(probe: NodeProbe, node_count: u32) {
    const TICK: Duration = Duration::from_millis(100);
    /// Polls are spaced so that the queries of all nodes together take at most `1 / COST_FACTOR` of the elapsed time.
    const COST_FACTOR: u32 = 40;
    /// The journal's `epoch` is a counter that changes when the leader is likely to step down. To time that change
    /// precisely, the leader is then polled on this many consecutive ticks, provided that its queries are fast.
    const QUICK_POLLS: u8 = 6;
    let (mut fastest_query, mut next_poll, mut epoch) =
        (Duration::MAX, Instant::now(), probe.journal.epoch());
    let mut quick_polls = 0_u8;
    loop {
        let (name, sent_at) = (&probe.node.name, Instant::now());
        if epoch != probe.journal.epoch() {
            (epoch, quick_polls) = (probe.journal.epoch(), QUICK_POLLS);
        }
        let may_be_deposed = quick_polls > 0 && fastest_query < TICK && probe.journal.leads(name);
        if (sent_at >= next_poll || may_be_deposed) && probe.journal.running_since(name).is_some() {
            quick_polls = quick_polls.saturating_sub(1);
            if probe.role(probe.request_timeout()).await.is_ok() {
                fastest_query = fastest_query.min(sent_at.elapsed());
                next_poll = sent_at + fastest_query * node_count * COST_FACTOR;
            }
        }
        sleep(TICK).await;
    }
}

impl Cluster {
    /// Whether this run polls roles to record leader changes.
    pub fn watches_leaders(&self) -> bool {
        // A fault that blocks clients would drop our queries too, and count them as dropped requests of the workload.
        let blocks_clients =
            self.plan.faults.iter().any(|fault| fault.act.has_tag(FaultTag::BlocksClients));
        self.tested_nodes().count() > 1
            && !blocks_clients
            && self.plan.suite.cluster.supports(Capability::Leader)
    }

    /// Returns the nodes that claimed to lead when they last answered.
    pub fn last_known_leaders(&self) -> impl Iterator<Item = &String> {
        self.nodes.keys().filter(|name| self.nodes[*name].probe.journal.leads(name))
    }

    /// Spawns the tasks that record leader changes. Dropping the returned set stops them.
    pub fn watch_leaders(&self) -> JoinSet<()> {
        let (mut tasks, node_count) = (JoinSet::default(), self.tested_nodes().count() as u32);
        if self.watches_leaders() {
            self.tested_nodes()
                .for_each(|(_, node)| tasks.spawn(watch_role(node.probe.clone(), node_count)));
        }
        tasks
    }

    /// Returns the nodes that claim to lead. Those that reach the most nodes come first, because a partitioned leader
    /// may have been deposed. In a tie, the node wins whose group (such as a shard) appears first in `nodes`, and then
    /// the node that has received the most changes.
    fn leaders(&self, roles: &ReportedRoles, nodes: &[String]) -> Vec<String> {
        let reachable_count = |name: &str| {
            self.tested_nodes().filter(|(peer, _)| self.links.connects(name, peer)).count()
        };
        let rank = |name: &str| {
            nodes.iter().position(|node| self.nodes[name].probe.node.group().contains(node))
        };
        let mut leaders: Vec<_> = roles.keys().filter(|name| roles[*name].leads).cloned().collect();
        leaders.sort_by_key(|name| {
            (Reverse(reachable_count(name)), rank(name), Reverse(roles[name].received))
        });
        leaders
    }

    /// Writes the address of `name` to the file `leader` of all nodes of its target, which read it at their next start.
    pub fn appoint_primary(&mut self, name: &str) -> Result<()> {
        let address = self.links.network.ip(name).to_string();
        let primary = self.node(name)?.probe.node.clone();
        let is_peer =
            |node: &&mut Node| node.probe.node.group().is_in_same_cluster_as(primary.group());
        let mut peers = self.nodes.values_mut().filter(is_peer);
        peers.try_for_each(|node| node.write_file("leader", address.clone()))
    }
}
