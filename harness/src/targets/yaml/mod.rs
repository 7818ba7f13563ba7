//! A target that YAML describes: templates for its commands and files, and a built-in or subprocess client.

mod joining;
mod setup;
mod templates;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::net::TcpStream;
use workloads::{BoxFuture, Driver, Speaks, Standing};

pub(crate) use templates::{Addresses, Member, Variables};

use super::{Capability, Launch, NodeContext, ReplicaState, Sign, Target};
use crate::cluster::http;
use crate::plan::Plan;
use crate::plan::suite::{Mistake, Suite, steps};
use crate::plan::targets::{Check, DEFAULT_PORT, Description};

/// A description that is part of schism.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BuiltIn {
    pub(crate) name: &'static str,
    /// The Debian package with its program.
    package: &'static str,
    pub(crate) text: &'static str,
}

impl BuiltIn {
    pub(super) const fn new(
        name: &'static str,
        package: &'static str,
        text: &'static str,
    ) -> BuiltIn {
        BuiltIn { name, package, text }
    }

    pub(crate) fn description(&self) -> Description {
        serde_yaml::from_str(self.text).expect("a test parses every built-in target")
    }

    /// Returns how to install its program.
    pub(crate) fn install(&self) -> String {
        format!("Debian: apt-get install {}", self.package)
    }
}

/// A complete description.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Definition {
    name: String,
    client: Speaks,
    install: Option<String>,
    description: Description,
}

impl Definition {
    /// Completes `own` with the fields of `base`.
    pub(super) fn new(own: &Description, base: Option<&BuiltIn>) -> Result<Definition, Mistake> {
        let name = own.like.as_ref().or(own.program.as_ref()).or(own.start.first());
        let description = own.over(base.map(BuiltIn::description).unwrap_or_default());
        let refuse = |message| Err(Mistake::at(steps!["cluster", "target"], message));
        if description.start.is_empty() {
            return refuse(
                "says neither how its servers are started (`start`) nor which target it is like",
            );
        }
        let Some(client) = description.client.clone() else {
            return refuse(
                "names no `client`: redis, etcd, postgres, or { command: [python3, client.py] }",
            );
        };
        if client == Speaks::Schism {
            let message = "only the bundled store takes these clients";
            return Err(Mistake::at(steps!["cluster", "target", "client"], message));
        }
        let (name, install) = (name.cloned().unwrap_or_default(), base.map(BuiltIn::install));
        Ok(Definition { name, client, install, description })
    }

    fn port(&self) -> u16 {
        self.description.port.unwrap_or(DEFAULT_PORT)
    }

    fn has_subprocess_client(&self) -> bool {
        matches!(self.client, Speaks::Command(_))
    }

    /// Returns an error unless `node` passes the check in `field`.
    async fn passes(&self, node: &NodeContext, field: &str, check: &Check) -> Result<()> {
        let check = self.templates(node.into()).check(field, check)?;
        match check {
            Check::Tcp(address) => {
                let stream = TcpStream::connect(&address).await;
                stream.map(drop).with_context(|| format!("failed to connect to {address}"))
            }
            Check::Http(url) => http::get(&url, 1024).await.map(drop),
            // The caller's deadline comes first, and means that the node has not answered.
            Check::Command(command) => node.run(&command, node.timeouts.command() * 2).await,
        }
    }

    async fn check_ready(&self, node: &NodeContext) -> Result<()> {
        let failed = || format!("failed to connect to {}", node.address);
        match &self.description.ready {
            None => self.client.greet(node.address).await.with_context(failed),
            Some(check) => self.passes(node, "ready", check).await,
        }
    }
}

impl Target for Definition {
    fn name(&self) -> &str {
        &self.name
    }

    fn launch(&self, _: &Plan, node: &NodeContext) -> Result<Launch> {
        Ok(Launch { install: self.install.clone(), ..self.templates(node.into()).launch()? })
    }

    fn driver(&self) -> Arc<dyn Driver> {
        Arc::new(self.client.clone())
    }

    fn ports(&self) -> Vec<u16> {
        [&[self.port()], &self.description.other_ports[..]].concat()
    }

    fn capabilities(&self) -> Vec<Capability> {
        let is_protocol_known = !self.has_subprocess_client();
        let capabilities = [
            (Capability::Leader, is_protocol_known || self.description.leader.is_some()),
            (Capability::Failover, !self.description.promote.is_empty()),
            (Capability::ReplicaReads, !self.client.needs_primary()),
            (Capability::Digests, is_protocol_known),
        ];
        capabilities.into_iter().filter_map(|(it, has_it)| has_it.then_some(it)).collect()
    }

    fn validate(&self, _: &Suite) -> Result<(), Mistake> {
        self.example_launch(None).map_err(|it| it.below("cluster"))?;
        let marks = self.description.validate_marks();
        marks.map_err(|message| Mistake::at(steps!["cluster", "target", "marks"], message))
    }

    fn replicas(&self, suite: &Suite, _: &str) -> usize {
        self.client.replicas(suite.cluster.nodes)
    }

    fn marks(&self) -> BTreeMap<String, Sign> {
        self.description.marks.clone()
    }

    fn uses_program(&self) -> bool {
        let mut without = self.clone();
        without.description.program = None;
        let process = |it: &Definition| {
            it.example_launch(None).ok().map(|it| (it.command, it.environment, it.files))
        };
        process(self) != process(&without)
    }

    fn protocol(&self) -> Option<Speaks> {
        Some(self.client.clone())
    }

    fn setup<'a>(
        &'a self,
        suite: &'a Suite,
        nodes: &'a [NodeContext],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async {
            self.run_setup(suite, nodes).await?;
            self.prepare_for_clients(suite, nodes).await
        })
    }

    fn ready<'a>(&'a self, node: &'a NodeContext, timeout: Duration) -> BoxFuture<'a, Result<()>> {
        // Starting a program takes longer than a request.
        let (timeout, key) = match self.description.ready {
            Some(Check::Command(_)) => (node.timeouts.command(), "command"),
            _ => (node.timeouts.connect.unwrap_or(timeout), "connect"),
        };
        Box::pin(async move {
            let result = tokio::time::timeout(timeout, self.check_ready(node)).await;
            result.with_context(|| format!("no answer within {timeout:?} (`timeouts.{key}`)"))?
        })
    }

    fn replica_state<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<ReplicaState>> {
        let timeout = node.timeouts.connect.unwrap_or(timeout);
        Box::pin(async move {
            if let Err(error) = self.ready(node, timeout).await
                && !self.client.is_up_to_date(node.address, timeout).await
            {
                return Err(error);
            }
            let replica = self.client.replica_standing(node.address, timeout).await?;
            let position = replica.as_ref().map(|it| it.received);
            let digests = replica.into_iter().map(|it| (it.group, it.progress)).collect();
            Ok(ReplicaState { busy: None, digests, position })
        })
    }

    fn role<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Standing>> {
        Box::pin(async move {
            let standing = self.client.standing(node.address, timeout).await?.unwrap_or_default();
            let Some(check) = &self.description.leader else { return Ok(standing) };
            let timeout = timeout.max(node.timeouts.command());
            let leads = tokio::time::timeout(timeout, self.passes(node, "leader", check)).await?;
            Ok(Standing { leads: leads.is_ok(), ..standing })
        })
    }

    fn promote<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let command =
                self.templates(node.into()).command("promote", &self.description.promote)?;
            node.run(&command, timeout).await
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::probe::Probe;

    #[tokio::test]
    async fn a_command_shows_by_its_exit_code_that_a_node_is_ready() {
        let ready = async |script: &str| {
            let yaml = format!(
                "{{ start: [x], client: redis, ready: {{ command: [sh, -c, '{script}'] }} }}"
            );
            let target = Definition::new(&serde_yaml::from_str(&yaml).unwrap(), None).unwrap();
            let probe = Probe::at(Arc::new(target), ([127, 0, 0, 1], 1).into());
            probe.answers(Duration::from_secs(10)).await
        };
        ready("exit 0").await.unwrap();
        let error = ready("echo not yet >&2; exit 3").await.unwrap_err();
        assert!(error.to_string().contains("not yet"), "{error}");
    }
}
