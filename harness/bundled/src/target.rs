//! The bundled store as a [`Target`]: its facts, how a node is started, and which abilities it has.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use cluster::marks;
use cluster::network::{CLIENT_PORT, PEER_PORT};
use plan::Plan;
use plan::configuration::Configuration;
use plan::suite::store_options::TARGET as NAME;
use plan::suite::validate::PLANTED_BUGS;
use plan::suite::{PlantedBug, Suite, ValidationError};
use plan::targets::inspection::Inspector;
use plan::targets::keyspaces::{CONFIG_FILE, Keyspaces};
use plan::targets::membership::MembershipApi;
use plan::targets::{
    Capability, ClientEnvironment, Launch, NodeContext, ReplicaState, Replicas, Status, Target,
    TargetInfo,
};
use store::Bug;
use store_cli::INSECURE_VARIABLE;
use workloads::Protocol;

use crate::clients::StoreDriver;
use crate::{config, control, validate};

/// The client port under `schism up`, so that `redis-cli -h n1` finds it.
const REDIS_PORT: u16 = 6379;
/// A node pings a silent peer after 150 ms, and gives it up 500 ms later.
const FAILURE_DETECTION: Duration = Duration::from_millis(750);
/// The operations per second of a sweep, for all settings together.
const SWEEP_RATE: u32 = 900;
/// A node can be told to crash at a named point in its code.
pub(crate) const CRASH_POINTS: Capability = Capability::Custom("named crash points");
/// A node exits on a data directory that it must not use.
pub(crate) const DISK_IDENTITY: Capability =
    Capability::Custom("data directories that identify their node");

/// The bundled store. Its nodes are `schism node` processes.
pub struct Bundled;

#[async_trait]
impl Target for Bundled {
    fn describe(&self, _: &[String]) -> TargetInfo {
        let mut info = TargetInfo::new(NAME, Arc::new(StoreDriver));
        info.protocol = Some(Protocol::Resp);
        info.environment = Some(Arc::new(Bundled));
        info.ports = vec![CLIENT_PORT, PEER_PORT];
        info.interactive_port = Some(REDIS_PORT);
        info.capabilities.extend([
            Capability::Digests,
            Capability::BackgroundWork,
            Capability::Upgrade,
            CRASH_POINTS,
            DISK_IDENTITY,
            PLANTED_BUGS,
        ]);
        info.needs_sandbox = false;
        info.is_lightweight = true;
        info.is_own_program = true;
        info.refuses_foreign_data = true;
        info.quorums.strict = true;
        info.quorums.failure_detection = Some(FAILURE_DETECTION);
        info.quorums.rate = Some(SWEEP_RATE);
        info
    }

    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch> {
        let (schism, path) = (node.schism.to_string_lossy(), node.home.join(CONFIG_FILE));
        let mut launch = Launch::new([&*schism, "node", "--config", &path.to_string_lossy()]);
        launch
            .command
            .extend(plan.suite.bug.iter().flat_map(|bug| ["--bug".to_owned(), bug.to_string()]));
        let config = serde_yaml::to_string(&config::of_node(plan, node));
        launch
            .files
            .insert(CONFIG_FILE.to_owned(), config.context("failed to write its configuration")?);
        let mut environment = marks::environment(&node.home);
        environment.insert(INSECURE_VARIABLE.to_owned(), "1".to_owned());
        Ok(Launch { environment, startup: node.timeouts.startup(), ..launch })
    }

    fn validate(&self, suite: &Suite) -> Result<(), ValidationError> {
        validate::options(suite)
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

impl ClientEnvironment for Bundled {
    fn connection(&self, node: &NodeContext) -> Result<BTreeMap<String, String>> {
        let member = node.nodes.iter().find(|it| !it.is_spare).context("it has no member")?;
        Ok([("REDIS_URL".to_owned(), format!("redis://{}", member.address))].into())
    }
}

#[async_trait]
impl Replicas for Bundled {
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState> {
        let busy = control::background_work(node.address, timeout).await?.pending();
        let digests = control::roots(node.address, timeout).await?;
        Ok(ReplicaState { busy, digests, position: None })
    }

    async fn status(&self, node: &NodeContext, timeout: Duration) -> Result<Status> {
        control::status(node.address, timeout).await
    }

    fn count(&self, suite: &Suite, keyspace: &str) -> usize {
        let keyspace = suite.cluster.keyspaces.get(keyspace);
        keyspace.map_or(1, |it| Configuration::initial(suite).replicas(it.n).iter().sum())
    }

    fn inspector(&self) -> Option<&dyn Inspector> {
        Some(self)
    }

    fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        Some(self)
    }
}

/// Returns the bugs that `schism node --bug` can plant.
pub fn bugs() -> Vec<PlantedBug> {
    Bug::ALL.iter().map(|it| PlantedBug { name: it.name(), about: it.story() }).collect()
}
