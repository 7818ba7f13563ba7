//! Binds a planned fault to the nodes that it affects, at its injection: the current leader, and current members.

use std::time::Duration;

use anyhow::{Result, anyhow};

use super::Nemesis;
use crate::cluster::Cluster;
use crate::cluster::leadership::LeaderQuery;
use crate::plan::fault::{AnyFault, FaultAct, Tag};
use crate::plan::schedule::PlannedFault;
use crate::plan::targets::NodeGroup;

/// A first answer within this time does not delay the fault until the next poll.
const QUICK_ANSWER: Duration = Duration::from_millis(10);

/// The leader for the faults that one entry has drawn together. They share it, because the first may depose it.
#[derive(Default)]
pub(super) struct LeaderBinding {
    query: LeaderQuery,
    leader: Option<String>,
}

impl Nemesis {
    /// Returns `fault` with its final nodes. An error says why it must wait.
    pub(super) async fn bind(
        &mut self,
        cluster: &mut Cluster,
        fault: &PlannedFault,
    ) -> Result<PlannedFault> {
        let mut bound = fault.clone();
        if fault.leader.is_some() {
            bound = fault.aimed_at(&self.find_leader(cluster, fault).await?);
            bound = self.among_members(cluster, bound)?;
        }
        if !fault.act.changes_members() || fault.act.has(Tag::HasSteps) {
            return Ok(bound);
        }
        // If the change has to wait, the leader may be another one by then.
        self.leaders.remove(&(fault.spec, fault.at));
        let mut groups = cluster.groups.to_vec();
        let rank =
            |group: &NodeGroup| bound.act.subjects().iter().position(|it| group.contains(it));
        groups.retain(|group| group.changes_members && rank(group).is_some());
        groups.sort_by_key(rank);
        let mut refusal = "the role of its nodes has no `membership`".to_owned();
        for group in groups {
            match bound.act.chosen(&cluster.members().snapshot(&group, self.held())?) {
                Ok(act) => {
                    self.changed_groups.insert(group.name);
                    return Ok(PlannedFault { act, ..bound });
                }
                Err(why) => refusal = why,
            }
        }
        Err(anyhow!(refusal))
    }

    async fn find_leader(&mut self, cluster: &Cluster, fault: &PlannedFault) -> Result<String> {
        let (key, nodes) = ((fault.spec, fault.at), fault.electorate(&cluster.plan.suite, &[])?);
        let is_first_attempt = !self.leaders.contains_key(&key);
        let LeaderBinding { query, leader } = self.leaders.entry(key).or_default();
        let mut result = leader.clone().map_or_else(|| query.poll(cluster, &nodes), Ok);
        if result.is_err() && is_first_attempt {
            tokio::time::sleep(QUICK_ANSWER).await;
            result = query.poll(cluster, &nodes);
        }
        Ok(leader.insert(result.map_err(|why| anyhow!(why))?).clone())
    }

    /// Returns `fault` with members of the same group in the place of spare nodes. The leader is never added.
    pub(crate) fn among_members(
        &self,
        cluster: &mut Cluster,
        mut fault: PlannedFault,
    ) -> Result<PlannedFault> {
        let plan = cluster.plan.clone();
        // No other fault holds a node while one of the leader does.
        let others = if fault.leader.is_some() { &[] } else { &plan.faults[..] };
        for group in cluster.groups.clone().iter() {
            if group.nodes.iter().any(|it| cluster.is_spare(it)) || plan.changes_members() {
                fault = fault
                    .among_members(&cluster.members().snapshot(group, self.claimed())?, others);
            }
        }
        Ok(fault)
    }
}
