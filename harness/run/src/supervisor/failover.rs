//! Acts as the failover manager for primary-replica servers that do not elect a primary themselves.
//!
//! If a fault cuts the primary off from a majority of the nodes for a second, the most up-to-date node of that majority
//! is promoted. Every other node is restarted as a replica once it can reach the new primary. Until then, the old
//! primary still answers clients. A merely slow primary is not replaced, as a fault-free run could then lose writes.
//!
//! Before the successor is chosen, the old primary is *fenced*: partitioned from the other nodes until it is a replica.
//! Otherwise a replica could acknowledge a write that the new primary never sees. Synchronous replication then loses
//! nothing, because the old primary can complete no more writes, and some node of the majority has all earlier ones.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use checker::notes;
use cluster::Cluster;
use cluster::leadership::{ReportedRoles, query_roles};
use cluster::tasks::{JoinHandle, spawn};
use tokio::time::Instant;

use crate::history::recorder::Recorder;
use crate::nemesis::FaultScheduler;

/// How long the primary may be unreachable before it is replaced.
const PRIMARY_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Failover {
    recorder: Recorder,
    /// The primary and its replicas.
    nodes: Vec<String>,
    primary: String,
    /// Since when the primary has been out of reach of a majority. `None` while it is reachable.
    missing_since: Option<Instant>,
    /// The old primaries that are not replicas of the new primary yet, including the one that is being replaced.
    fenced: BTreeSet<String>,
    /// The nodes that have yet to be restarted as replicas of the new primary.
    pending_replicas: BTreeSet<String>,
    /// The restarted replicas that do not answer yet, because they are copying the primary's data.
    syncing: BTreeSet<String>,
    /// A background query that asks each node for its role: whether it is the primary, and how up to date it is.
    role_query: Option<JoinHandle<ReportedRoles>>,
    /// The node that is being promoted, and the task that promotes it.
    promotion: Option<(String, JoinHandle<Result<()>>)>,
}

impl Failover {
    pub(crate) fn new(nodes: Vec<String>, recorder: Recorder) -> Failover {
        Failover {
            recorder,
            primary: nodes[0].clone(),
            nodes,
            missing_since: None,
            fenced: BTreeSet::new(),
            pending_replicas: BTreeSet::new(),
            syncing: BTreeSet::new(),
            role_query: None,
            promotion: None,
        }
    }

    /// Asks the nodes for their roles, and takes the first node that claims to be the primary.
    pub(crate) async fn find_primary(&mut self, cluster: &Cluster) {
        for name in &self.nodes {
            let role = cluster.nodes()[name].probe.role(cluster.timeouts.command()).await;
            if role.is_ok_and(|role| role.leads) {
                return self.primary.clone_from(name);
            }
        }
    }

    /// Whether no failover is in progress: the primary is reachable, and all running nodes replicate from it.
    pub(crate) fn is_settled(&self) -> bool {
        let waiting_nodes = [&self.fenced, &self.pending_replicas, &self.syncing];
        self.missing_since.is_none()
            && self.promotion.is_none()
            && waiting_nodes.iter().all(|set| set.is_empty())
    }

    /// Advances the failover by one step, without waiting for any node. Below, `to` is the node being promoted.
    pub(crate) async fn poll(
        &mut self,
        cluster: &mut Cluster,
        scheduler: &FaultScheduler,
    ) -> Result<()> {
        if let Some((to, task)) = self.promotion.take_if(|(_, task)| task.is_finished()) {
            match task.await? {
                Ok(()) => {
                    self.missing_since = None;
                    let nodes = self.nodes.iter().cloned();
                    self.pending_replicas = nodes.filter(|node| *node != to).collect();
                    let from = Some(std::mem::replace(&mut self.primary, to.clone()));
                    self.recorder.record_note(&notes::Failover { from, to, failed: None })?;
                }
                // Record the error in the history. A later poll retries the promotion, perhaps with another node.
                Err(error) => {
                    let failed = Some(format!("{error:#}"));
                    self.recorder.record_note(&notes::Failover { from: None, to, failed })?;
                }
            }
        }
        if self.promotion.is_some() {
            return Ok(());
        }
        let mut probes = cluster.probes();
        probes.retain(|name, _| self.nodes.contains(name));
        let role_query = self.role_query.get_or_insert_with(|| spawn(query_roles(probes)));
        if !role_query.is_finished() {
            return Ok(());
        }
        let roles = role_query.await?;
        self.role_query = None;
        self.syncing.retain(|node| !roles.contains_key(node)); // `roles` has only the nodes that answered.
        let is_primary_faulted = self.is_primary_faulted(cluster, scheduler);
        let links = &*cluster.links();
        let connects = |from: &str, to: &str| links.connects(from, to);
        if has_majority(&self.primary, &self.nodes, &roles, connects) {
            self.missing_since = None;
            return self.restart_pending_replicas(cluster, scheduler).await;
        }
        if self.missing_since.is_none() && !is_primary_faulted {
            return Ok(());
        }
        if self.missing_since.get_or_insert_with(Instant::now).elapsed() < PRIMARY_TIMEOUT {
            return Ok(());
        }
        if let Some(next) = successor(&self.primary, &self.nodes, &roles, connects) {
            if self.fenced.insert(self.primary.clone()) {
                // Choose the successor at the next poll, because replicas may have received writes before the fence.
                return cluster.links().fence(&self.fenced, &self.nodes);
            }
            cluster.appoint_primary(&next)?;
            let (node, timeout) = (cluster.node(&next)?.probe.clone(), cluster.timeouts.command());
            self.promotion = Some((next, spawn(async move { node.promote(timeout).await })));
        }
        Ok(())
    }

    /// Whether the primary is down, paused, still restarting, or partitioned from a majority of the nodes.
    fn is_primary_faulted(&self, cluster: &mut Cluster, scheduler: &FaultScheduler) -> bool {
        let mut faulted_nodes = scheduler.reserved_nodes();
        faulted_nodes.extend(scheduler.restarting_nodes());
        let mut reached = self.nodes.clone();
        reached.retain(|node| cluster.is_running(node) && !faulted_nodes.contains(node));
        reached
            .retain(|node| *node == self.primary || cluster.links().connects(&self.primary, node));
        !reached.contains(&self.primary) || reached.len() <= self.nodes.len() / 2
    }

    /// Restarts the pending replicas that can reach the primary, unless a fault controls their process. A node that is
    /// down needs no restart here: it becomes a replica at its next start.
    async fn restart_pending_replicas(
        &mut self,
        cluster: &mut Cluster,
        scheduler: &FaultScheduler,
    ) -> Result<()> {
        let faulted_nodes = scheduler.reserved_nodes();
        self.pending_replicas.retain(|node| cluster.is_running(node));
        let can_restart = |node: &String| {
            !faulted_nodes.contains(node) && cluster.links().would_connect(&self.primary, node)
        };
        let to_restart: Vec<_> = self.pending_replicas.extract_if(.., can_restart).collect();
        self.syncing.extend(to_restart.iter().cloned());
        cluster.kill(&to_restart).await?;
        let fenced = self.fenced.len();
        self.fenced.retain(|node| self.pending_replicas.contains(node));
        if self.fenced.len() < fenced {
            cluster.links().fence(&self.fenced, &self.nodes)?;
        }
        cluster.restart(&to_restart).await
    }
}

/// Whether `node` answers, and reaches a majority of `nodes` that answer, itself included.
fn has_majority(
    node: &str,
    nodes: &[String],
    roles: &ReportedRoles,
    connects: impl Fn(&str, &str) -> bool,
) -> bool {
    let reached = roles.keys().filter(|other| *other == node || connects(node, other)).count();
    roles.contains_key(node) && reached > nodes.len() / 2
}

/// Returns the node with the highest replication offset (`received`) among those that reach a majority.
fn successor(
    primary: &str,
    nodes: &[String],
    roles: &ReportedRoles,
    connects: impl Fn(&str, &str) -> bool + Copy,
) -> Option<String> {
    let others = roles.iter().filter(|(name, _)| *name != primary);
    let candidates = others.filter(|(name, _)| has_majority(name, nodes, roles, connects));
    candidates.max_by_key(|(_, role)| role.received).map(|(name, _)| name.clone())
}

#[cfg(test)]
mod tests {
    use workloads::Leadership;

    use super::*;

    fn nodes() -> Vec<String> {
        ["n1", "n2", "n3"].map(str::to_owned).to_vec()
    }

    fn roles(received: &[(&str, u64)]) -> ReportedRoles {
        let role = |&(name, received): &(&str, u64)| {
            (name.to_owned(), Leadership { received, ..Leadership::default() })
        };
        received.iter().map(role).collect()
    }

    #[test]
    fn the_node_that_has_received_most_succeeds_a_primary_that_is_gone() {
        let left = roles(&[("n2", 5), ("n3", 7)]);
        assert!(!has_majority("n1", &nodes(), &left, |_, _| true));
        assert_eq!(successor("n1", &nodes(), &left, |_, _| true), Some("n3".to_owned()));
    }

    #[test]
    fn a_fenced_primary_does_not_succeed_its_successor() {
        let all = roles(&[("n1", 9), ("n2", 5), ("n3", 7)]);
        let n1_is_fenced = |one: &str, other: &str| one != "n1" && other != "n1";
        assert_eq!(successor("n3", &nodes(), &all, n1_is_fenced), Some("n2".to_owned()));
        let left = roles(&[("n1", 9), ("n2", 5)]);
        assert_eq!(successor("n3", &nodes(), &left, n1_is_fenced), None);
    }

    #[test]
    fn nobody_succeeds_without_a_majority() {
        let all = roles(&[("n1", 9), ("n2", 5), ("n3", 7)]);
        let n1_is_alone = |one: &str, other: &str| one != "n1" && other != "n1";
        assert!(!has_majority("n1", &nodes(), &all, n1_is_alone));
        assert_eq!(successor("n1", &nodes(), &all, n1_is_alone), Some("n3".to_owned()));
        assert_eq!(successor("n1", &nodes(), &all, |_, _| false), None);
        assert_eq!(successor("n1", &nodes(), &roles(&[("n2", 5)]), |_, _| true), None);
    }
}
