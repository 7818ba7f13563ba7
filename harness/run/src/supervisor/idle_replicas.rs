//! Records containers that share a host name with others (replicas of one service), but received no traffic. The run
//! did not test them, so each is recorded as a *gap* in coverage, which makes the verdict Unknown.

use anyhow::Result;
use checker::Reason;
use checker::notes::Backends;

use crate::supervisor::Supervisor;

/// Records the node groups that no client uses, such as storage behind a router, so reports do not call them idle.
pub(crate) fn record_backends(supervisor: &Supervisor<'_>) -> Result<()> {
    let plan = supervisor.run.plan;
    let has_client = |node: &String| plan.clients.iter().any(|client| client.nodes.contains(node));
    let roles = plan.suite.roles().into_iter().filter(|role| !role.nodes.iter().any(has_client));
    let nodes: Vec<_> = roles.flat_map(|role| role.nodes).collect();
    if nodes.is_empty() || plan.clients.is_empty() {
        return Ok(());
    }
    supervisor.run.recorder.record_note(&Backends { nodes })
}

pub(crate) fn record_gaps(supervisor: &mut Supervisor<'_>) -> Result<()> {
    let Supervisor { run, cluster, .. } = supervisor;
    for name in run.plan.suite.node_names() {
        if let Ok(instance) = cluster.local_instance(&name)
            && instance.is_idle_replica()?
        {
            let detail = format!("the replica {name} got no traffic");
            run.recorder.record_gap(Reason::IdleReplica.because(detail).on(name))?;
        }
    }
    Ok(())
}
