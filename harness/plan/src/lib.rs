//! Parses and validates *suites* (YAML test definitions), draws plans from them, and defines the traits that faults and
//! *targets* (databases under test) implement.
//!
//! A [`Plan`] holds every random choice of a run, made from a suite and a seed before any process starts: each client's
//! nodes, and each fault's nodes, time and duration. Its file `plan.yaml` is enough to repeat the run. It does not list
//! the clients' operations, because generators derive them from the same seed.

mod checkers;
pub mod configuration;
pub mod fault;
pub mod migration;
pub mod references;
pub mod registry;
pub mod scale;
pub mod scenario;
pub mod schedule;
pub mod schema;
pub mod script;
pub mod suite;
pub mod targets;
pub mod through_yaml;
pub mod timeline;
pub mod validate;
pub mod words;

// `fault_options!` writes `plan::` paths in attributes, where `$crate` does not work. This makes them resolve.
extern crate self as plan;

use std::time::Duration;

use itertools::Itertools as _;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
pub use sandbox::clock::skew;
pub use sandbox::network::{grudge, impairment};
pub use sandbox::seed;
use serde::{Deserialize, Serialize};

pub use self::checkers::{applicable_checkers, suite_checkers};
use crate::fault::FaultTag;
use crate::schedule::PlannedFault;
use crate::script::ScriptLine;
use crate::seed::Seed;
use crate::suite::{Placement, Suite, SuiteError};

/// Every choice of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Plan {
    /// The version of the file format.
    pub format: Format,
    /// Random seed; with the suite it determines the whole plan.
    pub seed: u64,
    /// The suite from which the plan was drawn.
    pub suite: Suite,
    /// The clients of all workloads, ordered by number.
    pub clients: Vec<PlannedClient>,
    /// Indices into `suite.faults` of the faults that were never scheduled, because other faults occupied their nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unplaced: Vec<usize>,
    /// The faults, ordered by start time.
    #[serde(with = "serde_yaml::with::singleton_map_recursive")]
    pub faults: Vec<PlannedFault>,
    /// A fixed list of client operations. If it is empty, the workloads generate random ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub script: Vec<ScriptLine>,
    /// How many copies of the script run at the same time, each on keys of its own.
    #[serde(default = "one", skip_serializing_if = "is_one")]
    pub copies: u32,
    /// Whether a full disk ends by freeing space. Otherwise it ends with a power loss and a restart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub frees_full_disks: bool,
    /// A message for the user that says why running this plan again may differ from the run that saved it.
    #[serde(skip)]
    pub replay_note: Option<&'static str>,
}

/// The format version in a plan file. Deserialization accepts only the current version.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "u64")]
pub struct Format(u64);

impl TryFrom<u64> for Format {
    type Error = String;

    fn try_from(format: u64) -> Result<Format, String> {
        let newest = Plan::FORMAT;
        if format == newest {
            return Ok(Format(format));
        }
        Err(format!(
            "the plan has format {format}, and this schism writes format {newest}: upgrade it"
        ))
    }
}

fn one() -> u32 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes references")]
fn is_one(copies: &u32) -> bool {
    *copies == 1
}

/// A client's workload and the nodes that it connects to.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PlannedClient {
    /// Number of the client within the run, counted from 0.
    pub client: u32,
    /// Index into the suite's workloads.
    pub workload: usize,
    /// Nodes this client may use. It starts with the node at index `client` modulo their count, and
    /// moves on to the next one when a node does not answer.
    pub nodes: Vec<String>,
}

impl Plan {
    pub(crate) const FORMAT: u64 = 2;
    /// The size limit of a plan file. It is large because a script takes a few lines for each operation.
    pub const BYTES_MAX: usize = 64 << 20;

    /// Returns whether faults or scaling may change the members during the run.
    pub fn changes_members(&self) -> bool {
        self.suite.cluster.scale.is_some()
            || self.faults.iter().any(|fault| fault.act.changes_members())
    }

    /// Whether the first fault waits for some acknowledged writes, so that there is data to lose. A script fixes the
    /// timing, so it does not wait then. Nor does it without a warm-up phase: such a suite wants faults at start-up.
    pub fn faults_await_first_writes(&self) -> bool {
        let has_faults = !self.faults.is_empty() || self.suite.cluster.scale.is_some();
        has_faults && self.script.is_empty() && !self.suite.phases.warm_up.is_zero()
    }

    /// Draws the plan that follows from `suite` and `seed`.
    pub fn resolve(mut suite: Suite, seed: u64) -> Plan {
        // The setting `settle` syncs the files written at start-up. Commands differ in its default, so store the value.
        if suite.cluster.supports(targets::Capability::FileOperations) {
            suite.cluster.settle.get_or_insert(true);
        }
        // Only the harness's own file system shows whether a server writes again.
        let frees_full_disks = suite.cluster.supports(targets::Capability::FileOperations)
            && !suite.cluster.target().info.needs_restart_after_full_disk;
        let clients = place_clients(&suite, Seed(seed));
        let (faults, unplaced) = schedule::draw(&suite, Seed(seed));
        Plan {
            format: Format(Plan::FORMAT),
            seed,
            suite,
            clients,
            unplaced,
            faults,
            script: Vec::new(),
            copies: 1,
            frees_full_disks,
            replay_note: None,
        }
    }

    /// Parses and validates `text`. `name` is the file name shown in errors.
    pub fn parse(name: &str, text: &str) -> Result<Plan, SuiteError> {
        let text = &*references::resolve(text, Plan::BYTES_MAX);
        Plan::parse_resolved(name, text).or_else(|error| {
            let migrated = migration::migrate(text).ok_or(error)?;
            let mut plan = Plan::parse_resolved(name, &migrated.text)?;
            migrated.apply_old_defaults(&mut plan);
            Ok(plan)
        })
    }

    fn parse_resolved(name: &str, text: &str) -> Result<Plan, SuiteError> {
        let plan: Plan = yaml::parse_within(text.as_bytes(), Plan::BYTES_MAX)
            .map_err(|error| SuiteError::syntax(name, text, &error))?;
        validate::validate(&plan).map_err(|error| SuiteError::semantic(name, text, error))?;
        references::exempt_names_from_masking(&plan.suite);
        Ok(plan)
    }

    /// Returns the time from the start of the run until clients stop.
    pub fn workload_duration(&self) -> Duration {
        let phases = &self.suite.phases;
        phases.warm_up + phases.faults + phases.recovery
    }

    /// Returns the names of the faults that could not be scheduled, for messages: `kill (faults[1])`.
    pub fn unscheduled_faults(&self) -> Vec<String> {
        let named =
            self.unplaced.iter().filter_map(|&entry| Some((entry, self.suite.faults.get(entry)?)));
        named.map(|(entry, fault)| format!("{} (faults[{entry}])", fault.kind())).collect()
    }

    /// Whether the run may partition nodes: as a fault, to fence a primary, or to read one replica in isolation.
    pub fn cuts_links(&self) -> bool {
        let cuts = |fault: &PlannedFault| fault.act.has_tag(FaultTag::CutsLinks);
        self.suite.cluster.needs_partitions() || self.faults.iter().any(cuts)
    }

    /// Returns a one-line summary: numbers of nodes and clients, working time, faults by kind.
    pub fn summary(&self) -> String {
        let kinds = self.faults.iter().map(|fault| fault.act.kind()).sorted().dedup_with_count();
        let mut counts = kinds.map(|(count, kind)| {
            // Plural: `2 kills`, but `2 swap-disks`, which ends in `s` already.
            format!("{count} {kind}{}", if count == 1 || kind.ends_with('s') { "" } else { "s" })
        });
        let faults =
            if self.faults.is_empty() { "no faults".to_owned() } else { counts.join(", ") };
        let nodes = self.suite.cluster.nodes;
        let plural = if nodes == 1 { "" } else { "s" };
        let (clients, duration) = (self.clients.len(), self.workload_duration());
        format!("{nodes} node{plural}, {clients} clients, {duration:?} of work, {faults}")
    }
}

fn place_clients(suite: &Suite, seed: Seed) -> Vec<PlannedClient> {
    let mut rng = seed.stream("placement");
    let mut clients = Vec::new();
    for (workload, entry) in suite.workloads.iter().enumerate() {
        // Clients of replicas only read here, so a random placement might leave no client that writes.
        let is_spread = entry.placement == Placement::Any
            && entry.workload.build().describe().reads_from_replicas;
        let names = suite.nodes_for_placement(&entry.placement);
        for number in 0..entry.clients {
            let nodes = match if is_spread { &Placement::PerNode } else { &entry.placement } {
                Placement::Any | Placement::Datacentre(_) | Placement::Role(_) => {
                    shuffled(&names, &mut rng)
                }
                Placement::PerNode | Placement::Nodes(_) => {
                    vec![names[number as usize % names.len()].clone()]
                }
            };
            clients.push(PlannedClient { client: clients.len() as u32, workload, nodes });
        }
    }
    clients
}

/// Returns `items` in an order drawn from `rng`.
pub fn shuffled(items: &[String], rng: &mut ChaCha8Rng) -> Vec<String> {
    let mut items = items.to_vec();
    items.shuffle(rng);
    items
}

/// Returns a random duration between half of `mean` and one and a half times `mean`.
pub(crate) fn jittered(mean: Duration, rng: &mut ChaCha8Rng) -> Duration {
    let micros = mean.as_micros() as u64;
    Duration::from_micros(rng.random_range(micros / 2..=micros + micros / 2))
}
