//! Records two kinds of nodes that got no client requests. A *backend*, such as storage behind a router, is not meant
//! to get any. An *idle replica* is a container that shares a host name with others, but received no traffic at all.

use anyhow::Result;
use checker::Reason;
use checker::notes::Backends;

use crate::supervisor::Supervisor;

/// Records the backends: the nodes of each *role* (named node group) without clients. Reports then expect no requests.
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

/// Records each idle replica on this machine as a *gap* (something left untested), which makes the verdict Unknown.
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
