//! Finds out which node leads a cluster, and appoints another.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use workloads::Standing;

use super::Cluster;
use crate::cluster::probe::Probe;

/// How long a node may take to say whether it leads. It is short, because a paused node uses all of it.
const ANSWER: Duration = Duration::from_millis(100);

/// What each node says of itself. Nodes that do not answer are absent.
pub(crate) type Standings = BTreeMap<String, Standing>;

/// Asks all of `nodes` at the same time, and again with `timeouts.connect` unless a majority answers.
pub(crate) async fn ask(nodes: BTreeMap<String, Probe>) -> Standings {
    let standings = ask_within(nodes.clone(), |_| ANSWER).await;
    if standings.len() > nodes.len() / 2 {
        standings
    } else {
        ask_within(nodes, Probe::request_timeout).await
    }
}

async fn ask_within(nodes: BTreeMap<String, Probe>, timeout: fn(&Probe) -> Duration) -> Standings {
    let asked = nodes
        .into_iter()
        .map(|(name, probe)| async move { Some((name, probe.role(timeout(&probe)).await.ok()?)) });
    join_all(asked).await.into_iter().flatten().collect()
}

/// Asks nodes in the background which of them leads.
#[derive(Default)]
pub(crate) struct LeaderQuery {
    task: JoinSet<(Standings, Instant)>,
    has_been_answered: bool,
}

impl LeaderQuery {
    const RETRY_PAUSE: Duration = Duration::from_millis(30);
    /// An older answer is discarded, because an election may have happened since.
    const AGE_MAX: Duration = Duration::from_millis(500);

    /// Returns the leader among `nodes` if a query has just found one, and otherwise keeps asking.
    pub(crate) fn poll(
        &mut self,
        cluster: &Cluster,
        nodes: &[String],
    ) -> Result<String, &'static str> {
        if let Some(Ok((standings, time))) = self.task.try_join_next() {
            self.has_been_answered = true;
            if let Some(leader) =
                cluster.leader(&standings).filter(|_| time.elapsed() < Self::AGE_MAX)
            {
                return Ok(leader);
            }
        }
        if self.task.is_empty() {
            let (mut probes, is_retry) = (cluster.probes(), self.has_been_answered);
            probes.retain(|name, _| nodes.contains(name));
            self.task.spawn(async move {
                if is_retry {
                    sleep(Self::RETRY_PAUSE).await;
                }
                (ask(probes).await, Instant::now())
            });
        }
        Err(if self.has_been_answered { "there is no leader" } else { NO_ANSWER })
    }
}

const NO_ANSWER: &str = "nodes have not reported yet whether they are the leader; the target's `leader` check may be \
                         slow, or a `client-partition` blocks the query";

impl Cluster {
    /// Returns the node that leads. A node that was cut off may believe so, too; then it is the one
    /// that reaches more of the others.
    pub(crate) fn leader(&self, standings: &Standings) -> Option<String> {
        let leaders = standings.iter().filter(|(_, standing)| standing.leads);
        let reached =
            |name: &str| self.nodes.keys().filter(|it| self.links.connects(name, it)).count();
        let leader = leaders.max_by_key(|(name, standing)| (reached(name), standing.received));
        leader.map(|(name, _)| name.clone())
    }

    /// Writes into the directory of each node that `name` is the primary, for their next start.
    pub(crate) fn appoint(&mut self, name: &str) -> Result<()> {
        let address = self.links.network.ip(name).to_string();
        self.nodes.values_mut().try_for_each(|node| node.write("leader", address.clone()))
    }
}
