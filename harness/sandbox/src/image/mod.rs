//! Container images: reads them, unpacks them once into a cache, and gives each node a root file system.
//!
//! ```text
//! Docker image -docker save-> archive -unpack-> directory -manifest-> layers -unpack-> CACHE/DIGEST/rootfs
//! ```
//!
//! The digest is that of the image's configuration, which lists the digests of its layers. These are verified, and a
//! directory gets its name only when it is complete. Symbolic links in the cache map archives and Docker ids to digests.

mod health_check;
mod layer;
mod manifest;
mod mounts;
mod names;
mod overlay;
pub(crate) mod owners;
mod rootfs;
mod seeding;
#[cfg(test)]
mod tests;
mod volumes;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use anyhow::{Context, Result, ensure};

use crate::isolation::users::id_maps;
use crate::migration;
use crate::mutex::locked;
pub use health_check::{HealthCheck, HealthTimes};
use manifest::{Config, Manifest};
pub use mounts::{Content, Mount};
pub use rootfs::{Overlay, Rootfs};

/// The value of `{{entrypoint}}`: the first word of a command that runs the image's entrypoint.
pub const ENTRYPOINT: &str = "<entrypoint>";
/// The value of `{{exec}}`, in a node's directory: a script that runs a command in the node's image.
pub const EXEC_SCRIPT: &str = "exec";

static OPENED: Mutex<BTreeMap<String, Image>> = Mutex::new(BTreeMap::new());

/// The node that runs in an image.
pub struct Guest {
    /// Its host name.
    pub name: String,
    /// Its directory, which has the same path inside.
    pub home: PathBuf,
    /// Its address.
    pub address: Ipv4Addr,
    /// Determines the order of addresses in DNS replies.
    pub seed: u64,
    /// The names that it can resolve, in the format of `/etc/hosts`. With `options`, they are served by DNS.
    pub hosts: String,
    /// The program that enters containers.
    pub launcher: PathBuf,
    /// With options, it runs as Docker would run it. Without, it is never root.
    pub options: Option<RunOptions>,
}

/// The counterparts of the options of `docker run`. An empty value selects the image's.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RunOptions {
    /// The entrypoint and its arguments.
    pub command: Vec<String>,
    /// `USER[:GROUP]`, and any supplementary groups after further colons.
    pub user: String,
    /// Further lines of `/etc/hosts`.
    pub extra_hosts: Vec<String>,
    /// The working directory.
    pub working_directory: String,
    /// Volumes, bind mounts, secrets and configs.
    pub mounts: Vec<Mount>,
    /// Directories that are empty at each start.
    pub tmpfs: Vec<PathBuf>,
    /// Whether a read of standard input blocks.
    pub keeps_stdin_open: bool,
}

/// An unpacked image.
#[derive(Clone, Debug)]
pub struct Image {
    name: String,
    /// Its directory in the cache.
    directory: PathBuf,
    config: Config,
    /// Whether this process is in a virtual machine, where all files of the host belong to root.
    is_adopted: bool,
}

impl Image {
    /// Returns the image that a suite names, which stays the same for the life of this process.
    pub fn open(name: &str) -> Result<Image> {
        id_maps::request();
        let mut opened = locked(&OPENED);
        if !opened.contains_key(name) {
            let image = cache().and_then(|cache| Image::open_in(&cache, name));
            opened.insert(
                name.to_owned(),
                image.with_context(|| format!("failed to load the image `{name}`"))?,
            );
        }
        Ok(opened[name].clone())
    }

    /// Returns the directory of each image that this process has opened, by name.
    pub fn opened() -> BTreeMap<String, String> {
        let opened = locked(&OPENED);
        opened.iter().map(|(name, it)| (name.clone(), it.directory.display().to_string())).collect()
    }

    /// Takes over an image that another process has [opened](Image::opened).
    pub fn adopt(name: &str, directory: &Path) -> Result<()> {
        id_maps::request();
        let image = Image { is_adopted: true, ..Image::read(name, directory.to_owned())? };
        locked(&OPENED).insert(name.to_owned(), image);
        Ok(())
    }

    fn open_in(cache: &Path, name: &str) -> Result<Image> {
        let source = Source::of(name)?;
        let entry = cache.join(source.cache_key()?);
        let lock = File::create(cache.join("lock"))?;
        lock.lock()?;
        if !entry.join(owners::FILE).exists() {
            let _ = writeln!(io::stderr(), "unpack  {name} into {}", cache.display());
            let staging = cache.join("staging");
            layer::remove(&staging)?;
            let digest = source.directory(&staging).and_then(|it| unpack(&it, &staging, cache));
            layer::remove(&staging)?;
            let digest = digest?;
            if !entry.exists() {
                layer::remove(&entry)?;
                symlink(digest, &entry)?;
            }
        }
        Image::read(name, entry.canonicalize()?)
    }

    fn read(name: &str, directory: PathBuf) -> Result<Image> {
        let config = manifest::read_json(&directory, "config.json")?;
        Ok(Image { name: name.to_owned(), directory, config, is_adopted: false })
    }

    /// Returns the command line of a container. As in Docker, another `entrypoint` discards the image's `CMD`.
    pub fn command(&self, entrypoint: Option<&[String]>, arguments: &[String]) -> Vec<String> {
        let process = self.config.process.clone().unwrap_or_default();
        let default = process.cmd.filter(|_| entrypoint.is_none() && arguments.is_empty());
        let entrypoint = entrypoint.or(process.entrypoint.as_deref()).filter(|it| **it != [""]);
        [entrypoint.unwrap_or_default(), default.as_deref().unwrap_or(arguments)].concat()
    }

    /// Returns the health check of a container. Its `HEALTHCHECK` provides an empty `test`, and each unset time.
    pub fn health_check(&self, test: &[String], times: HealthTimes) -> Option<HealthCheck> {
        let own = self.config.process.as_ref().map_or_default(|it| it.healthcheck.clone());
        let own_test: Vec<String> = serde_json::from_value(own["Test"].clone()).unwrap_or_default();
        let times = times.over(serde_json::from_value(own).unwrap_or_default());
        HealthCheck::new(if test.is_empty() { &own_test } else { test }, times)
    }

    /// Returns the lowest TCP port of its `EXPOSE`.
    pub fn exposed_port(&self) -> Option<u16> {
        let exposed =
            self.config.process.iter().flat_map(|it| &it.exposed_ports).flat_map(|it| it.keys());
        exposed.filter_map(|it| it.trim_end_matches("/tcp").parse().ok()).min()
    }

    /// Whether it declares a `VOLUME`.
    pub fn has_volumes(&self) -> bool {
        self.config.process.iter().flat_map(|it| &it.volumes).any(|it| !it.is_empty())
    }

    /// Returns the directory with its files.
    pub fn root(&self) -> PathBuf {
        self.directory.join("rootfs")
    }

    /// Returns the SHA-256 digest of its configuration.
    pub fn digest(&self) -> String {
        self.directory.file_name().unwrap_or_default().display().to_string()
    }
}

enum Source<'a> {
    Directory(&'a Path),
    Archive(&'a Path),
    Local { engine: &'static str, id: String },
}

impl Source<'_> {
    fn of(name: &str) -> Result<Source<'_>> {
        let path = Path::new(name);
        // A project may have an unrelated directory with the name of its image.
        if manifest::is_in(path) {
            return Ok(Source::Directory(path));
        }
        // It may also have a program of that name.
        if path.is_file() && layer::is_archive(path) {
            return Ok(Source::Archive(path));
        }
        let inspect = |engine: &'static str| {
            let id = run_engine(engine, &["inspect", "--format", "{{.Id}}", "--", name])?;
            anyhow::Ok(Source::Local { engine, id })
        };
        match inspect("docker").or_else(|error| inspect("podman").or(Err(error))) {
            Err(_) if path.is_file() => Ok(Source::Archive(path)),
            found => found.context(
                "it is no archive, OCI directory or local Docker image, and schism pulls no images",
            ),
        }
    }

    /// Returns a file name that changes with the contents, and is quick to compute.
    fn cache_key(&self) -> Result<String> {
        Ok(match self {
            Source::Directory(path) => Manifest::read(path)?.digest,
            Source::Archive(path) => {
                let it = path.metadata()?;
                format!(
                    "archive-{}-{}-{}-{}.{}",
                    it.dev(),
                    it.ino(),
                    it.len(),
                    it.ctime(),
                    it.ctime_nsec()
                )
            }
            Source::Local { engine, id } => format!("{engine}-{id}"),
        })
    }

    /// Returns a directory with the manifest and the layers.
    fn directory(&self, staging: &Path) -> Result<PathBuf> {
        let (directory, saved) = (staging.join("source"), staging.join("saved.tar"));
        fs::create_dir_all(&directory)?;
        let archive = match self {
            Source::Directory(path) => return Ok(path.into()),
            Source::Archive(path) => *path,
            Source::Local { engine, id } => {
                run_engine(engine, &["save", "--output", &saved.to_string_lossy(), id])?;
                &saved
            }
        };
        layer::apply(layer::decompress(archive)?, &directory, &mut owners::Owners::default())
            .context("expected a complete tar archive: plain, gzip or zstd")?;
        Ok(directory)
    }
}

/// Unpacks the image in `source` into the cache unless it is there. Returns its digest.
fn unpack(source: &Path, staging: &Path, cache: &Path) -> Result<String> {
    let Manifest { digest, config, layers } = Manifest::read(source)?;
    let cached = cache.join(&digest);
    if cached.join(owners::FILE).exists() {
        return Ok(digest);
    }
    let image = staging.join("image");
    fs::create_dir_all(image.join("rootfs"))?;
    fs::create_dir(image.join("mounts"))?;
    fs::write(image.join("config.json"), config)?;
    let mut owners = owners::Owners::default();
    for (number, (file, digest)) in (1..).zip(&layers) {
        let result = layer::apply_verified(file, digest, &image.join("rootfs"), &mut owners);
        result.with_context(|| format!("failed to unpack layer {number} of {}", layers.len()))?;
    }
    fs::write(image.join(owners::FILE), serde_json::to_vec(&owners)?)?;
    rustix::fs::syncfs(File::open(&image)?)?;
    if !migration::upgrade_cached_image(&cached, &image)? {
        fs::rename(image, cached)?;
    }
    Ok(digest)
}

fn run_engine(engine: &str, arguments: &[&str]) -> Result<String> {
    let output = Command::new(engine).arg("image").args(arguments).output();
    let output = output.with_context(|| format!("failed to start {engine}"))?;
    ensure!(
        output.status.success(),
        "{engine}: {}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Creates the cache. It is private, because images contain directories that anyone may write.
fn cache() -> Result<PathBuf> {
    let variable = |name| std::env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
    let base = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")));
    let cache = base.context("set XDG_CACHE_HOME to a directory for images")?.join("schism/images");
    let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(&cache);
    created.with_context(|| format!("failed to create {}; set XDG_CACHE_HOME", cache.display()))?;
    Ok(cache)
}
