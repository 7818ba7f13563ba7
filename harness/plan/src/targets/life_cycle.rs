//! Start-up dependencies and restart policies of nodes, like `depends_on` and `restart` in Docker Compose. A *role* is
//! a named group of nodes, and a *job* is a node that runs once and exits.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NodeGroup, NodeKind};

/// The state that a dependency must reach before the node that depends on it first starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StartCondition {
    /// Its process was started.
    Started,
    /// It has passed its health check.
    Healthy,
    /// All nodes of its role are healthy, and the role's `setup` has run. For a job, it has completed.
    Ready,
    /// It is a job, and has exited with code 0.
    Completed,
}

/// When a node is started again after it has exited by itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RestartPolicy {
    /// It stays down.
    #[default]
    #[serde(alias = "no")]
    Never,
    /// It is restarted unless its exit code was 0.
    OnFailure,
    /// It is restarted after every exit.
    Always,
}

/// Which exits are tolerated if the node is restarted. Death by a signal never is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected true, false, or a list of exit codes")]
pub enum MayExit {
    /// `true` tolerates all exit codes except a shell's codes for a crash; `false` none.
    Any(bool),
    /// Tolerates these exit codes.
    Codes(Vec<u8>),
}

/// The exit codes (128 + signal) of a shell whose child has died of SIGILL, SIGABRT, SIGBUS, SIGFPE or SIGSEGV.
const CRASH_CODES: [i32; 5] = [132, 134, 135, 136, 139];

impl MayExit {
    /// Whether an exit with `code` is tolerated, rather than reported as a crash.
    pub fn allows(&self, code: i32) -> bool {
        match self {
            MayExit::Any(is_allowed) => *is_allowed && !CRASH_CODES.contains(&code),
            MayExit::Codes(codes) => codes.iter().any(|allowed| i32::from(*allowed) == code),
        }
    }
}

/// Maps the name of a node or role to the state that it must reach.
pub type Dependencies = BTreeMap<String, StartCondition>;

/// Returns the nodes that each node waits for. `groups` has one entry for each role, and `declared` looks up a node's
/// `depends-on` key. A node without that key waits until all earlier roles are ready.
pub fn resolve_dependencies(
    groups: &[NodeGroup],
    declared: &dyn Fn(&str) -> Option<Dependencies>,
) -> Result<BTreeMap<String, Dependencies>, String> {
    let mut resolved = BTreeMap::new();
    let mut earlier_nodes = Dependencies::new();
    for group in groups {
        for node in &group.nodes {
            let waits = declared(node)
                .map_or(Ok(earlier_nodes.clone()), |waits| expand_roles(groups, waits));
            resolved.insert(node.clone(), waits.map_err(|why| format!("{node} depends on {why}"))?);
        }
        earlier_nodes.extend(group.nodes.iter().map(|node| (node.clone(), StartCondition::Ready)));
    }
    require_acyclic(&resolved).map(|()| resolved)
}

/// Replaces each role in `declared` with its nodes. Only a whole role can be `Ready`, so waiting for one node to be
/// `Ready` also means waiting for all nodes of its role.
fn expand_roles(groups: &[NodeGroup], declared: Dependencies) -> Result<Dependencies, String> {
    let mut nodes = Dependencies::new();
    for (name, condition) in declared {
        let group_of_node = groups.iter().find(|group| group.contains(&name));
        let Some(group) = group_of_node.or(groups.iter().find(|group| group.name == name)) else {
            return Err(format!("`{name}`, which is neither a role nor a node"));
        };
        if condition == StartCondition::Completed && group.kind != NodeKind::Job {
            return Err(format!("the completion of `{name}`, which is not a job"));
        }
        if group_of_node.is_some() && condition != StartCondition::Ready {
            nodes.insert(name, condition);
        } else {
            nodes.extend(group.nodes.iter().map(|node| (node.clone(), condition)));
        }
    }
    Ok(nodes)
}

fn require_acyclic(dependencies: &BTreeMap<String, Dependencies>) -> Result<(), String> {
    let mut waiting: BTreeSet<_> = dependencies.keys().collect();
    while !waiting.is_empty() {
        let can_start =
            |node: &&String| dependencies[*node].keys().all(|other| !waiting.contains(other));
        let Some(next) = waiting.iter().copied().find(can_start) else {
            return Err(format!(
                "a cycle of dependencies keeps {} from starting; a role without `depends-on` waits for all earlier roles",
                waiting.iter().join(", ")
            ));
        };
        waiting.remove(next);
    }
    Ok(())
}
