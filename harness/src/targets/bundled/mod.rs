//! The bundled store as a target.

mod config;
pub mod control;
mod foreign;
pub(crate) mod inspection;
mod key_report;
pub(crate) mod keyspaces;
pub(crate) mod membership;
pub(crate) mod node_hooks;
pub(crate) mod scale;
mod settings;
pub(crate) mod survey;
mod validate;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use results::marks::{Hits, Marks};
use store::mark::{Mark, hits_in};
use store_cli::INSECURE_VARIABLE;
use workloads::{BoxFuture, Driver, Protocol};

use super::membership::MembershipApi;
use super::{Capability, Launch, NodeContext, ReplicaState, Status, Target};
use crate::cluster::marks;
use crate::cluster::network::{CLIENT_PORT, PEER_PORT};
use crate::plan::Plan;
use crate::plan::configuration::Configuration;
use crate::plan::suite::{Suite, ValidationError};
use crate::plan::targets::inspection::Inspector;
use crate::plan::targets::keyspaces::CONFIG_FILE;

pub(crate) use crate::plan::suite::store_options::TARGET as NAME;

/// The bundled store. Its nodes are `schism node` processes.
pub(crate) struct Bundled;

impl Target for Bundled {
    fn name(&self) -> &str {
        NAME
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

    fn driver(&self) -> Arc<dyn Driver> {
        Arc::new(Protocol::Schism)
    }

    fn connection(&self, node: &NodeContext) -> Result<BTreeMap<String, String>> {
        let member = node.nodes.iter().find(|it| !it.is_spare).context("it has no member")?;
        Ok([("REDIS_URL".to_owned(), format!("redis://{}", member.address))].into())
    }

    fn ports(&self) -> Vec<u16> {
        vec![CLIENT_PORT, PEER_PORT]
    }

    fn capabilities(&self) -> Vec<Capability> {
        vec![
            Capability::ReplicaReads,
            Capability::Digests,
            Capability::BackgroundWork,
            Capability::Keyspaces,
            Capability::CrashPoints,
            Capability::DiskIdentity,
            Capability::Upgrade,
            Capability::Instrumented,
        ]
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        Some(self)
    }

    fn inspector(&self) -> Option<&dyn Inspector> {
        Some(self)
    }

    fn validate(&self, suite: &Suite) -> Result<(), ValidationError> {
        validate::options(suite)
    }

    fn replicas(&self, suite: &Suite, keyspace: &str) -> usize {
        let keyspace = suite.cluster.keyspaces.get(keyspace);
        keyspace.map_or(1, |it| Configuration::initial(suite).replicas(it.n).iter().sum())
    }

    fn settings(&self, plan: &Plan) -> BTreeMap<String, String> {
        settings::of_keyspaces(plan)
    }

    fn protocol(&self) -> Option<Protocol> {
        Some(Protocol::Schism)
    }

    fn ready<'a>(&'a self, node: &'a NodeContext, timeout: Duration) -> BoxFuture<'a, Result<()>> {
        Box::pin(control::ping(node.address, timeout))
    }

    fn status<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Status>> {
        Box::pin(control::status(node.address, timeout))
    }

    fn replica_state<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<ReplicaState>> {
        Box::pin(async move {
            let busy = control::quiet(node.address, timeout).await?.pending();
            let digests = control::roots(node.address, timeout).await?;
            Ok(ReplicaState { busy, digests, position: None })
        })
    }
}

/// Counts the coverage marks in the text that nodes have recorded.
pub(crate) fn parse_marks(text: &str) -> Marks {
    let hits = |mark: Mark| Hits { about: mark.about().to_owned(), hits: hits_in(text, mark) };
    Mark::ALL.iter().map(|&mark| (mark.name().to_owned(), hits(mark))).collect()
}
