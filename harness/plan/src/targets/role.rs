//! A *role* is a group of nodes with their own command, such as the routers of a sharded cluster. It inherits settings
//! from the enclosing target (the system under test), or from the built-in target that its key `like` names.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_yaml::with::singleton_map;

use super::{
    Check, Dependencies, Description, MayExit, MembershipCommands, NodeKind, RestartPolicy,
    StopSignal,
};
use crate::schema::values::{DurationText, NodeName, TargetName};

/// A group of nodes that run the same command. Absent keys are inherited from `like`, or else from the target,
/// except `setup` and `connection`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct NodeRole {
    /// The name: letters, digits, `-` and `_`.
    pub name: String,
    /// The nodes that have this role. For a job or with `faults: false`, the default is one node named as the role.
    #[serde(default)]
    #[schemars(with = "Vec<NodeName>")]
    pub nodes: Vec<String>,
    /// A ready-made target that these nodes run, with its own replicas, setup and failover.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "TargetName")]
    pub like: Option<String>,
    /// Whether clients and final reads use these nodes. By default, they use the roles under test without `like`.
    /// If none of those can serve clients, they use the first role under test with `like`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<bool>,
    /// Whether these nodes get faults, and count in `cluster.nodes`. The default is true, except for a job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    faults: Option<bool>,
    /// Whether this is a one-off job that must exit with code 0 before the test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    job: Option<bool>,
    /// The roles or nodes that these nodes wait for. By default, they wait until all earlier roles are ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub depends_on: Option<Dependencies>,
    /// When a node is started again after it has exited by itself. The default is never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    restart: Option<RestartPolicy>,
    /// Which exits are not violations if `restart` starts the node again: true for all, or a list of exit codes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    may_exit: Option<MayExit>,
    /// A command that runs after each start of a node, and is repeated until it succeeds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    after_start: Vec<String>,
    /// Host names by which nodes, commands and clients reach a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    host_names: Vec<String>,
    /// What `{{program}}` expands to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    program: Option<String>,
    /// The container image of these nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    image: Option<String>,
    /// Where the data directory is also mounted in the container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    volume: Option<String>,
    /// The command that starts a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    start: Vec<String>,
    /// The signal for a clean shutdown. The default is the image's `STOPSIGNAL`, or SIGTERM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    stop_signal: Option<StopSignal>,
    /// How long the fault `restart` waits for a clean shutdown. The default is 30 seconds.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    stop_timeout: Option<Duration>,
    /// Files in addition to the target's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<String, String>,
    /// Environment variables in addition to the target's.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    environment: BTreeMap<String, String>,
    /// The port on which the nodes serve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    port: Option<u16>,
    /// Readiness check.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Check>")]
    ready: Option<Check>,
    /// Check that succeeds on the leader.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Check>")]
    leader: Option<Check>,
    /// A command that runs once, when these nodes are ready and before the next role starts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    setup: Vec<String>,
    /// Connection strings for these nodes, by the name of their environment variable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    connection: BTreeMap<String, String>,
    /// The commands that change the members of this role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<MembershipCommands>,
}

impl NodeRole {
    /// Converts a role from a Docker Compose file. If it serves clients, it inherits the keys below from `target`.
    pub fn from_compose(role: compose::Role, target: &Description) -> NodeRole {
        let compose::Role { name, nodes, image, port, serves_clients } = role;
        let (image, clients) = (Some(image), Some(serves_clients));
        let role = NodeRole { name, nodes, clients, image, port, ..NodeRole::default() };
        if !serves_clients {
            return role;
        }
        NodeRole {
            port: target.port.or(port),
            ready: target.ready.clone(),
            leader: target.leader.clone(),
            after_start: target.after_start.clone(),
            membership: target.membership.clone(),
            ..role
        }
    }

    /// Whether clients use these nodes. By default they do if the role is under test and does not set `like`.
    pub fn serves_clients(&self) -> bool {
        self.clients.unwrap_or(self.kind() == NodeKind::Tested && self.like.is_none())
    }

    /// Returns whether the nodes are a one-off job, a supporting service that gets no faults, or under test.
    pub fn kind(&self) -> NodeKind {
        match (self.job, self.faults) {
            (Some(true), _) => NodeKind::Job,
            (_, Some(false)) => NodeKind::Support,
            _ => NodeKind::Tested,
        }
    }

    /// Some keys are allowed only in roles under test. Returns the first such key that a job or supporting role sets.
    pub fn misplaced_key(&self) -> Option<&'static str> {
        let keys = [
            ("faults", self.faults == Some(true)),
            ("clients", self.serves_clients()),
            ("leader", self.leader.is_some()),
            ("membership", self.membership.is_some()),
        ];
        let (key, _) = keys.into_iter().find(|(_, is_set)| *is_set)?;
        (self.kind() != NodeKind::Tested).then_some(key)
    }

    /// Merges this role's settings over `target`, which is the target that `like` names, or else the enclosing one.
    pub fn merged_over(&self, target: &Description) -> Description {
        let role = self.clone();
        let own = Description {
            program: role.program,
            image: role.image,
            volume: role.volume,
            start: role.start,
            files: role.files,
            environment: role.environment,
            port: role.port,
            ready: role.ready,
            leader: role.leader,
            stop_signal: role.stop_signal,
            membership: role.membership,
            stop_timeout: role.stop_timeout,
            restart: role.restart,
            may_exit: role.may_exit,
            after_start: role.after_start,
            host_names: role.host_names,
            connection: role.connection,
            ..Description::default()
        };
        let mut base = target.clone();
        if self.like.is_none() {
            base.connection.clear();
        }
        if self.kind() != NodeKind::Tested && self.like.is_some() {
            // These nodes get no faults, so they need no failover and no membership changes.
            base = Description { leader: None, promote: Vec::new(), membership: None, ..base };
        } else if self.kind() != NodeKind::Tested {
            // These keys describe the servers under test, so support nodes and jobs do not inherit them.
            base = Description {
                port: None,
                ready: None,
                leader: None,
                metrics: None,
                membership: None,
                restart: None,
                may_exit: None,
                after_start: Vec::new(),
                host_names: Vec::new(),
                ..base
            };
        }
        Description { setup: role.setup, ..own.merged_over(base) }
    }
}
