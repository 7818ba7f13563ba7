//! Guesses what the services of a file do, for a first suite. The suite shows each guess, so that users can correct it.

use std::path::Path;

use anyhow::Result;
use sandbox::antithesis::templates::{TEMPLATES, templates_in};
use sandbox::image::Image;

use crate::project::stem;
use crate::{Container, Kind, Options, Project, config, import};

/// Words in the names of workloads, the surest first.
const WORKLOAD_WORDS: &[&str] =
    &["workload", "client generator driver tester test tests checker jepsen", "validator control"];
const JOB_WORDS: &str = "init setup migrate migration migrations configurator provision";
const TOOL_WORDS: &str =
    "grafana prometheus pushgateway jaeger otel exporter adminer pgadmin ui dashboard";

/// A Compose file with the guessed use of its services.
pub struct Survey {
    /// The guesses.
    pub options: Options,
    /// Why each service in `options.without` cannot run.
    pub refusals: Vec<String>,
    /// The other services.
    pub project: Project,
}

impl Survey {
    /// Reads a file. Images that are present show which services have test templates.
    pub fn of(file: &str) -> Result<Survey> {
        let (mut options, mut refusals) =
            (Options { file: file.to_owned(), ..Options::default() }, Vec::new());
        let config = config::load(&options)?;
        for (name, keys) in import::entries(&config["services"]) {
            if let Some(reason) = import::keys::refusal(&config, keys) {
                options.without.push(name.clone());
                refusals.push(format!("service `{name}`: {reason}"));
            }
        }
        let plain = import::project(&config, &options)?;
        options.workload = workloads(&plain);
        let is_free = |it: &Container| it.kind.is_node() && !options.workload.contains(&it.service);
        options.jobs = services(&plain, &|it| {
            is_free(it) && is_named(it, JOB_WORDS) && !looks_like_server(it) && !it.restart.always
        });
        options.no_faults = services(&plain, &|it| {
            is_free(it) && is_named(it, TOOL_WORDS) && !options.jobs.contains(&it.service)
        });
        Ok(Survey { project: import::project(&config, &options)?, options, refusals })
    }

    /// Chooses the servers for clients: routers, or the largest role that no other large one depends on. Returns their image and port.
    pub fn choose_servers(&mut self) -> Option<(String, Option<u16>)> {
        let nodes: Vec<_> = self.project.containers.iter().filter(|it| it.kind.is_node()).collect();
        let is_like = |one: &Container, other: &Container| stem(&one.name) == stem(&other.name);
        let size = |node: &Container| nodes.iter().filter(|it| is_like(node, it)).count();
        let is_dependency = |node: &Container| {
            nodes
                .iter()
                .any(|it| !is_like(node, it) && size(it) > 1 && it.mentions(&stem(&node.name)))
        };
        let best = nodes.iter().max_by_key(|it| {
            (
                is_named(it, "router mongos"),
                size(it) > 1,
                !is_dependency(it),
                size(it),
                it.port.is_some(),
            )
        })?;
        let is_replica = |it: &Container| {
            it.image == best.image
                && is_named(it, "primary secondary master leader replica slave standby follower")
        };
        self.options.servers = services(&self.project, &|it| {
            it.kind.is_node() && (is_like(best, it) || is_replica(it))
        });
        Some((best.image.clone(), best.port))
    }
}

impl Container {
    fn mentions(&self, name: &str) -> bool {
        self.depends_on.iter().any(|(other, _)| stem(other) == name)
            || self.command.iter().chain(self.environment.values()).any(|it| it.contains(name))
    }

    fn has_templates(&self) -> bool {
        let is_mounted = |target: &Path| {
            target.starts_with(TEMPLATES)
                || target.starts_with("/opt/antithesis") && Path::new(TEMPLATES).starts_with(target)
        };
        self.mounts.iter().any(|it| is_mounted(&it.target))
            || Image::open(&self.image).is_ok_and(|it| !templates_in(&it.root()).is_empty())
    }
}

fn workloads(project: &Project) -> Vec<String> {
    let with_templates = services(project, &|it| it.kind != Kind::Job && it.has_templates());
    // Servers often share their image, and so its templates, with the workload.
    let is_alone = |one: &Container| {
        project
            .containers
            .iter()
            .all(|it| it.name == one.name || it.kind == Kind::Job || it.image != one.image)
    };
    let is_single = |one: &Container| {
        project.containers.iter().filter(|it| stem(&it.name) == stem(&one.name)).count() == 1
    };
    for (rank, words) in WORKLOAD_WORDS.iter().enumerate() {
        let is_named_so = |it: &Container| {
            it.kind != Kind::Job
                && is_named(it, words)
                && (rank == 0 || it.port.is_none())
                && (rank < 2 || is_single(it))
        };
        if project.containers.iter().any(|it| {
            is_named_so(it) && (with_templates.is_empty() || with_templates.contains(&it.service))
        }) {
            return services(project, &|it| {
                is_named_so(it)
                    || with_templates.contains(&it.service)
                        && is_alone(it)
                        && !looks_like_server(it)
            });
        }
    }
    services(project, &|it| {
        with_templates.contains(&it.service)
            && (with_templates.len() == 1 || is_single(it) && !looks_like_server(it))
    })
}

fn looks_like_server(container: &Container) -> bool {
    container.port.is_some() || !container.healthcheck.is_empty()
}

/// Whether the name of the service begins or ends with one of `words`.
fn is_named(container: &Container, words: &str) -> bool {
    let name = stem(&container.service).to_lowercase();
    let (first, last) = (name.split(['-', '_']).next(), name.rsplit(['-', '_']).next());
    // `test-db` is a database.
    words
        .split(' ')
        .any(|word| last == Some(word) || first == Some(word) && !word.starts_with("test"))
}

fn services(project: &Project, is_wanted: &dyn Fn(&Container) -> bool) -> Vec<String> {
    let mut names: Vec<_> =
        project.containers.iter().filter(|it| is_wanted(it)).map(|it| it.service.clone()).collect();
    names.dedup();
    names
}
