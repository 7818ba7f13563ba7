//! Runs the services of a Docker Compose file as the system under test. The Compose file defines how containers start.
//! The suite's other `target` keys, such as `client`, `ready` and `leader`, are delegated to an inner `YamlTarget`.
//! Besides servers, a file may have *jobs*, which run once and exit, and *workload* containers, which generate load.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use compose::{Compose, Condition, Kind, Project, Restart, Service};
use plan::Plan;
use plan::suite::{Suite, ValidationError, ValidationResult, yaml_path};
use plan::targets::membership::MembershipApi;
use plan::targets::{
    ClientEnvironment, ContainerOptions, Description, Launch, Leader, MayExit, NodeContext,
    NodeGroup, NodeKind, NodeRole, Repairer, ReplicaState, Replicas, RestartPolicy, SetupScope,
    StartCondition, Target, TargetInfo,
};
use sandbox::image::{Content, HealthCheck};
use sandbox::isolation::exec::is_listening;
use workloads::Driver;

use super::yaml::YamlTarget;

/// How long a service without a health check must stay up to count as ready. Many services exit until their peers are
/// up, and rely on their restart policy.
const STABLE_UPTIME: Duration = Duration::from_secs(2);

pub(super) struct ComposeTarget {
    project: Arc<Project>,
    /// The suite's `target` section, as the user wrote it.
    config: Description,
    /// The target built from `config`, with a role (a named group of nodes) for each group of services.
    inner: YamlTarget,
    /// The nodes that have ever listened on a TCP port. After a restart they must listen again to count as ready.
    nodes_seen_listening: Mutex<Vec<String>>,
}

impl ComposeTarget {
    pub(super) fn new(compose: &Compose, config: &Description) -> ValidationResult<ComposeTarget> {
        reject_launch_keys(config)?;
        let project = Arc::clone(compose.project());
        // If the suite names a client or a leader, servers with the same image are taken to be replicas in one role.
        let groups_servers_by_image = config.client.is_some() || config.leader.is_some();
        let roles = project.roles(groups_servers_by_image);
        let mut client_roles =
            roles.iter().filter(|role| config.client.is_some() && role.serves_clients);
        if let Some(role) = client_roles.find(|role| config.port.or(role.port).is_none()) {
            let message =
                format!("needs `port`, because {} publishes and exposes none", role.nodes[0]);
            return Err(ValidationError::new("cluster.target", message)
                .help("if it serves no clients, list the services that do as `compose.servers`"));
        }
        let description = Description {
            roles: roles.into_iter().map(|role| NodeRole::from_compose(role, config)).collect(),
            ready: None,
            leader: None,
            volume: None,
            after_start: Vec::new(),
            membership: None,
            ..config.clone()
        };
        Ok(ComposeTarget {
            project,
            config: config.clone(),
            nodes_seen_listening: Mutex::default(),
            inner: YamlTarget::new(&description, None)?,
        })
    }

    /// Checks the readiness of a node without a `healthcheck`. It must listen if it declares a port or listened before.
    fn check_listening(&self, name: &String, is_listening: bool) -> Result<()> {
        let container = self.project.container(name);
        let mut seen = self.nodes_seen_listening.lock().unwrap_or_else(PoisonError::into_inner);
        if is_listening && !seen.contains(name) {
            seen.push(name.clone());
        }
        let must_listen =
            container.kind.is_node() && (container.port.is_some() || seen.contains(name));
        ensure!(
            is_listening || !must_listen,
            "it has no `healthcheck`, and listens on no TCP port"
        );
        Ok(())
    }

    fn has_clients(&self, node: &NodeContext) -> bool {
        self.config.client.is_some() && node.group().serves_clients
    }
}

/// Rejects the keys of `target` that say how to start a node, because the Compose file decides that.
fn reject_launch_keys(config: &Description) -> ValidationResult {
    let keys = [
        ("like", config.like.is_some()),
        ("program", config.program.is_some()),
        ("image", config.image.is_some()),
        ("start", !config.start.is_empty()),
        ("version", !config.version.is_empty()),
        ("environment", !config.environment.is_empty()),
        ("stop-signal", config.stop_signal.is_some()),
        ("stop-timeout", config.stop_timeout.is_some()),
        ("private-tmp", config.private_tmp.is_some()),
        ("roles", !config.roles.is_empty()),
        ("restart", config.restart.is_some()),
        ("may-exit", config.may_exit.is_some()),
        ("host-names", !config.host_names.is_empty()),
    ];
    let Some((key, _)) = keys.into_iter().find(|(_, is_set)| *is_set) else { return Ok(()) };
    Err(ValidationError::at(
        yaml_path!["cluster", "target", key],
        "cannot be combined with `compose`",
    )
    .help("to change how services run, name a further Compose file in `compose.overrides`"))
}

fn apply_service_settings(launch: Launch, service: Service) -> Launch {
    let restart = match service.restart {
        Restart { attempts: 0, .. } => RestartPolicy::Never,
        Restart { always: true, .. } => RestartPolicy::Always,
        Restart { .. } => RestartPolicy::OnFailure,
    };
    let depends_on = service.depends_on.into_iter().map(|(name, condition)| match condition {
        Condition::Started => (name, StartCondition::Started),
        Condition::Healthy => (name, StartCondition::Healthy),
        Condition::Completed => (name, StartCondition::Completed),
    });
    let may_exit_while_starting = restart != RestartPolicy::Never && service.health_check.is_none();
    let start_timeout = service.health_check.as_ref().map(HealthCheck::start_timeout);
    Launch {
        command: service.options.command.clone(),
        startup_timeout: launch.startup_timeout.max(start_timeout.unwrap_or_default()),
        depends_on: Some(depends_on.collect()),
        restart,
        restarts_max: service.restart.attempts,
        may_exit: MayExit::Any(service.may_exit),
        min_uptime: if may_exit_while_starting { STABLE_UPTIME } else { Duration::ZERO },
        may_be_job: service.may_be_job,
        is_workload: service.kind == Kind::Workload,
        container: Some(ContainerOptions {
            hostname: service.hostname,
            hosts: service.hosts,
            options: service.options,
            post_start: service.post_start,
            health_check: service.health_check,
            is_health_awaited: service.is_health_awaited,
            port: service.port,
        }),
        ..launch
    }
}

#[async_trait]
impl Target for ComposeTarget {
    fn describe(&self, nodes: &[String]) -> TargetInfo {
        let mut info = self.inner.describe(nodes);
        info.name.clone_from(&self.project.name);
        let (project, inner) = (Arc::clone(&self.project), self.inner.clone());
        info.client_environment = Some(Arc::new(ComposeEnvironment { project, inner }));
        info.groups.iter_mut().for_each(|group| group.can_replace_program = true);
        for container in self.project.containers.iter().filter(|other| !other.kind.is_node()) {
            let kind = if container.kind == Kind::Job { NodeKind::Job } else { NodeKind::Support };
            let group = NodeGroup::new("", std::slice::from_ref(&container.name));
            info.groups.push(NodeGroup { kind, image: Some(container.image.clone()), ..group });
        }
        (info.can_replace_program, info.relaunches_on_upgrade) = (false, false);
        info.interfaces = Some(self.project.interfaces());
        let describe = |key| format!("what depends on {key}, which schism does not apply");
        info.unchecked_limitations = self.project.ignored.iter().map(describe).collect();
        info.await_setup_hint = self.project.await_setup.then_some(
            "set `await-setup: false` under `compose` in a suite (`schism init --compose`)",
        );
        info.job_hint = "If it is meant to exit, list it in `compose.jobs`; if it is a server, give it a `healthcheck` or `expose` its port";
        info
    }

    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch> {
        // An earlier cluster of the same suite may have seen the node listen.
        self.nodes_seen_listening
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .retain(|name| *name != node.name);
        let (container, run) = (self.project.container(&node.name), node.run_directory());
        let mut service = self.project.service(&node.name, run, self.config.volume.as_deref())?;
        service.may_be_job &= !self.has_clients(node);
        let is_copy = |content: &Content| matches!(content, Content::Copy(_));
        for mount in service.options.mounts.iter().filter(|mount| is_copy(&mount.content)) {
            results::artifact::record_private_copy(run, &mount.storage)?;
        }
        let mut environment = container.environment.clone();
        if !self.config.promote.is_empty() || self.config.membership.is_some() {
            // An entrypoint reads the files `leader` and `wiped` in this directory to decide how to rejoin.
            environment.insert("SCHISM_HOME".to_owned(), node.directory.display().to_string());
        }
        let launch = apply_service_settings(self.inner.launch(plan, node)?, service);
        Ok(Launch {
            host_names: container.host_names(),
            environment,
            metrics: launch.metrics.filter(|_| container.kind == Kind::Server),
            stop_signal: container.stop_signal,
            stop_timeout: container.stop_seconds.map(Duration::from_secs),
            private_tmp: false,
            ..launch
        })
    }

    fn validate(&self, suite: &Suite) -> ValidationResult {
        let volume = self.config.volume.as_ref();
        if volume.is_some_and(|path| !path.starts_with('/') || path.trim_matches('/').is_empty()) {
            let message = "must be an absolute path below the root";
            return Err(ValidationError::new("cluster.target.volume", message));
        }
        self.inner.validate(suite)
    }

    async fn setup(&self, suite: &Suite, scope: SetupScope, nodes: &[NodeContext]) -> Result<()> {
        if scope == SetupScope::Group {
            return Ok(());
        }
        let servers: Vec<_> =
            nodes.iter().filter(|node| node.group().serves_clients).cloned().collect();
        self.inner.setup(suite, scope, &servers).await
    }

    async fn ready(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        if self.config.ready.is_some() && node.group().serves_clients {
            return self.inner.ready(node, timeout).await;
        }
        let is_listening = is_listening(&node.directory)?;
        // A workload container may inherit a health check that it never passes from the servers' image.
        if self.project.container(&node.name).kind == Kind::Workload {
            return Ok(());
        }
        if self.has_clients(node) || self.config.port.is_some() && node.group().serves_clients {
            self.inner.ready(node, timeout).await?;
        }
        let Some(check) = self.project.container(&node.name).health_check()? else {
            return self.check_listening(&node.name, is_listening);
        };
        node.check_health(&check).await
    }

    fn leader(&self) -> Option<&dyn Leader> {
        self.inner.leader()
    }

    fn replicas(&self) -> Option<&dyn Replicas> {
        Some(self)
    }

    fn membership(&self) -> Option<&dyn MembershipApi> {
        self.inner.membership()
    }
}

#[async_trait]
impl Replicas for ComposeTarget {
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState> {
        if self.has_clients(node) {
            return self.inner.state(node, timeout).await;
        }
        self.ready(node, timeout).await.map(|()| ReplicaState::default())
    }

    fn replication_factor(&self, suite: &Suite, keyspace: &str) -> usize {
        self.inner.replication_factor(suite, keyspace)
    }

    fn repairer(&self) -> Option<&dyn Repairer> {
        self.inner.repairer()
    }
}

/// The client environment of the inner target, with the added prerequisite that the project's images can be opened.
struct ComposeEnvironment {
    project: Arc<Project>,
    inner: YamlTarget,
}

impl ClientEnvironment for ComposeEnvironment {
    fn connection_strings(&self, node: &NodeContext) -> Result<BTreeMap<String, String>> {
        self.inner.connection_strings(node)
    }

    fn driver(&self, node: &NodeContext) -> Option<Arc<dyn Driver>> {
        self.inner.driver(node)
    }

    fn check_prerequisites(&self) -> Result<()> {
        self.project.open_images()?;
        self.inner.check_prerequisites()
    }
}
