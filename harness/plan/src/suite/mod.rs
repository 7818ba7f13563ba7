//! A suite: the cluster, the operations of its clients, and the faults injected meanwhile.
//!
//! A suite is a YAML file. It makes no random choices: a [`Plan`](crate::Plan) draws those from a seed, such as which
//! node is partitioned when. Every error, including an unknown key, is reported with its file, line and column. In this
//! example, the *target* (the database under test) is the store bundled with schism, with quorums of 2 out of 3.
//!
//! ```yaml
//! suite: example
//! cluster:
//!   nodes: 3
//!   target:
//!     schism:
//!       keyspaces:
//!         register: { policy: register, n: 3, r: 2, w: 2 }
//! workloads:
//!   - workload: { register: { keyspace: register } }
//!     clients: 6
//! phases: { warm-up: 1s, faults: 10s, recovery: 1s, quiesce: 20s }
//! faults:
//!   - partition: { shapes: [halves, one-way], every: 2s, lasting: 1s }
//!   - kill: { every: 3s, lasting: 1s }
//! ```

pub mod datacentres;
mod defaults;
mod diagnose;
mod embedded;
pub mod hosts;
pub mod known_failures;
pub mod local_reads;
pub mod locate;
mod parse;
pub(crate) mod parser_error;
mod placement;
mod planted_bug;
mod quorums;
mod rate;
pub mod roles;
pub mod source;
pub mod store_options;
mod target;
pub mod template_engine;
mod timeouts;
pub mod validate;
mod validation_error;
pub mod variables;

use std::collections::BTreeMap;
use std::time::Duration;

pub use datacentres::{NodesByLocation, require_datacentre, spread_replicas};
pub use diagnose::SuiteError;
pub use embedded::{BUG_SUITES, EmbeddedSuite, STORE_SUITES, TARGET_SUITES, smoke_suite_with};
pub use hosts::{Host, Via};
pub use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
pub use locate::PathSegment;
pub use placement::Placement;
pub use planted_bug::PlantedBug;
pub use rate::{ArrivalProcess, Moment, OPEN_LOOP_RATE_MAX, Rate};
use results::known::KnownFailure;
pub use sandbox::network::NODES_MAX;
use schemars::JsonSchema;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_yaml::with::{singleton_map, singleton_map_recursive};
use settings::{Keyspace, Sync};
pub use store_options::StoreOptions;
pub use target::missing_capability_message;
pub use timeouts::Timeouts;
pub use validate::{
    DURATION_MAX, require_distinct_nodes, require_keyspace, require_known_nodes, validate,
    validate_cluster, validate_faults, validate_with_optional_workloads,
};
pub(crate) use validation_error::bail_at;
pub use validation_error::{ValidationError, ValidationResult};
use workloads::WorkloadSpec;

use crate::configuration::Weights;
use crate::fault::{FaultSpec, FaultTag};
use crate::impairment::Impairment;
use crate::scale::Policy;
use crate::schema::values::{DurationText, NodeGroups, NodeName, NodeWeights};
use crate::targets::{TargetCache, TargetSpec};
pub use crate::yaml_path;

/// A cluster, the clients that use it, and the faults that are injected meanwhile.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(title = "schism suite")]
#[expect(clippy::struct_excessive_bools, reason = "independent keys of a file")]
pub struct Suite {
    /// The name of the suite and of its run directory: letters, digits, `-` and `_`.
    #[schemars(pattern("^[A-Za-z0-9_-]+$"), extend("type" = ["string", "integer", "boolean"]))]
    pub suite: String,
    /// What the suite shows, in a sentence or two.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// Default values for `{{name}}` in the suite's values, which `schism sweep --vary` overrides.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub variables: BTreeMap<String, String>,
    // For example `linearizability`, if that checker should find the planted `bug` below.
    /// The checker that `selftest` and `shrink` expect to fail. It does not affect the verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub found_by: Option<String>,
    /// Bugs that are reported as known, and do not fail the job.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Option<Vec<KnownFailure>>", !default)]
    pub known_failures: Vec<KnownFailure>,
    /// Gaps (things left unchecked) to accept without an unknown verdict, each with the reason why.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Option<Vec<crate::schema::values::Waiver>>", !default)]
    pub waive: Vec<checker::Waiver>,
    /// A bug planted in every node, to test that it is found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bug: Option<PlantedBug>,
    /// The nodes and their servers.
    pub cluster: ClusterSpec,
    /// Groups of clients and their operations.
    #[serde(with = "singleton_map_recursive")]
    #[schemars(with = "Vec<Load>", length(min = 1))]
    pub workloads: Vec<Load>,
    /// Further workloads for `schism explore`, which uses one of them in place of `workloads` in half
    /// of its runs.
    #[serde(default, with = "singleton_map_recursive", skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Option<Vec<Load>>", !default)]
    pub explore_workloads: Vec<Load>,
    /// Duration of each phase of the run.
    pub phases: Phases,
    /// How long the harness waits for servers outside of the workloads' operations.
    #[serde(default, skip_serializing_if = "Timeouts::is_default")]
    pub timeouts: Timeouts,
    /// Whether it is a violation if the cluster does not converge within the phase `quiesce`, or
    /// does not serve reads and updates within `timeouts.recovery`. Otherwise such a run is unknown,
    /// unless the final reads show a violation, such as replicas that still differ.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_recover: bool,
    /// The run is invalid if a connected majority has no leader, or two, for longer than this.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub must_elect_within: Option<Duration>,
    /// How long the servers' background work, such as hinted handoff, can take after the clients have stopped. The
    /// final reads are repeated after that time, even if the replicas agreed before.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub background_work: Option<Duration>,
    /// Whether the cluster must serve requests again after the faults for the run to be valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = true))]
    pub expect_recovery: Option<bool>,
    /// Whether `schism crash-points` accepts failures after a crash before the first acknowledged update.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_first_start_failures: bool,
    /// Whether the traffic of each node is captured, as with `--pcap`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pcap: bool,
    /// The virtual machine of `--record`. Other runs ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<vm::RecordOptions>,
    /// Whether each seed injects a random subset of the faults, 1 to 4 times as fast. Faults mask each
    /// other, so subsets find different bugs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub swarm: bool,
    /// Faults injected while clients work.
    #[serde(default, with = "singleton_map_recursive")]
    #[schemars(with = "Option<Vec<FaultSpec>>", !default, extend("default" = []))]
    pub faults: Vec<FaultSpec>,
}

/// Nodes and keyspaces. Nodes are called `n1`, `n2`, …, or as the services of a Compose file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", remote = "Self")]
#[schemars(rename = "Cluster", extend("anyOf" = [{ "required": ["nodes"] }, { "required": ["target"] }]))]
pub struct ClusterSpec {
    /// The number of nodes, which are named `n1`, `n2` and so on. Required unless a Compose file
    /// implies it.
    #[serde(default = "unspecified")]
    #[schemars(range(min = 1, max = NODES_MAX), skip_serializing_if = "is_unspecified")]
    pub nodes: usize,
    /// How many of the nodes, the last ones, start outside the cluster. They can `join` later.
    #[serde(default, skip_serializing_if = "is_zero")]
    #[schemars(extend("default" = 0))]
    pub spares: usize,
    /// Autoscaling policy. `None`: only faults change the membership.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scale: Option<Policy>,
    /// The servers to test. Default: `schism`, the bundled store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "schism"))]
    pub target: Option<TargetSpec>,
    /// The machine of each node. By default all run on this one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<NodeName, Host>")]
    pub hosts: BTreeMap<String, Host>,
    /// When a write is durable: `always`, or with an fsync at an interval such as `100ms`.
    #[serde(default)]
    pub sync: Sync,
    /// How long a node tries to reach a quorum before it reports an error.
    #[serde(default = "half_a_second", with = "duration")]
    #[schemars(with = "DurationText")]
    pub timeout: Duration,
    /// How often nodes remove tombstones that every replica has. With another value than the
    /// default, a run must show that some were removed.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText", extend("default" = "1m"))]
    pub reap_every: Option<Duration>,
    /// Size in bytes at which a node writes its memtable as a table and begins a new log. `None`:
    /// the store's default, which runs of a few minutes never reach.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = 67_108_864))]
    pub memtable_bytes: Option<usize>,
    /// Whether a power loss can lose any sector of an append, even in a new block. Default: only for
    /// the bundled store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub append_holes: Option<bool>,
    /// Whether the files that an external target writes before the cluster is first ready become
    /// durable then. Default: `true`, but `false` in `schism crash-points`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settle: Option<bool>,
    /// The size in bytes of all hints that a node keeps. `None`: the store's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = 67_108_864))]
    pub hint_bytes: Option<usize>,
    /// The age at which a node drops a hint that it could not deliver. `None`: the store's default.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText", extend("default" = "3h"))]
    pub hint_age: Option<Duration>,
    /// How often a node gossips. `None`: the store's default.
    #[serde(default, with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText", extend("default" = "100ms"))]
    pub gossip_every: Option<Duration>,
    /// Shares of the ring by node. A node of weight 0 (`n4: 0`) holds no keys until a `reconfigure`
    /// fault gives it a weight. Nodes that are not named have weight 1.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "NodeWeights")]
    pub weights: Weights,
    /// The nodes of each data centre, as in `{ east: [n1, n2], west: [n3] }`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "NodeGroups")]
    pub datacentres: NodesByLocation,
    /// The nodes of each rack. Replicas are on different racks as far as possible.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "NodeGroups")]
    pub racks: NodesByLocation,
    /// A permanent impairment of the links between data centres, such as `{ delay: 5ms, loss: 0.001 }`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wan: Option<Impairment>,
    /// A permanent impairment of all links between nodes, which adds to `wan`. `{ delay: 5ms, tail: 2ms
    /// }` delays each packet by 5 ms plus an exponential time with a mean of 2 ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lan: Option<Impairment>,
    /// Keyspaces by name, which is the prefix of a key before its first `:`. Only the bundled store
    /// has them.
    #[serde(default)]
    pub keyspaces: BTreeMap<String, Keyspace>,
    /// The result of [`ClusterSpec::target`].
    #[serde(skip)]
    pub resolved: TargetCache,
}

impl Serialize for ClusterSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        ClusterSpec::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for ClusterSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ClusterSpec, D::Error> {
        let mut cluster = ClusterSpec::deserialize(deserializer)?;
        if is_unspecified(&cluster.nodes) {
            let project = cluster.project().ok_or_else(|| D::Error::missing_field("nodes"))?;
            cluster.nodes = project.nodes().len();
        }
        store_options::apply(&mut cluster).map_err(D::Error::custom)?;
        Ok(cluster)
    }
}

/// A group of clients and their operations.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Load {
    /// The operations that the clients send.
    pub workload: WorkloadSpec,
    /// Number of clients. Each has one operation in flight.
    #[schemars(range(min = 1, max = validate::CLIENTS_MAX))]
    pub clients: u32,
    /// The nodes that the clients use. `any`, `{ role: router }` and `{ datacentre: west }` move a
    /// client when its node does not answer; `per-node` and `{ nodes: [n1, n2] }` pin clients to nodes.
    #[serde(default, with = "singleton_map")]
    #[schemars(with = "Placement")]
    pub placement: Placement,
    /// Operations per second of all these clients together; unlimited by default. `{ 5s: 40, 15s: 360
    /// }` rises linearly between these times, and is constant before and after.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// When operations are sent: `constant` (the default with a `rate`), `poisson` or `closed-loop`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arrivals: Option<ArrivalProcess>,
    /// How long a client waits for a reply before it records the operation as `info`.
    #[serde(default = "one_second", with = "duration")]
    #[schemars(with = "DurationText")]
    pub timeout: Duration,
    /// The share of updates in the phase `faults` whose client hangs up before the reply is due.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1))]
    pub abandon: Option<f64>,
}

/// Duration of each phase of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Phases {
    /// Clients work without faults. Unless it is zero, it is extended until each workload has had an
    /// update acknowledged.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub warm_up: Duration,
    /// Clients work while faults are injected. At the end everything is healed.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub faults: Duration,
    /// Clients work on the healed cluster. Unless it is zero, it counts from when the cluster serves
    /// again.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub recovery: Duration,
    /// The longest time that replicas may take to converge after clients have stopped.
    #[serde(with = "duration")]
    #[schemars(with = "DurationText")]
    pub quiesce: Duration,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn is_zero(number: &usize) -> bool {
    *number == 0
}

fn unspecified() -> usize {
    usize::MAX
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn is_unspecified(nodes: &usize) -> bool {
    *nodes == unspecified()
}

fn one_second() -> Duration {
    Duration::from_secs(1)
}

fn half_a_second() -> Duration {
    Duration::from_millis(500)
}

impl Suite {
    /// Returns the suite for a control run: without its planted (deliberate) bug, and the failures expected from it.
    #[must_use]
    pub fn without_planted_bug(self) -> Suite {
        let found_by = self.found_by.filter(|_| self.bug.is_none());
        let known_failures = if self.bug.is_none() { self.known_failures } else { Vec::new() };
        Suite { bug: None, found_by, known_failures, ..self }
    }

    /// Returns the names of the nodes, in order.
    pub fn node_names(&self) -> Vec<String> {
        self.cluster.node_names(self.cluster.nodes)
    }

    /// Returns the nodes that a fault may choose from: `selected`, or all nodes if that is empty.
    pub fn nodes_or_all(&self, selected: &[String]) -> Vec<String> {
        if selected.is_empty() { self.node_names() } else { selected.to_vec() }
    }

    /// Returns the names of the initial members, in order: all nodes except the spares, which may join later.
    pub fn member_names(&self) -> Vec<String> {
        let mut names = self.node_names();
        names.truncate(self.cluster.nodes.saturating_sub(self.cluster.spares));
        names
    }

    /// Returns `expect-recovery`, or its default.
    pub fn expects_recovery(&self) -> bool {
        self.expect_recovery.unwrap_or(true)
    }

    /// Whether a run of this suite may partition nodes, for at least one seed.
    pub fn may_cut_links(&self) -> bool {
        let cuts = |fault: &FaultSpec| fault.has_tag(FaultTag::CutsLinks);
        self.cluster.needs_partitions() || self.faults.iter().any(cuts)
    }

    /// Returns the node's initial weight, which is its share of the hash ring.
    pub fn weight(&self, node: &str) -> u32 {
        self.cluster.weights.get(node).copied().unwrap_or(1)
    }
}
