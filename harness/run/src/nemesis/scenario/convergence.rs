//! Implements the step `await: convergence` of a scenario (a scripted sequence of faults). A background task checks
//! that all nodes are healthy, that no shard has two leaders and, if no workload writes, that the replicas are equal.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::probe::NodeProbe;
use cluster::quiescence::{compare_dependencies, quiesce};
use cluster::tasks::JoinSet;
use plan::targets::Capability;
use workloads::Protocol;

use super::ScenarioContext;
use crate::POLL_INTERVAL;

const NODE_TIMEOUT: Duration = Duration::from_secs(1);

/// The check that is running, if any, and the reason why the previous one failed.
#[derive(Default)]
pub(super) struct ConvergenceQuery {
    task: JoinSet<Result<(), String>>,
    pub(super) last_error: Option<String>,
}

impl ConvergenceQuery {
    /// Returns true if a check has just passed and no failover is in progress. Otherwise keeps a check running.
    pub(super) fn poll(&mut self, cx: &ScenarioContext<'_>) -> bool {
        if let Some(Ok(result)) = self.task.try_join_next() {
            self.last_error = result.err();
            if self.last_error.is_none() && !cx.scheduler.is_failing_over {
                return true;
            }
        }
        if self.task.is_empty() {
            // While a workload writes, the replicas of a correct cluster may never be equal.
            let compare_replicas = cx.cluster.plan.suite.workloads.is_empty();
            self.task.spawn(check(cx.cluster.probes(), compare_replicas));
        }
        false
    }
}

/// Fails with the reason if `nodes` have not converged. A `NodeProbe` is a handle for querying one node.
async fn check(nodes: BTreeMap<String, NodeProbe>, compare_replicas: bool) -> Result<(), String> {
    tokio::time::sleep(POLL_INTERVAL).await;
    for (name, node) in &nodes {
        let health = node.check_health(/* peer_count */ nodes.len() - 1, NODE_TIMEOUT).await;
        health.map_err(|error| format!("{name}: {error:#}"))?;
    }
    check_single_leaders(&nodes).await?;
    if !compare_replicas {
        return Ok(());
    }
    // `quiesce` waits for equal replicas; with a zero timeout it compares them once. Then compare the replicas of any
    // database that the tested service depends on.
    quiesce(&nodes, Duration::ZERO, POLL_INTERVAL).await?;
    compare_dependencies(&nodes).await
}

/// Fails if two nodes claim to lead the same shard. A deposed leader may look healthy, and accept writes that it will
/// lose. Only schism's built-in clients report a node's shard, so nodes with other clients are skipped.
async fn check_single_leaders(nodes: &BTreeMap<String, NodeProbe>) -> Result<(), String> {
    let mut leaders = BTreeMap::new();
    for (name, probe) in nodes {
        // `ready_made` is set if the node's group runs a built-in target, such as etcd. `can_query_role` says whether
        // its client can ask who leads. `Protocol::Command` is a client program that the user supplies.
        let reports_shard = match probe.node.group().ready_made {
            Some(target) => target.can_query_leadership,
            None => !matches!(probe.target.info.protocol, None | Some(Protocol::Command(_))),
        };
        if !reports_shard || !probe.target.supports(Capability::Leader) {
            continue;
        }
        let role = probe.role(NODE_TIMEOUT).await.map_err(|error| format!("{name}: {error:#}"))?;
        let shard = (&probe.node.group().name, /* shard within the node group */ role.group);
        if role.leads
            && let Some(other) = leaders.insert(shard, name)
        {
            return Err(format!("both {other} and {name} claim to be the leader"));
        }
    }
    Ok(())
}
