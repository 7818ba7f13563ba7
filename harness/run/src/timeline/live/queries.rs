//! Answers the read-only requests that `schism ctl` sends to a cluster started by `schism up`: how to connect to it,
//! its status, and the replicas of a key. The returned futures borrow nothing, so they can run as separate tasks, and
//! waiting for a paused node does not delay any fault.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::Cluster;
use cluster::probe::NodeProbe;
use cluster::tasks::join_all;
use itertools::Itertools as _;
use plan::suite::missing_capability_message;
use plan::targets::Capability;
use sandbox::isolation::attach::NetworkAccess;
use serde_json::json;

use crate::nemesis::control::{
    CallError, ConnectionInfo, ControlAnswer, ControlReply, LiveSession,
};
use crate::supervisor::Supervisor;

/// How long to wait for a node's reply. A paused node never replies, so this is short.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) fn connection_info(session: &LiveSession, supervisor: &Supervisor<'_>) -> ControlReply {
    let describe = || {
        let suite = &supervisor.run.plan.suite;
        let addresses = supervisor.cluster.addresses();
        let hosts_file = supervisor.cluster.hosts_file.clone();
        // A *spare* is a node that is not a member of the cluster, but may join it later.
        let mut serving = suite.client_nodes();
        serving.retain(|node| !supervisor.cluster.is_spare(node));
        anyhow::Ok(serde_json::to_value(ConnectionInfo {
            nodes: suite.node_names().iter().map(|name| (name.clone(), addresses[name])).collect(),
            serving,
            connection: connection_strings(&supervisor.cluster)?,
            exported: workloads::exported::environment(), // Variables set by the target's `setup` commands.
            run_directory: std::path::absolute(supervisor.run.directory.path())?,
            network: if suite.cluster.hosts.is_empty() {
                // `outer_pid` is our PID outside our PID namespace. Clients need it to enter the nodes' network.
                NetworkAccess::of_this_run(session.outer_pid, hosts_file)?
            } else {
                Some(NetworkAccess::of_hosts(hosts_file))
            },
        })?)
    };
    let json = describe().map_err(|error| CallError::Failed(format!("{error:#}")))?;
    Ok(ControlAnswer { text: String::new(), json })
}

/// Returns connection strings for the current members. Leaders come first, because some strings hold only one address.
fn connection_strings(cluster: &Cluster) -> anyhow::Result<BTreeMap<String, String>> {
    let suite = &cluster.plan.suite;
    let mut node = cluster.node_contexts(&suite.node_names()[..1]).remove(0);
    for peer in &mut node.nodes {
        peer.is_spare = cluster.is_spare(&peer.name);
    }
    node.nodes.sort_by_key(|peer| !cluster.last_known_leaders().any(|leader| *leader == peer.name));
    let client_environment = suite.cluster.target().info.client_environment.clone();
    client_environment.map_or(Ok(BTreeMap::new()), |it| it.connection_strings(&node))
}

pub(super) fn status(
    supervisor: &mut Supervisor<'_>,
    fault_list: ControlAnswer,
) -> impl Future<Output = ControlAnswer> + use<> {
    let names = supervisor.run.plan.suite.node_names();
    let name_width = names.iter().map(String::len).max().unwrap_or_default();
    let mut queries = Vec::new();
    for name in &names {
        let stop_reason = why_not_running(supervisor, name);
        let probe = supervisor.cluster.nodes()[name].probe.clone();
        queries.push(node_status(probe, stop_reason, name_width));
    }
    let queries = join_all(queries);
    async move {
        let rows = queries.await;
        let table = rows.iter().map(|node| node.text.trim_end()).join("\n");
        let active = if fault_list.text.is_empty() { "no active faults" } else { &fault_list.text };
        let nodes = rows.into_iter().map(|node| node.json).collect_vec();
        ControlAnswer {
            text: format!("{table}\n\n{active}"),
            json: json!({ "nodes": nodes, "faults": fault_list.json["faults"] }),
        }
    }
}

fn why_not_running(supervisor: &mut Supervisor<'_>, node: &str) -> Option<&'static str> {
    if supervisor.cluster.is_running(node) {
        None
    } else if supervisor.cluster.is_running_or_restarting(node) {
        Some("restarting")
    } else if supervisor.cluster.is_spare(node) {
        Some("spare")
    } else if supervisor.scheduler.crashed_nodes.contains(node)
        && !supervisor.scheduler.reserved_nodes().contains(node)
    {
        Some("crashed") // A *reserved* node is under the control of an active fault, so it counts as "down".
    } else {
        Some("down")
    }
}

async fn node_status(
    probe: NodeProbe,
    stop_reason: Option<&'static str>,
    name_width: usize,
) -> ControlAnswer {
    let is_up = stop_reason.is_none() && probe.check_ready(NODE_TIMEOUT).await.is_ok();
    let state = stop_reason.unwrap_or(if is_up { "up" } else { "unavailable" });
    let is_leader = is_up
        && probe.target.supports(Capability::Leader)
        && probe.role(NODE_TIMEOUT).await.is_ok_and(|role| role.leads);
    let peer_view = match probe.target.inspector().filter(|_| is_up) {
        Some(inspector) => inspector.peer_view(&probe.node, NODE_TIMEOUT).await.ok(),
        None => None,
    };
    let (name, address, group) = (&probe.node.name, probe.node.address, probe.node.group());
    // A node group with `ready_made` set is a separate cluster, such as an etcd next to the database, and may have its
    // own leader. If there is such a group, show each node's group, to tell the leaders apart.
    let groups = probe.node.groups.iter().filter(|it| it.receives_faults());
    let role = match groups.clone().map(|it| it.name.len()).max() {
        Some(width) if groups.clone().any(|it| it.ready_made.is_some()) => {
            format!("{:width$}  ", group.name)
        }
        _ => String::new(),
    };
    let leader = if is_leader { "leader " } else { "" };
    let peers = peer_view.as_ref().map_or_default(ToString::to_string);
    ControlAnswer {
        text: format!("{name:name_width$}  {role}{address:16}  {state:11}  {leader}{peers}"),
        json: json!({
            "name": name, "address": address, "state": state, "leader": is_leader, "peers": peer_view,
            "role": Some(&group.name).filter(|name| !name.is_empty()),
        }),
    }
}

pub(super) fn show_key(
    cluster: &Cluster,
    key: String,
) -> impl Future<Output = ControlReply> + use<> {
    let suite = &cluster.plan.suite;
    let target = suite.cluster.target();
    let nodes = cluster.node_contexts(&suite.node_names());
    let unsupported = CallError::Refused(format!(
        "`show` {}",
        missing_capability_message(suite, Capability::Inspection)
    ));
    async move {
        let inspector = target.inspector().ok_or(unsupported)?;
        let report = inspector.show_key(&nodes, &key, NODE_TIMEOUT).await;
        let report = report.map_err(|error| CallError::Failed(format!("{error:#}")))?;
        Ok(ControlAnswer { text: report.to_string(), json: json!(report) })
    }
}
