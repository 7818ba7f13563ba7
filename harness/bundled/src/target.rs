//! Implements [`Target`] for the bundled store, the Dynamo-style database that ships with schism.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use cluster::marks;
use cluster::network::{CLIENT_PORT, PEER_PORT};
use plan::Plan;
use plan::configuration::Configuration;
use plan::suite::store_options::{self, BUNDLED_STORE_NAME};
use plan::suite::validate::PLANTED_BUGS;
use plan::suite::{PlantedBug, Suite, ValidationError};
use plan::targets::inspection::Inspector;
use plan::targets::keyspaces::{CONFIG_FILE, Keyspaces};
use plan::targets::membership::MembershipApi;
use plan::targets::{
    Capability, ClientEnvironment, Launch, NodeContext, Quorums, ReplicaState, Replicas, Status,
    Target, TargetInfo,
};
use store::Bug;
use store_cli::INSECURE_VARIABLE;
use workloads::{OptionalVariations, Protocol};

use crate::clients::StoreDriver;
use crate::control::{self, BackgroundWork};
use crate::{config, validate};

/// The client port when `schism up` starts a cluster for manual use. It is the default port of `redis-cli`.
const REDIS_PORT: u16 = 6379;
/// The longest time until a failed peer is marked down. A ping follows 150 ms of silence, and times out after 500 ms.
const FAILURE_DETECTION_TIMEOUT: Duration = Duration::from_millis(750);
/// The total request rate when `schism sweep` compares quorum sizes. All the sizes that it compares share this rate.
const SWEEP_OPERATIONS_PER_SECOND: u32 = 900;
/// The capability to crash a node at a named point in its code.
pub(crate) const CRASH_POINTS: Capability = Capability::Custom("named crash points");
/// The capability of a node to refuse a data directory that belongs to another node or cluster.
pub(crate) const REJECTS_FOREIGN_DISK: Capability =
    Capability::Custom("data directories that identify their node");

/// The bundled store. Its nodes are `schism node` processes.
pub struct BundledStore;

#[async_trait]
impl Target for BundledStore {
    fn describe(&self, _: &[String]) -> TargetInfo {
        let quorums = Quorums {
            strict: true, // Only a key's own replicas count towards a quorum.
            failure_detection: Some(FAILURE_DETECTION_TIMEOUT),
            rate: Some(SWEEP_OPERATIONS_PER_SECOND),
            ..Quorums::default()
        };
        TargetInfo {
            protocol: Some(Protocol::Resp),
            client_environment: Some(Arc::new(BundledStore)),
            ports: vec![CLIENT_PORT, PEER_PORT],
            interactive_port: Some(REDIS_PORT),
            capabilities: vec![
                Capability::ReplicaReads,   // Every node serves reads.
                Capability::Digests,        // Nodes report hashes of their data.
                Capability::BackgroundWork, // Nodes report whether replication work is pending.
                Capability::Upgrade,
                CRASH_POINTS,
                REJECTS_FOREIGN_DISK,
                PLANTED_BUGS,
            ],
            needs_sandbox: false, // The store injects clock and disk faults itself.
            is_lightweight: true, // Nodes start fast and need little CPU.
            store_options: store_options::keys().collect(),
            tolerates_append_holes: true,
            needs_restart_after_full_disk: true,
            variations: OptionalVariations::ALL,
            is_schism_subcommand: true,
            rejects_foreign_data_dir: true,
            quorums,
            ..TargetInfo::new(BUNDLED_STORE_NAME, Arc::new(StoreDriver))
        }
    }

    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch> {
        let schism = node.schism_program.to_string_lossy();
        let path = node.directory.join(CONFIG_FILE);
        let mut launch = Launch::new([&*schism, "node", "--config", &path.to_string_lossy()]);
        if let Some(bug) = plan.suite.bug {
            launch.command.extend(["--bug".to_owned(), bug.to_string()]);
        }
        let serialized = serde_yaml::to_string(&config::for_node(plan, node));
        let config = serialized.context("failed to write its configuration")?;
        launch.files.insert(CONFIG_FILE.to_owned(), config);
        let mut environment = marks::environment(&node.directory); // Makes the node count notable code paths.
        // Let the node listen beyond loopback without authentication. The configuration key `insecure` does the same,
        // but a run may start an old release that rejects that key.
        environment.insert(INSECURE_VARIABLE.to_owned(), "1".to_owned());
        Ok(Launch { environment, startup_timeout: node.timeouts.startup(), ..launch })
    }

    fn validate(&self, suite: &Suite) -> Result<(), ValidationError> {
        validate::validate_store_options(suite)
    }

    async fn ready(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        control::ping(node.address, timeout).await
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        Some(self)
    }
}

impl ClientEnvironment for BundledStore {
    fn connection_strings(&self, node: &NodeContext) -> Result<BTreeMap<String, String>> {
        // A *spare* is a node that stays stopped until it joins the cluster.
        let member = node.nodes.iter().find(|peer| !peer.is_spare).context("it has no member")?;
        Ok([("REDIS_URL".to_owned(), format!("redis://{}", member.address))].into())
    }
}

#[async_trait]
impl Replicas for BundledStore {
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState> {
        let info = control::info(node.address, timeout).await?;
        let pending_work = BackgroundWork::from_info(&info)?.describe_pending();
        let digests = control::merkle_roots(node.address, timeout).await?;
        Ok(ReplicaState { busy: pending_work, digests, position: None }) // There is no replicated log.
    }

    async fn status(&self, node: &NodeContext, timeout: Duration) -> Result<Status> {
        control::status(node.address, timeout).await
    }

    fn replication_factor(&self, suite: &Suite, keyspace: &str) -> usize {
        suite.cluster.keyspaces.get(keyspace).map_or(1, |settings| {
            Configuration::initial(suite).replicas_per_datacentre(settings.n).iter().sum()
        })
    }

    fn inspector(&self) -> Option<&dyn Inspector> {
        Some(self)
    }

    fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        Some(self)
    }
}

/// Returns the deliberate bugs that `schism node --bug` can switch on, to test that the checkers find them.
pub fn bugs() -> Vec<PlantedBug> {
    Bug::ALL.iter().map(|bug| PlantedBug { name: bug.name(), about: bug.story() }).collect()
}
