//! A *target* is the database under test. This module defines its description in a suite, and its traits.
//!
//! ```text
//! target: etcd                          a built-in or registered target
//! target: { like: etcd, program: … }    that target, with some keys overridden
//! target: { start: […], ready: … }      a server that the suite describes in full
//! target: { schism: { sync: … } }       the bundled store (schism's own database), with its options
//! ```
//!
//! Commands and files are Jinja templates: `{{ip}}` is the node's address, and `members` lists all nodes.

mod built_in;
mod capability;
mod group;
mod info;
pub mod inspection;
mod interface;
pub mod keyspaces;
mod life_cycle;
mod login;
mod marks;
pub mod membership;
mod node;
mod quorums;
mod replicas;
mod resolved;
mod role;
pub mod templates;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

pub use built_in::BuiltInTarget;
pub use capability::Capability;
pub use group::{NodeGroup, NodeKind, ReadyMadeRole};
pub use info::{ClientEnvironment, TargetInfo};
pub use interface::{Leader, SetupScope, Target};
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
pub use life_cycle::{Dependencies, MayExit, RestartPolicy, StartCondition, resolve_dependencies};
pub use login::LoginSpec;
pub use marks::{MarkSource, compile_fatal_patterns};
pub use node::{ContainerOptions, Launch, NodeContext, Peer, Shell};
pub use quorums::Quorums;
pub use replicas::{Repairer, ReplicaState, Replicas, Status};
pub use resolved::{ResolvedTarget, TargetCache};
pub use role::NodeRole;
pub use sandbox::process::StopSignal;
use schemars::JsonSchema;
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_yaml::with::{singleton_map, singleton_map_recursive};
use workloads::Protocol;

use crate::schema::values::{DurationText, TargetNameOrFile};
use crate::suite::StoreOptions;

/// The port for clients if a target names none.
pub const DEFAULT_PORT: u16 = 7000;

/// The servers that a suite tests: a name, or a description.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum TargetSpec {
    /// A built-in target, `schism` for the bundled store, or the path of a file whose target is used.
    Named(#[schemars(with = "TargetNameOrFile")] String),
    /// A target described in the suite.
    Described(Box<Description>),
}

/// Definition of a target. Absent fields are inherited from the target named in `like`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Description {
    /// A built-in target, or the path of a file, from which to inherit the other keys. The bundled store and targets
    /// in Rust accept only `program`, `build`, `actions` and `fail-on-log`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "TargetNameOrFile")]
    pub like: Option<String>,
    /// Selects the bundled store, with these options.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schism: Option<StoreOptions>,
    /// A Compose file that describes the nodes, or a map with that `file` and the purpose of its services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compose: Option<compose::Compose>,
    /// The executable, as in `{ like: etcd, program: /opt/etcd }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The container image in which servers run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The data directory in the image. Default: the image's volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<String>,
    /// A command (no template) that runs on this machine, with network access, before every run, replay and benchmark.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub build: Vec<String>,
    /// The command that starts a node, as a list of arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub start: Vec<String>,
    /// A command whose first line of output is the server's version, for reports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub version: Vec<String>,
    /// The signal for a clean shutdown. The default is the image's `STOPSIGNAL`, or SIGTERM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub stop_signal: Option<StopSignal>,
    /// How long the `restart` fault waits for a clean shutdown. Default: `30s`; 1 or 2 minutes in built-in targets.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub stop_timeout: Option<Duration>,
    /// An exit code besides 0 with which the server ends a clean shutdown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_exit_code: Option<u8>,
    /// Files that are written to the node's directory before its first start, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// Environment variables of the servers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub environment: BTreeMap<String, String>,
    /// The port for clients. Default: 7000, but with `compose` one that the service publishes or exposes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The server's other ports, which must be free on remote hosts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_ports: Vec<u16>,
    /// A check that the node serves clients. By default it must accept a connection.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Check>")]
    pub ready: Option<Check>,
    /// A check that the node is the leader; it is polled throughout a test. A fault aimed at the leader must last
    /// longer than one check. Built-in clients other than `s3` need no such check.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Check>")]
    pub leader: Option<Check>,
    /// A command that forms the cluster. It runs when all nodes are ready, with `n1`'s template variables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub setup: Vec<String>,
    /// When a node that exited by itself is started again: `never` (default), `on-failure` or `always`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<RestartPolicy>,
    /// Whether a node may exit if `restart` starts it again: `true`, `false`, or the allowed exit codes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub may_exit: Option<MayExit>,
    /// Whether the server is meant to refuse updates after a full disk, until it is restarted. Default: `false`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = false))]
    pub restart_after_full_disk: Option<bool>,
    /// A command that runs after each start of a node, and is repeated until it succeeds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after_start: Vec<String>,
    /// Names by which nodes, commands and clients find a node, such as `["{{node}}.db.test"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub host_names: Vec<String>,
    /// The command that makes a node the primary, for servers that do not elect one themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promote: Vec<String>,
    /// How many nodes hold each key, if not all do. The others must refuse its local reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub replicas: Option<usize>,
    /// How R and W are set, and what they guarantee, for `schism sweep dynamo`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorums: Option<Quorums>,
    /// For servers without local reads: a read that a node answers alone while it is partitioned from all
    /// others, `read-replica` or `read`. Needs `replicas`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolated_reads: Option<IsolatedRead>,
    /// A command that makes the replicas converge. It runs for each node in turn, before the final reads.
    /// `[]` removes an inherited one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repair: Option<Vec<String>>,
    /// A built-in client, or a `command` that speaks the client protocol. A suite without workloads needs none.
    #[serde(default, with = "singleton_map", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Protocol>")]
    pub client: Option<Protocol>,
    /// The user, password and database of the client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<LoginSpec>,
    /// Connection strings for stock drivers, by the name of their environment variable.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub connection: BTreeMap<String, String>,
    /// What the client implements, as in `{ queue: [enqueue, dequeue] }`, so that other workloads are
    /// refused before the run. The datatypes are `register`, `siblings`, `set`, `transactions`,
    /// `counter`, `unique-ids`, `queue`, `lock`, `log`, `watch` and `custom`. Default: everything.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub operations: BTreeMap<String, Vec<String>>,
    /// The URL of a node's metrics, in the text format of Prometheus.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<String>,
    /// Coverage marks by name, each with the log pattern or metric that shows that a node has reached it.
    #[serde(default, with = "singleton_map_recursive", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, MarkSource>")]
    pub marks: BTreeMap<String, MarkSource>,
    /// Groups of nodes with their own commands, in the order in which they start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<NodeRole>,
    /// Whether each node has its own `/tmp`. Default: only with `roles`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_tmp: Option<bool>,
    /// Regular expressions. A matching line of a node's log makes the run invalid, even during a fault or shutdown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fail_on_log: Vec<String>,
    /// The commands behind the faults `join`, `leave`, `remove` and `replace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<MembershipCommands>,
    /// Admin commands by name, for `command: { action: NAME }`. Scenarios and `explore` run them on any node at any
    /// time.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub actions: BTreeMap<String, Vec<String>>,
}

/// Commands that change the members. They have the variables of a member, and `subject` is the node to change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct MembershipCommands {
    /// Prints the names or IP addresses of all members, as this node sees them.
    pub list: Vec<String>,
    /// Adds `subject`, which was just started with a lost disk. Omit it if a node joins by itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<String>,
    /// Removes `subject`, which may be unreachable.
    pub remove: Vec<String>,
    /// Decommissions `subject`, which is running. Default: `remove`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leave: Vec<String>,
    /// The size below which the cluster does not shrink. The default is 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = 2))]
    pub min_members: Option<usize>,
}

/// The request that shows a node's own copy while the node is isolated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IsolatedRead {
    /// The client's `read_replica`, which asks for the answer of one replica.
    #[serde(alias = "read_replica")]
    ReadReplica,
    /// The ordinary read, on servers with a read quorum of one.
    Read,
}

/// A probe of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Check {
    /// It accepts connections at this address.
    Tcp(String),
    /// It answers `GET` of this URL with status 200.
    Http(String),
    /// This command ends with exit code 0.
    Command(Vec<String>),
}

impl TargetSpec {
    /// Returns the target as a description.
    pub fn description(&self) -> Description {
        match self {
            TargetSpec::Named(name) => Description::like(name),
            TargetSpec::Described(own) => (**own).clone(),
        }
    }

    /// Returns the same servers with other clients.
    #[must_use]
    pub fn with_client(&self, client: Protocol) -> TargetSpec {
        TargetSpec::Described(Box::new(Description { client: Some(client), ..self.description() }))
    }
}

impl Description {
    /// Returns a description that inherits everything from the target `name`.
    pub fn like(name: &str) -> Description {
        Description { like: Some(name.to_owned()), ..Description::default() }
    }

    /// Whether it says how a node starts. An image has a command of its own.
    pub fn has_command(&self) -> bool {
        !self.start.is_empty() || self.image.is_some()
    }

    /// Merges this description over `base`, from which it inherits the fields that it does not set.
    #[must_use]
    pub fn merged_over(&self, base: Description) -> Description {
        let own = self.clone();
        // A client command that only appends arguments to the inherited one counts as the same client.
        let has_same_client = match (&own.client, &base.client) {
            (Some(Protocol::Command(own)), Some(Protocol::Command(base))) => own.starts_with(base),
            (own, _) => own.is_none(),
        };
        // Another client may ignore the quorums of a request.
        let mut base_quorums = base.quorums;
        if let Some(quorums) = &mut base_quorums {
            quorums.per_request &= has_same_client;
        }
        let inherits_operations = own.operations.is_empty() && has_same_client;
        // Inherit `version` only if `start` still runs `{{program}}`, or it would report another program's version.
        let starts_program =
            own.start.is_empty() || own.start.iter().any(|word| word.contains("program"));
        let version =
            if own.version.is_empty() && starts_program { base.version } else { own.version };
        Description {
            like: None,
            schism: None,
            compose: None,
            program: own.program.or(base.program),
            image: own.image.or(base.image),
            volume: own.volume.or(base.volume),
            build: own.build,
            start: or_inherited(own.start, base.start),
            version,
            stop_signal: own.stop_signal.or(base.stop_signal),
            stop_timeout: own.stop_timeout.or(base.stop_timeout),
            stop_exit_code: own.stop_exit_code.or(base.stop_exit_code),
            files: base.files.into_iter().chain(own.files).collect(),
            environment: base.environment.into_iter().chain(own.environment).collect(),
            port: own.port.or(base.port),
            other_ports: or_inherited(own.other_ports, base.other_ports),
            ready: own.ready.or(base.ready),
            leader: own.leader.or(base.leader),
            setup: or_inherited(own.setup, base.setup),
            restart: own.restart.or(base.restart),
            may_exit: own.may_exit.or(base.may_exit),
            restart_after_full_disk: own.restart_after_full_disk.or(base.restart_after_full_disk),
            after_start: or_inherited(own.after_start, base.after_start),
            host_names: or_inherited(own.host_names, base.host_names),
            promote: or_inherited(own.promote, base.promote),
            replicas: own.replicas.or(base.replicas),
            quorums: own.quorums.or(base_quorums),
            // Another client's `read_replica` may be a local read, or none.
            isolated_reads: own.isolated_reads.or(base.isolated_reads.filter(|_| has_same_client)),
            repair: own.repair.or(base.repair),
            client: own.client.or(base.client),
            login: own.login.or(base.login),
            connection: base.connection.into_iter().chain(own.connection).collect(),
            operations: if inherits_operations { base.operations } else { own.operations },
            metrics: own.metrics.or(base.metrics),
            marks: base.marks.into_iter().chain(own.marks).collect(),
            roles: or_inherited(own.roles, base.roles),
            private_tmp: own.private_tmp.or(base.private_tmp),
            membership: own.membership.or(base.membership),
            actions: base.actions.into_iter().chain(own.actions).collect(),
            fail_on_log: or_inherited(own.fail_on_log, base.fail_on_log),
        }
    }
}

fn or_inherited<T>(own: Vec<T>, base: Vec<T>) -> Vec<T> {
    if own.is_empty() { base } else { own }
}

impl<'de> Deserialize<'de> for TargetSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TargetSpec, D::Error> {
        struct NameOrMap;
        impl<'de> Visitor<'de> for NameOrMap {
            type Value = TargetSpec;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a target, a file, or a map with `start` and `client`")
            }

            fn visit_str<E>(self, name: &str) -> Result<TargetSpec, E> {
                Ok(TargetSpec::Named(name.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<TargetSpec, A::Error> {
                let described = Description::deserialize(MapAccessDeserializer::new(map))?;
                Ok(TargetSpec::Described(Box::new(described)))
            }
        }
        deserializer.deserialize_any(NameOrMap)
    }
}
