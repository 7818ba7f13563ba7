//! Runs a *target* (a system under test) from a YAML `Description` of its commands, files, health checks and client.
//! The key `like` names a built-in target (`BuiltInTarget`), the *base*, from which the description inherits. A
//! *role* is a named group of nodes, such as routers or shards, that overrides parts of the description.

pub mod clients;
mod connection;
mod joining;
mod launch;
mod membership;
mod operations;
mod ready_made;
mod roles;
mod setup;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use cluster::http;
use itertools::Itertools as _;
use plan::Plan;
use plan::fault::FaultSpec;
use plan::suite::{NODES_MAX, Suite, ValidationError, ValidationResult, yaml_path};
use plan::targets::membership::MembershipApi;
pub(crate) use plan::targets::templates::Templates;
pub use plan::targets::templates::{Addresses, TemplateNode, TemplateVariables};
use plan::targets::{
    BuiltInTarget, Capability, Check, ClientEnvironment, Description, Launch, Leader, NodeContext,
    NodeKind, Repairer, ReplicaState, Replicas, SetupScope, Target, TargetInfo,
};
use tokio::net::TcpStream;
use workloads::{Driver, Leadership, Protocol};

pub use self::ready_made::find_role_base;

/// A target that YAML defines: its description, completed with what it inherits through `like`.
#[derive(Clone, Debug, PartialEq)]
pub struct YamlTarget {
    name: String,
    client: Protocol,
    /// The Compose file, if any. The client's `login` settings may refer to its services.
    compose: Option<compose::Compose>,
    base: Option<BuiltInTarget>,
    description: Description,
    /// The complete description of each role.
    resolved_role_descriptions: Vec<Description>,
    /// The target that each role names in `like`.
    role_bases: Vec<Option<BuiltInTarget>>,
}

impl YamlTarget {
    /// Merges the user's `overrides` over the built-in target `base`, and resolves the roles.
    pub(super) fn new(
        overrides: &Description,
        base: Option<&BuiltInTarget>,
    ) -> ValidationResult<YamlTarget> {
        // Checked before all other validation, because each role gets a copy of the description, which costs memory.
        if overrides.roles.len() > NODES_MAX {
            let message = format!("there are more than {NODES_MAX} nodes in all");
            return Err(ValidationError::new("cluster.target.roles", message));
        }
        let name = overrides.like.as_ref().or(server_name(overrides));
        let mut description =
            overrides.merged_over(base.map_or_default(BuiltInTarget::description));
        let invalid = |message| Err(ValidationError::new("cluster.target", message));
        if !description.has_command() && description.roles.is_empty() {
            return invalid(
                "needs `start`, the command that starts a server, or `like`, a built-in target",
            );
        }
        // `promote` is the command that makes a replica the primary. With it, the harness performs failovers itself.
        if !description.promote.is_empty() {
            let mut own_roles = overrides.roles.iter().filter(|role| role.like.is_none()); // They have no base.
            if overrides.membership.is_some() || own_roles.any(|role| role.membership.is_some()) {
                return invalid(
                    "`membership` cannot be combined with `promote`: a failover counts on a majority of fixed members",
                );
            }
            description.membership = None;
        }
        let role_bases = ready_made::find_bases(&description)?;
        ready_made::select_client_role(&mut description, &role_bases)?;
        let client = description.client.get_or_insert(clients::NO_CLIENT).clone();
        operations::validate(&description.operations)?;
        validate_replicas(&description, &client)?;
        for role in &mut description.roles {
            // Only `Tested` roles get faults. Any other, such as a support service, defaults to one node of its name.
            if role.nodes.is_empty() && role.kind() != NodeKind::Tested {
                role.nodes.push(role.name.clone());
            }
        }
        let role_descriptions = ready_made::complete_role_descriptions(&description, &role_bases);
        let tested_role = description.roles.iter().position(|role| role.kind() == NodeKind::Tested);
        // Prefer a name made of the roles' bases, then the base or program, then the first tested role's program.
        let name = name.or(tested_role.and_then(|index| server_name(&role_descriptions[index])));
        let name = ready_made::cluster_name(&description).or(name.cloned()).unwrap_or_default();
        let (compose, base) = (overrides.compose.clone(), base.copied());
        Ok(YamlTarget {
            name,
            client,
            compose,
            base,
            description,
            resolved_role_descriptions: role_descriptions,
            role_bases,
        })
    }

    fn list_capabilities(&self) -> Vec<Capability> {
        let reports_log_position = self.client.can_query_role(); // The reply includes the node's log position.
        let has_program = self.node_descriptions().iter().any(|node| node.program.is_some());
        let capabilities = [
            (Capability::Failover, !self.description.promote.is_empty()),
            (Capability::ReplicaReads, !self.client.needs_primary()),
            (Capability::Digests, reports_log_position), // The position serves as a hash of the node's data.
            // Writes are logged before they are acknowledged, so equal log positions show that replication is done.
            (Capability::BackgroundWork, reports_log_position),
            (Capability::Upgrade, has_program), // An upgrade replaces `program` with another build.
        ];
        capabilities.into_iter().filter_map(|(name, is_met)| is_met.then_some(name)).collect()
    }

    fn repair_command(&self) -> &[String] {
        self.description.repair.as_deref().unwrap_or_default()
    }

    /// Runs `check` against `node`. `field` is its YAML key, for error messages.
    async fn run_check(&self, node: &NodeContext, field: &str, check: &Check) -> Result<()> {
        let check = launch::render_check(&self.templates(node.into()), field, check)?;
        match check {
            Check::Tcp(address) => {
                let stream = TcpStream::connect(&address).await;
                stream.map(drop).with_context(|| format!("failed to connect to {address}"))
            }
            Check::Http(url) => http::get(&url, /* bytes_max */ 0).await.map(drop),
            // The caller's timeout must expire first, so that a slow command counts as no answer, not as a failure.
            Check::Command(command) => node.run(&command, node.timeouts.command() * 2).await,
        }
    }

    async fn check_ready(&self, node: &NodeContext) -> Result<()> {
        let failed = || format!("failed to connect to {}", node.address);
        let description = self.settings_of_node(&node.name);
        match &description.ready {
            None if !node.group().receives_faults() && description.port.is_none() => Ok(()),
            None if !has_client(node) => {
                TcpStream::connect(node.address).await.map(drop).with_context(failed)
            }
            None => self.client_of(node).ping(node.address).await.with_context(failed),
            Some(check) => self.run_check(node, "ready", check).await,
        }
    }
}

/// Whether the harness has a client for the protocol of `node`.
fn has_client(node: &NodeContext) -> bool {
    node.group().serves_clients || node.group().ready_made.is_some()
}

fn validate_replicas(description: &Description, client: &Protocol) -> ValidationResult {
    let fail =
        |key: &str, message| ValidationError::at(yaml_path!["cluster", "target", key], message);
    let is_per_request = description.quorums.as_ref().is_some_and(|quorums| quorums.per_request);
    match (description.replicas, description.isolated_reads) {
        _ if is_per_request && !matches!(client, Protocol::Command(_)) => {
            Err(fail("quorums", "`per-request` needs a client with a `command`"))
        }
        (Some(0), _) => Err(fail("replicas", "must be at least 1")),
        (None, Some(_)) => Err(fail("isolated-reads", "needs `replicas`").help(
            "their number shows whether a \"not found\" may come from a node that does not own the key",
        )),
        _ => Ok(()),
    }
}

fn server_name(description: &Description) -> Option<&String> {
    description.image.as_ref().or(description.program.as_ref()).or(description.start.first())
}

#[async_trait]
impl Target for YamlTarget {
    fn describe(&self, nodes: &[String]) -> TargetInfo {
        let own_ports = self.example_nodes().map(|node| self.port_of(node));
        let other_ports = self.node_descriptions().iter().flat_map(|keys| &keys.other_ports);
        let mut groups = self.node_groups(nodes);
        for group in &mut groups {
            group.can_replace_program =
                group.nodes.first().is_some_and(|node| self.has_replaceable_program(node));
        }
        let Description { program, actions, marks, replicas, quorums, .. } = &self.description;
        TargetInfo {
            protocol: Some(self.client.clone()),
            client_environment: Some(Arc::new(self.clone())),
            ports: own_ports.chain(other_ports.copied()).unique().collect(),
            can_replace_program: groups
                .iter()
                .any(|it| it.can_replace_program && it.program == *program),
            groups,
            capabilities: self.list_capabilities(),
            actions: actions.clone(),
            coverage_marks: marks.clone().into_iter().chain(self.marks_of_roles()).collect(),
            needs_restart_after_full_disk: self.description.restart_after_full_disk.unwrap_or_else(
                || {
                    self.node_descriptions()
                        .iter()
                        .any(|keys| keys.restart_after_full_disk == Some(true))
                },
            ),
            relaunches_on_upgrade: true,
            is_always_caught_up: true,
            declared_replicas: *replicas,
            isolated_reads: self.description.isolated_reads,
            quorums: quorums.clone().unwrap_or_default(),
            job_hint: "If it is meant to exit, give it a role with `job: true`",
            ..TargetInfo::new(&self.name, self.restrict_operations(self.authenticated_client()))
        }
    }

    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch> {
        let mut launch = self.render_launch(node.into(), node.program.as_deref())?;
        launch.files = self.client_files(plan).chain(launch.files).collect();
        launch.depends_on = self.dependencies_of(&node.name);
        let base = self.role_base(&node.name);
        if base.is_none() && self.has_ready_made_roles() {
            launch.environment =
                self.connection_strings(node)?.into_iter().chain(launch.environment).collect();
        }
        Ok(Launch {
            install_hint: base.or(self.base).map(|base| base.install_hint.to_owned()),
            ..launch
        })
    }

    fn validate(&self, suite: &Suite) -> ValidationResult {
        self.require_client(suite)?;
        self.validate_roles()
            .and_then(|()| self.validate_templates())
            .and_then(|()| self.example_nodes().try_for_each(|node| self.validate_membership(node)))
            .map_err(|error| error.prefixed_with("cluster"))?;
        let marks = self.description.validate_marks();
        marks.map_err(|message| ValidationError::new("cluster.target.marks", message))
    }

    async fn setup(&self, suite: &Suite, scope: SetupScope, nodes: &[NodeContext]) -> Result<()> {
        if scope == SetupScope::Group {
            return self.set_up_role(suite, nodes).await;
        }
        let mut sorted = nodes.to_vec();
        sorted.sort_by_key(|node| node.group().ready_made.is_some());
        self.run_setup(&self.description.setup, suite, &sorted).await?;
        let serving = nodes.iter().filter(|it| it.group().serves_clients).cloned().collect_vec();
        self.prepare_for_clients(suite, &serving).await?;
        self.require_cas(suite, &serving).await
    }

    async fn ready(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        // A command gets a longer timeout, because starting a process is slower than a request.
        let (timeout, key) = match self.settings_of_node(&node.name).ready {
            Some(Check::Command(_)) => (node.timeouts.command(), "command"),
            _ => (node.timeouts.connect.unwrap_or(timeout), "connect"),
        };
        let result = tokio::time::timeout(timeout, self.check_ready(node)).await;
        result.with_context(|| format!("no answer within {timeout:?} (`timeouts.{key}`)"))?
    }

    fn leader(&self) -> Option<&dyn Leader> {
        let has_check =
            self.node_descriptions().iter().any(|it| it.leader.is_some() || !it.promote.is_empty());
        (has_check || self.client.can_query_role() || self.has_role_reporting_leader())
            .then_some(self)
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        self.node_descriptions().iter().any(|keys| keys.membership.is_some()).then_some(self)
    }
}

impl ClientEnvironment for YamlTarget {
    fn connection_strings(&self, node: &NodeContext) -> Result<BTreeMap<String, String>> {
        Ok(self.render_connection(&node.into())?)
    }

    fn driver(&self, node: &NodeContext) -> Option<Arc<dyn Driver>> {
        Some(self.restrict_operations(self.client_for_node_dir(&node.local_directory)))
    }

    fn check_prerequisites(&self) -> Result<()> {
        self.login().map_err(anyhow::Error::msg)?;
        let mut bases =
            self.role_bases.iter().flatten().filter(|base| clients::uses_python_clients(base));
        let missing = bases.find_map(clients::missing_python_package);
        let Some(package) = missing.or_else(|| self.missing_client_package()) else {
            return Ok(());
        };
        bail!("the client needs python3 with {package}: pip install {package}")
    }
}

#[async_trait]
impl Leader for YamlTarget {
    async fn leadership(&self, node: &NodeContext, timeout: Duration) -> Result<Leadership> {
        let role = if !has_client(node) {
            None
        } else if self.settings_of_node(&node.name).promote.is_empty() {
            self.client_of(node).leadership(node.address, timeout).await?
        } else {
            self.client_of(node).failover_leadership(node.address, timeout).await?
        };
        let role = role.unwrap_or_default();
        let Some(check) = &self.settings_of_node(&node.name).leader else { return Ok(role) };
        let timeout = timeout.max(node.timeouts.command());
        let leads = tokio::time::timeout(timeout, self.run_check(node, "leader", check)).await?;
        Ok(Leadership { leads: leads.is_ok(), ..role })
    }

    async fn promote(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        let promote = &self.settings_of_node(&node.name).promote;
        let command = self.templates(node.into()).render_command("promote", promote)?;
        node.run(&command, timeout).await
    }
}

#[async_trait]
impl Replicas for YamlTarget {
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState> {
        let timeout = node.timeouts.connect.unwrap_or(timeout);
        if !has_client(node) {
            return self.ready(node, timeout).await.map(|()| ReplicaState::default());
        }
        if let Err(error) = self.ready(node, timeout).await
            && !self.client_of(node).is_up_to_date(node.address, timeout).await
        {
            return Err(error);
        }
        let replica = self.client_of(node).replica_progress(node.address, timeout).await?;
        let position = replica.as_ref().map(|state| state.received);
        let digests = replica.into_iter().map(|state| (state.group, state.progress)).collect();
        Ok(ReplicaState { busy: None, digests, position })
    }

    fn replication_factor(&self, suite: &Suite, _: &str) -> usize {
        if suite.cluster.spares > 0 || suite.faults.iter().any(FaultSpec::changes_members) {
            return 0;
        }
        let nodes = suite.client_nodes().len();
        self.description.replicas.map_or_else(|| self.client.replicas(nodes), |it| it.min(nodes))
    }

    fn repairer(&self) -> Option<&dyn Repairer> {
        (!self.repair_command().is_empty()).then_some(self)
    }
}

#[async_trait]
impl Repairer for YamlTarget {
    async fn repair(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        let command =
            self.templates(node.into()).render_command("repair", self.repair_command())?;
        node.run(&command, timeout).await
    }
}

#[cfg(test)]
mod tests {
    use cluster::probe::NodeProbe;

    use super::*;

    #[tokio::test]
    async fn a_command_shows_by_its_exit_code_that_a_node_is_ready() {
        let ready = async |script: &str| {
            let yaml = format!(
                "{{ start: [x], client: redis, ready: {{ command: [sh, -c, '{script}'] }} }}"
            );
            let target = YamlTarget::new(&serde_yaml::from_str(&yaml).unwrap(), None).unwrap();
            let probe = NodeProbe::for_address(Arc::new(target), ([127, 0, 0, 1], 1).into());
            probe.check_ready(Duration::from_secs(10)).await
        };
        ready("exit 0").await.unwrap();
        let error = ready("echo not yet >&2; exit 3").await.unwrap_err();
        assert!(error.to_string().contains("not yet"), "{error}");
    }
}
