//! Finds out which node leads a cluster, appoints another, and fences earlier leaders.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use workloads::Standing;

use super::Cluster;
use crate::cluster::probe::Probe;
use crate::plan::grudge::Grudge;

/// How long a node may take to say whether it leads. It is short, because a paused node uses all of it.
const ANSWER: Duration = Duration::from_millis(100);

/// The number under which the network keeps the cuts of fenced nodes, which no fault has.
const FENCE: u64 = u64::MAX;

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

impl Cluster {
    /// Returns whether packets pass between two nodes in both directions.
    pub(crate) fn connects(&self, one: &str, other: &str) -> bool {
        self.network_faults.connects(one, other, None)
    }

    /// Returns whether packets would pass between two nodes if none was fenced.
    pub(crate) fn would_connect(&self, one: &str, other: &str) -> bool {
        self.network_faults.connects(one, other, Some(FENCE))
    }

    /// Cuts `names`, and no others, off from all other nodes. Their clients still reach them.
    pub(crate) fn fence(&mut self, names: &BTreeSet<String>) -> Result<()> {
        if names.is_empty() {
            return self.mend(FENCE);
        }
        let nodes: Vec<String> = self.nodes.keys().cloned().collect();
        let fences = names.iter().map(|name| Grudge::isolate(name, &nodes));
        let fences = fences.fold(Grudge::none(), |all, fence| all.union(&fence));
        self.cut(FENCE, &fences)
    }

    /// Returns the node that leads. A node that was cut off may believe so, too; then it is the one
    /// that reaches more of the others.
    pub(crate) fn leader(&self, standings: &Standings) -> Option<String> {
        let leaders = standings.iter().filter(|(_, standing)| standing.leads);
        let reached = |name: &str| self.nodes.keys().filter(|it| self.connects(name, it)).count();
        let leader = leaders.max_by_key(|(name, standing)| (reached(name), standing.received));
        leader.map(|(name, _)| name.clone())
    }

    /// Writes into the directory of each node that `name` is the primary, for their next start.
    pub(crate) fn appoint(&mut self, name: &str) -> Result<()> {
        let address = self.network.ip(name).to_string();
        self.nodes.values_mut().try_for_each(|node| node.write("leader", address.clone()))
    }

    /// Returns the work that makes `name` the primary within `patience`, for a background task.
    pub(crate) fn promotion(
        &mut self,
        name: &str,
        patience: Duration,
    ) -> Result<impl Future<Output = Result<()>> + use<>> {
        let probe = self.node(name)?.probe.clone();
        Ok(async move { probe.promote(patience).await })
    }
}
