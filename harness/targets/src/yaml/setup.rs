//! Initializes a started cluster: runs the target's `setup` command, creates what the client needs on the servers, and
//! checks that they support compare-and-set if a workload uses it.
//!
//! If a node has no `ready` check, and its client is an external program or absent, it counts as ready once its port is
//! open. That may be long before it answers. So before `setup` we wait until the client accepts `init`, the message
//! that tells it to connect. `init` may fail until `setup` has run, so we wait only half of the start-up timeout. A
//! client may also accept `init` without contacting the server, so `setup` is retried.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use checker::Function;
use plan::suite::{Load, Suite};
use plan::targets::NodeContext;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use workloads::{BrokenClient, Protocol};

use super::{YamlTarget, has_client};

const RETRY_PAUSE: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The default timeout for creating what clients need, such as a NATS stream. It is long because NATS uses a server
/// only after that server has broadcast its status. A lost broadcast is repeated after 10 s (30 s in older releases).
const PREPARE_TIMEOUT: Duration = Duration::from_mins(2);

/// `setup` passes a variable to the harness by printing a line with this prefix, followed by `NAME=VALUE`.
const EXPORT_PREFIX: &str = "schism-export ";

async fn run_and_export(node: &NodeContext, command: &[String], limit: Duration) -> Result<()> {
    let output = node.shell.run(command, limit).await.map_err(|error| {
        // The error quotes the command's output, so exported values, which may be secrets, must be masked.
        let message = format!("{error:#}");
        for (_, variable) in message.lines().filter_map(|line| line.split_once(EXPORT_PREFIX)) {
            // Under `sh -x`, the value may be in quotes, and appears in other lines too.
            let (name, value) = variable.split_once('=').unwrap_or_default();
            secrets::add_secret(name, value.trim_matches('\''));
        }
        let lines: Vec<_> =
            message.lines().filter_map(|line| line.split(EXPORT_PREFIX).next()).collect();
        anyhow!(secrets::mask(&lines.join("\n")))
    })?;
    for variable in output.lines().filter_map(|line| line.strip_prefix(EXPORT_PREFIX)) {
        let (name, value) = variable.split_once('=').unwrap_or_default();
        node.export(name, value)?;
    }
    Ok(())
}

impl YamlTarget {
    /// Sets up `nodes` if they form a *role* (a named group). A role may extend a built-in target, as in `like: etcd`.
    /// The `setup` of that base target runs first, and then the role's own.
    pub(crate) async fn set_up_role(&self, suite: &Suite, nodes: &[NodeContext]) -> Result<()> {
        let Some(index) = nodes.first().and_then(|node| self.role_index(&node.name)) else {
            return Ok(());
        };
        let set_up = async {
            if let Some(base) = &self.role_bases[index] {
                self.run_setup(&base.description().setup, suite, nodes).await?;
                self.prepare_for_clients(suite, nodes).await?;
            }
            self.run_setup(&self.resolved_role_descriptions[index].setup, suite, nodes).await
        };
        set_up.await.with_context(|| {
            format!("`setup` of the role `{}` failed", self.description.roles[index].name)
        })
    }

    /// Runs the command `setup`, if there is one, on the first node. Its `{{placeholders}}` get that node's values.
    pub(super) async fn run_setup(
        &self,
        setup: &[String],
        suite: &Suite,
        nodes: &[NodeContext],
    ) -> Result<()> {
        let Some(node) = nodes.first().filter(|_| !setup.is_empty()) else { return Ok(()) };
        let command = self.templates(node.into()).render_command("setup", setup)?;
        let lacks_ready_check = nodes.iter().any(|node| {
            self.settings_of_node(&node.name).ready.is_none()
                && (matches!(self.protocol_of(&node.name), Protocol::Command(_))
                    || !has_client(node))
        });
        if lacks_ready_check {
            let _ = timeout(suite.timeouts.startup() / 2, self.await_init(suite, nodes)).await;
        }
        let (limit, start) = (suite.timeouts.setup(), Instant::now());
        let run = || run_and_export(node, &command, limit);
        let first_result = run().await;
        while first_result.is_err() && lacks_ready_check && start.elapsed() < limit {
            sleep(RETRY_PAUSE).await;
            if run().await.is_ok() {
                return Ok(());
            }
        }
        // Report the first error, because retries may fail only on the leftovers of the first attempt.
        first_result.with_context(|| format!("no success within {limit:?} (`timeouts.setup`)"))
    }

    /// Waits until the client's `init` succeeds on every node that serves clients, or the client itself is broken.
    async fn await_init(&self, suite: &Suite, nodes: &[NodeContext]) {
        let Some(config) = suite.workloads.first() else { return };
        let client = self.client_for_node_dir(&nodes[0].local_directory);
        let Ok(connector) = workloads::connector(&*config.workload.build(), &client, &[]) else {
            return;
        };
        for node in nodes.iter().filter(|node| node.group().serves_clients) {
            while let Err(error) = connector.connect(node.address, suite.connect_timeout()).await
                && BrokenClient::from_connect_error(&error).is_none()
            {
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Creates what the built-in client needs on the servers, such as a stream.
    pub(super) async fn prepare_for_clients(
        &self,
        suite: &Suite,
        nodes: &[NodeContext],
    ) -> Result<()> {
        let limit = suite.timeouts.startup.unwrap_or(PREPARE_TIMEOUT);
        let deadline = Instant::now() + limit;
        let mut reason = "no node answered".to_owned();
        // NATS ignores requests until it has a metadata leader, so early attempts must be short.
        let mut attempt_timeout = Duration::from_secs(1);
        for node @ NodeContext { name, address, .. } in nodes.iter().cycle() {
            let client = self.client_of(node);
            let prepared = client.prepare(*address, nodes.len());
            match timeout(attempt_timeout, prepared).await {
                Ok(Ok(())) => break,
                Ok(Err(error)) => reason = format!("{name}: {error}"),
                // `reason` stays, because an earlier error from a server explains more than a timeout.
                Err(_) => attempt_timeout = (attempt_timeout * 2).min(suite.connect_timeout()),
            }
            if Instant::now() > deadline {
                bail!(
                    "the cluster accepts no clients within {limit:?} (`timeouts.startup`): {reason}"
                );
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Fails if a workload uses compare-and-set and the server lacks it. A server that ignores the condition would
    /// otherwise be reported for violating a guarantee that it never gave.
    pub(super) async fn require_cas(&self, suite: &Suite, nodes: &[NodeContext]) -> Result<()> {
        let uses_cas =
            |config: &&Load| config.workload.build().describe().operations.contains(&Function::Cas);
        let Some(config) = suite.workloads.iter().find(uses_cas) else { return Ok(()) };
        let limit = suite.timeouts.startup.unwrap_or(PREPARE_TIMEOUT);
        let deadline = Instant::now() + limit;
        let mut reason = "no node answered".to_owned();
        for NodeContext { name, address, .. } in nodes.iter().cycle() {
            match timeout_at(deadline, self.authenticated_client().probe_cas(*address)).await {
                Ok(Ok(None)) => break,
                Ok(Ok(Some(defect))) => bail!(
                    "`{}` needs conditional writes, which {name} lacks: {defect}. Use the workload \
                     `register` or `set`",
                    config.workload.build().describe().name
                ),
                Ok(Err(error)) if Instant::now() < deadline => reason = format!("{name}: {error}"),
                _ => bail!(
                    "failed to try a conditional write within {limit:?} (`timeouts.startup`): {reason}"
                ),
            }
            sleep(RETRY_PAUSE).await;
        }
        Ok(())
    }
}
