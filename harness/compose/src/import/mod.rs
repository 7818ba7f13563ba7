//! Turns the output of `docker compose config` into a [`Project`].
//!
//! Source: the Compose Specification, "Services".

pub(crate) mod keys;
mod network;
#[cfg(test)]
mod tests;
mod type_check;
mod volumes;

use std::net::Ipv4Addr;

use anyhow::{Context, Result, bail, ensure};
use jiff::SignedDuration;
use sandbox::image::HealthTimes;
use sandbox::network::NODES_MAX;
use sandbox::process::StopSignal;
use serde_json::Value;

use self::volumes::Volumes;
use crate::project::VERSION;
use crate::{Condition, Container, Kind, Options, Project, Restart};

/// These words select nodes in faults. A service of such a name gets a number, as a replica does.
const SELECTORS: &[&str] = &[
    "all",
    "clients",
    "leader",
    "follower",
    "followers",
    "others",
    "first",
    "second",
    "new-leader",
];

pub(crate) fn project(config: &Value, options: &Options) -> Result<Project> {
    check_names(config, options)?;
    let mut services = entries(&config["services"]);
    services.retain(|(name, _)| !options.without.contains(name));
    let importer = Importer { config, options, services };
    let (mut containers, mut volumes) = (Vec::new(), Volumes::new(config, &importer.services));
    for &(service, keys) in &importer.services {
        if let Some(reason) = keys::refusal(config, keys) {
            bail!(
                "service `{service}`: {reason}. To leave the service out, add `without: [{service}]` under `compose` in a suite"
            );
        }
        for (number, name) in (1..).zip(container_names(service, keys)) {
            let container = importer.container(service, name, number, &mut volumes);
            containers.push(container.with_context(|| format!("service `{service}`"))?);
        }
    }
    network::assign_addresses(config, &mut containers)?;
    Ok(Project {
        version: VERSION,
        name: options.file.clone(),
        containers,
        volumes: volumes.all,
        await_setup: options.await_setup.unwrap_or(!options.workload.is_empty()),
        ignored: keys::ignored(config, &importer.services),
    })
}

fn check_names(config: &Value, options: &Options) -> Result<()> {
    let Options { without, servers, workload, jobs, no_faults, .. } = options;
    let named = [&without[..], servers, workload, jobs, no_faults].concat();
    let known: Vec<&str> =
        entries(&config["services"]).iter().map(|(name, _)| name.as_str()).collect();
    for (index, name) in named.iter().enumerate() {
        ensure!(
            known.contains(&&**name),
            "there is no service `{name}`; there are {}",
            known.join(", ")
        );
        ensure!(!named[..index].contains(name), "service `{name}` is listed twice under `compose`");
    }
    for name in &options.may_exit {
        ensure!(
            restart(&config["services"][name])?.attempts > 0,
            "`may-exit`: there is no service `{name}` with a `restart` policy"
        );
    }
    Ok(())
}

fn container_names(service: &str, keys: &Value) -> Vec<String> {
    match keys["scale"].as_u64().or(keys["deploy"]["replicas"].as_u64()).unwrap_or(1) {
        1 if !SELECTORS.contains(&service) => vec![service.to_owned()],
        replicas => {
            (1..=replicas).take(NODES_MAX + 1).map(|number| format!("{service}-{number}")).collect()
        }
    }
}

struct Importer<'a> {
    config: &'a Value,
    options: &'a Options,
    /// Those that run.
    services: Vec<(&'a String, &'a Value)>,
}

impl Importer<'_> {
    fn container(
        &self,
        service: &String,
        name: String,
        number: u32,
        volumes: &mut Volumes<'_>,
    ) -> Result<Container> {
        let (keys, project) = (&self.config["services"][service], text(&self.config["name"]));
        let (health, hostname) =
            (&keys["healthcheck"], keys["hostname"].as_str().unwrap_or(&name).to_owned());
        let container_name = keys["container_name"]
            .as_str()
            .map_or(format!("{project}-{service}-{number}"), str::to_owned);
        let environment = entries(&keys["environment"])
            .into_iter()
            .filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned())))
            .collect();
        Ok(Container {
            kind: self.kind(service),
            image: keys["image"].as_str().map_or(format!("{project}-{service}"), str::to_owned),
            built: !keys["build"].is_null(),
            entrypoint: keys["entrypoint"].is_array().then(|| words(&keys["entrypoint"])),
            command: words(&keys["command"]),
            post_start: items(&keys["post_start"]).iter().map(hook_command).collect(),
            environment,
            user: user(keys),
            working_dir: text(&keys["working_dir"]).to_owned(),
            stdin_open: keys["stdin_open"] == true || keys["tty"] == true,
            address: Ipv4Addr::UNSPECIFIED,
            prefix_bits: 0,
            names: network::names(
                self.config,
                service,
                &[&hostname, service, &name, &container_name],
            ),
            extra_hosts: network::extra_hosts(keys),
            port: network::first_port(keys),
            mounts: volumes.mounts(&name, keys)?,
            tmpfs: volumes::tmpfs(keys),
            depends_on: self.dependencies(keys)?,
            healthcheck: if health["disable"] == true {
                vec!["NONE".to_owned()]
            } else {
                words(&health["test"])
            },
            health_times: Some(health_times(health).context("`healthcheck`")?),
            start_seconds: None,
            restart: restart(keys)?,
            may_exit: self.options.may_exit.contains(service),
            stop_signal: keys["stop_signal"]
                .as_str()
                .map(|it| StopSignal::of_container(it.to_owned()))
                .transpose()
                .map_err(anyhow::Error::msg)
                .context("`stop_signal`")?,
            stop_seconds: duration(&keys["stop_grace_period"])?
                .map(|it| it.as_secs_f64().ceil() as u64),
            service: service.clone(),
            hostname,
            name,
        })
    }

    fn kind(&self, service: &String) -> Kind {
        let Options { servers, workload, jobs, no_faults, .. } = self.options;
        let awaits_exit = |(_, keys): &(_, &Value)| {
            keys["depends_on"][service]["condition"] == "service_completed_successfully"
        };
        let is_excluded =
            self.config["services"][service]["labels"]["com.antithesis.exclude_from_faults"]
                .is_string();
        if workload.contains(service) {
            Kind::Workload
        } else if jobs.contains(service)
            || entries(&self.config["services"]).iter().any(awaits_exit)
        {
            Kind::Job
        } else if no_faults.contains(service) || is_excluded && !servers.contains(service) {
            Kind::Support
        } else if servers.is_empty() || servers.contains(service) {
            Kind::Server
        } else {
            Kind::Backend
        }
    }

    fn dependencies(&self, keys: &Value) -> Result<Vec<(String, Condition)>> {
        let mut dependencies = Vec::new();
        for (service, other) in &self.services {
            let condition = match keys["depends_on"][service]["condition"].as_str() {
                None => continue,
                Some("service_started") => Condition::Started,
                Some("service_healthy") => Condition::Healthy,
                Some("service_completed_successfully") => Condition::Completed,
                Some(other) => bail!("the condition `{other}` of `depends_on` is not supported"),
            };
            ensure!(
                condition != Condition::Completed || self.kind(service) != Kind::Workload,
                "its `depends_on` waits for the end of the workload `{service}`, but all services must start before the faults"
            );
            dependencies
                .extend(container_names(service, other).into_iter().map(|it| (it, condition)));
        }
        Ok(dependencies)
    }
}

/// Returns `USER[:GROUP]`, with `group_add` after further colons.
fn user(keys: &Value) -> String {
    let user = text(&keys["user"]);
    let groups = words(&keys["group_add"]).join(":");
    match (groups.is_empty(), user.contains(':')) {
        (true, _) => user.to_owned(),
        (false, true) => format!("{user}:{groups}"),
        (false, false) => format!("{user}::{groups}"),
    }
}

fn hook_command(hook: &Value) -> Vec<String> {
    let user = hook["user"].as_str().map(|it| format!("--user={it}"));
    user.into_iter().chain(words(&hook["command"])).collect()
}

fn restart(keys: &Value) -> Result<Restart> {
    let deploy = &keys["deploy"]["restart_policy"];
    let policy = if deploy.is_object() {
        deploy["condition"].as_str().unwrap_or("any")
    } else {
        text(&keys["restart"])
    };
    let (policy, limit) = policy.split_once(':').unwrap_or((policy, ""));
    let limit = limit.parse().ok().or(deploy["max_attempts"].as_u64()).filter(|it| *it > 0);
    let attempts = limit.and_then(|it| it.try_into().ok()).unwrap_or(u32::MAX);
    Ok(match policy {
        "" | "no" | "none" => Restart { attempts: 0, always: false },
        "on-failure" => Restart { attempts, always: false },
        "always" | "any" | "unless-stopped" => Restart { attempts, always: true },
        other => bail!("`restart: {other}` is not supported"),
    })
}

fn health_times(health: &Value) -> Result<HealthTimes> {
    let nanoseconds = |key: &str| -> Result<u64> {
        let time = duration(&health[key]).with_context(|| format!("`{key}`"))?.unwrap_or_default();
        u64::try_from(time.as_nanos()).ok().with_context(|| format!("`{key}` is out of range"))
    };
    Ok(HealthTimes {
        interval_ns: nanoseconds("interval")?,
        timeout_ns: nanoseconds("timeout")?,
        start_period_ns: nanoseconds("start_period")?,
        start_interval_ns: nanoseconds("start_interval")?,
        retries: health["retries"].as_u64().unwrap_or_default(),
    })
}

/// Parses a duration such as `1m30s`.
fn duration(value: &Value) -> Result<Option<SignedDuration>> {
    Ok(value.as_str().map(str::parse).transpose()?)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn words(value: &Value) -> Vec<String> {
    items(value).iter().map(|it| text(it).to_owned()).collect()
}

pub(crate) fn entries(value: &Value) -> Vec<(&String, &Value)> {
    value.as_object().map_or_default(|it| it.iter().collect())
}
