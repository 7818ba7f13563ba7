//! Combines a container of the plan with its image, and places its volumes in the run directory.
//!
//! | a volume that is written by | is in |
//! |---|---|
//! | one node, and any other containers | that node's disk, `nodes/NODE/data/VOLUME` |
//! | several nodes, or only other containers | `volumes/VOLUME`, which disk faults do not reach |
//! | no container | memory, so that a secret stays out of the run directory |

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use sandbox::home::data_directory_of;
use sandbox::image::{Content, HealthCheck, HealthTimes, Image, Mount, RunOptions};

use crate::project::{self, Volume};
use crate::{Condition, Container, Kind, Project, Restart};

/// How a container starts and ends.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// What it does in the test.
    pub kind: Kind,
    /// Its host name.
    pub hostname: String,
    /// The names that it resolves.
    pub hosts: String,
    /// Its command, user and mounts.
    pub options: RunOptions,
    /// Commands that run in it after its first start.
    pub post_start: Vec<Vec<String>>,
    /// The containers that it waits for.
    pub depends_on: Vec<(String, Condition)>,
    /// Its health check, if it has one.
    pub health_check: Option<HealthCheck>,
    /// Whether another container waits until that passes.
    pub is_health_awaited: bool,
    /// Whether it gets faults, although nothing shows that it is meant to keep running.
    pub may_be_job: bool,
    /// The first TCP port that it or else its image publishes or exposes.
    pub port: Option<u16>,
    /// Whether an exit that its restart policy answers is no violation.
    pub may_exit: bool,
    /// Its restart policy.
    pub restart: Restart,
}

impl Project {
    /// Unpacks all images. An error names the command that provides a missing one.
    pub fn open_images(&self) -> Result<()> {
        for Container { image, service, .. } in &self.containers {
            let file = shlex::try_quote(&self.name)?;
            let remedy = match self.containers.iter().find(|it| it.image == *image && it.built) {
                Some(builder) => format!("docker compose -f {file} build {}", builder.service),
                None => format!("docker pull {image}"),
            };
            Image::open(image).with_context(|| {
                format!("service `{service}` needs its image; get it with `{remedy}`")
            })?;
        }
        Ok(())
    }

    /// Returns how the container `name` runs in the run directory `run`. `data` is a further directory on a node's disk.
    pub fn service(&self, name: &str, run: &Path, data: Option<&str>) -> Result<Service> {
        let container = self.container(name);
        let command = Image::open(&container.image)?
            .command(container.entrypoint.as_deref(), &container.command);
        ensure!(!command.is_empty(), "neither the service nor its image has a command");
        for (other, condition) in &container.depends_on {
            ensure!(
                *condition != Condition::Healthy || self.container(other).health_check()?.is_some(),
                "it waits for `{other}` to be healthy, which has no `healthcheck`"
            );
        }
        let mut mounts: Vec<Mount> =
            container.mounts.iter().map(|it| self.place(it, run)).collect::<Result<_>>()?;
        if let Some(data) = data.filter(|data| {
            container.kind.is_node() && mounts.iter().all(|it| it.target != Path::new(data))
        }) {
            mounts.push(Mount {
                target: data.into(),
                storage: disk(run, name).join(format!("volume{}", data.replace('/', "-"))),
                subpath: PathBuf::new(),
                content: Content::Data,
                is_read_only: false,
                remedy: None,
            });
        }
        Ok(Service {
            kind: container.kind,
            hostname: container.hostname.clone(),
            hosts: self.hosts(container),
            options: RunOptions {
                command,
                user: container.user.clone(),
                extra_hosts: container.extra_hosts.clone(),
                working_directory: container.working_dir.clone(),
                mounts,
                tmpfs: container.tmpfs.iter().map(PathBuf::from).collect(),
                keeps_stdin_open: container.stdin_open,
            },
            post_start: container.post_start.clone(),
            depends_on: container.depends_on.clone(),
            health_check: container.health_check()?,
            is_health_awaited: self
                .containers
                .iter()
                .any(|it| it.depends_on.contains(&(name.to_owned(), Condition::Healthy))),
            may_be_job: container.kind.is_node()
                && container.port.is_none()
                && container.health_check()?.is_none(),
            port: container.port.or(Image::open(&container.image)?.exposed_port()),
            may_exit: container.may_exit,
            restart: container.restart,
        })
    }

    fn place(&self, mount: &project::Mount, run: &Path) -> Result<Mount> {
        let volume = self
            .volumes
            .iter()
            .find(|it| it.name == mount.volume)
            .expect("the project was validated");
        let content = match volume {
            Volume { copy_of: Some(path), .. } => Content::Copy(path.clone()),
            Volume { text: Some(text), .. } => Content::Text(text.clone()),
            Volume { variable: Some(variable), name, .. } => {
                Content::Text(std::env::var(variable).with_context(|| {
                    format!("`{name}` needs the variable {variable}; export it")
                })?)
            }
            _ if mount.from_image => Content::Image,
            _ => Content::Empty,
        };
        let project::Mount { target, subpath, read_only, .. } = mount.clone();
        Ok(Mount {
            target,
            storage: self.storage(volume, run).join(&volume.name),
            subpath,
            content,
            is_read_only: read_only,
            remedy: self.sharing_remedy(volume, mount),
        })
    }

    /// Returns `None` unless several nodes can write the volume.
    fn sharing_remedy(&self, volume: &Volume, own: &project::Mount) -> Option<String> {
        let mut writers = Vec::new();
        for node in self.containers.iter().filter(|it| it.kind.is_node()) {
            for mount in node.mounts.iter().filter(|it| it.volume == volume.name && !it.read_only) {
                let writer = format!("{} of {}", mount.target.display(), node.name);
                if mount.subpath != own.subpath && own.subpath.starts_with(&mount.subpath) {
                    return Some(format!(
                        "its directory is inside the outer mount {writer}: make that read-only, or use a named volume for {}",
                        own.target.display()
                    ));
                }
                writers.push(writer);
            }
        }
        (writers.len() > 1).then(|| {
            format!("give each node its own volume, instead of one for {}", writers.join(" and "))
        })
    }

    fn storage(&self, volume: &Volume, run: &Path) -> PathBuf {
        let can_write =
            |it: &&Container| it.mounts.iter().any(|it| it.volume == volume.name && !it.read_only);
        let mut writers: Vec<_> = self.containers.iter().filter(can_write).collect();
        if writers.is_empty() {
            return PathBuf::new();
        }
        writers.retain(|it| it.kind.is_node());
        match writers[..] {
            [node]
                if volume.text.is_none()
                    && !volume.copy_of.as_deref().is_some_and(Path::is_file) =>
            {
                disk(run, &node.name)
            }
            _ => run.join("volumes"),
        }
    }
}

impl Container {
    /// Returns its health check, completed by that of its image.
    pub fn health_check(&self) -> Result<Option<HealthCheck>> {
        let times = self.health_times.unwrap_or_else(|| crate::migration::health_times(self));
        Ok(Image::open(&self.image)?.health_check(&self.healthcheck, times))
    }

    /// Whether it is known to have a health check. Its image may be absent.
    pub(crate) fn has_health_check(&self) -> bool {
        if self.healthcheck.is_empty() {
            return matches!(self.health_check(), Ok(Some(_)));
        }
        HealthCheck::new(&self.healthcheck, HealthTimes::default()).is_some()
    }
}

fn disk(run: &Path, node: &str) -> PathBuf {
    data_directory_of(&run.join("nodes").join(node))
}
