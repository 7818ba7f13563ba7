//! The root file system of one node: its image, below a writable overlay in memory.
//!
//! The overlay is mounted in the run's namespace. So it survives restarts of the node, as the files of a Docker
//! container do, and disappears with the run.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use itertools::Itertools as _;
use nix::mount::{MsFlags, mount};

use super::Guest;
use super::layer::{remove, resolve};
use super::manifest::Process;
use super::volumes::Volume;
use super::{ENTRYPOINT, EXEC_SCRIPT, Image};
use crate::disk::DataDirectory;
use crate::home::{disk_of, write_file};
use crate::isolation::container::{self, NAME, USER, with_user};
use crate::isolation::new_root::{self, NewRoot, bind};
use crate::isolation::{self, RUN_VARIABLE};
use crate::process::Start;
use crate::process::StopSignal;
use crate::process::output::PIPE_VARIABLE;

const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// A mounted root file system.
pub struct Rootfs {
    image: String,
    process: Process,
    /// The directory in memory with the overlay.
    directory: PathBuf,
    settings: NewRoot,
    volumes: Vec<Volume>,
}

/// The directories of an overlay file system.
pub struct Overlay {
    /// The merged view.
    pub root: PathBuf,
    /// The upper layer, with the files that were written.
    pub changes: PathBuf,
}

impl Rootfs {
    /// Mounts `image` for `node`, and writes the script for `{{exec}}`, whose commands get `environment`.
    pub fn mount(
        image: &Image,
        volume: Option<&str>,
        node: &Guest,
        network: BorrowedFd<'_>,
        environment: &BTreeMap<String, String>,
    ) -> Result<Rootfs> {
        let directory = mount_overlay(image)
            .context("failed to mount an overlay, which needs root or Linux 5.11")?;
        let (root, process) =
            (directory.join("root"), image.config.process.clone().unwrap_or_default());
        write_identity(&root, node)?;
        let disk = disk_of(&node.home);
        fs::create_dir_all(&disk)?;
        let mut binds = vec![
            (node.home.clone(), node.home.clone()),
            (node.home.clone(), node.home.canonicalize()?),
        ];
        binds.dedup();
        let volumes = image.volumes(volume, &node.home)?;
        binds.extend(volumes.iter().map(|it| (disk.join(&it.subdirectory), it.path.clone())));
        volume.map(|it| create_directory(&root, it.as_ref())).transpose()?;
        binds.splice(..0, ["/dev", "/proc", "/sys"].map(|it| (it.into(), it.into())));
        for (_, target) in &mut binds {
            *target = create_directory(&root, target)?;
        }
        let working_directory =
            Path::new("/").join(process.working_dir.as_deref().unwrap_or_default());
        create_directory(&root, &working_directory)?;
        create_directory(&root, "/tmp".as_ref())?;
        let namespace = directory.join("network");
        File::create(&namespace)?;
        bind(format!("/proc/self/fd/{}", network.as_raw_fd()).as_ref(), &namespace)?;
        let environment = image_environment(&process, node).chain(environment.clone()).collect();
        let hostname = node.name.clone();
        let settings =
            NewRoot { root, binds, network: namespace, hostname, working_directory, environment };
        let rootfs = Rootfs { image: image.name.clone(), process, directory, settings, volumes };
        rootfs.write_exec_script(node)?;
        write_file(&node.home.join("image"), &format!("sha256:{}\n", image.digest()))?;
        Ok(rootfs)
    }

    /// Returns how the harness must start a container to run `start` in this image.
    pub fn contain(&self, start: &Start) -> Result<Start> {
        let mut settings = self.settings.clone();
        settings.environment.extend(start.environment.clone());
        let file = self.save("server.json", &settings)?;
        // Images often link their logs to `/dev/stdout`, which would truncate a file.
        let environment = [(new_root::VARIABLE, file), (PIPE_VARIABLE, "1".to_owned())];
        let environment = environment.map(|(name, value)| (name.to_owned(), value)).into();
        if start.program != Path::new(ENTRYPOINT) {
            return Ok(Start { environment, ..start.clone() });
        }
        let arguments = self
            .process
            .cmd
            .as_ref()
            .filter(|_| start.arguments.is_empty())
            .unwrap_or(&start.arguments);
        let mut words = self.process.entrypoint.iter().flatten().chain(arguments).cloned();
        let program =
            words.next().context("the image has no command, so the target needs `start`")?.into();
        Ok(Start {
            program,
            arguments: words.collect(),
            environment,
            container: start.container.clone(),
        })
    }

    /// Returns an error unless the image has `program`.
    pub fn ensure_installed(&self, program: &Path) -> Result<()> {
        ensure!(
            !program.to_string_lossy().starts_with('-'),
            "`start` begins with an option: put \"{{{{entrypoint}}}}\" before it"
        );
        let NewRoot { root, binds, working_directory, environment, .. } = &self.settings;
        let directories =
            if program.components().count() == 1 { &environment["PATH"] } else { "." };
        let exists = |directory| {
            let path = working_directory.join(directory).join(program);
            binds.iter().any(|(source, _)| path.starts_with(source))
                || resolve(root, &path).is_ok_and(|it| it.is_file())
        };
        let is_installed = program == Path::new(ENTRYPOINT) || directories.split(':').any(exists);
        ensure!(
            is_installed,
            "there is no program {} in the image `{}`",
            program.display(),
            self.image
        );
        Ok(())
    }

    /// Copies the image's contents of each volume to a new disk, as Docker does.
    pub fn seed_volumes(&self, data: &DataDirectory) -> Result<()> {
        let seed =
            |it: &Volume| data.seed(&it.subdirectory, &resolve(&self.settings.root, &it.path)?);
        self.volumes.iter().try_for_each(seed)
    }

    /// Returns the directories of its overlay.
    pub fn overlay(&self) -> Overlay {
        Overlay { root: self.settings.root.clone(), changes: self.directory.join("upper") }
    }

    /// Returns the image's `STOPSIGNAL`, if it has one that is supported.
    pub fn stop_signal(&self) -> Option<StopSignal> {
        self.process.stop_signal.clone()?.try_into().ok()
    }

    /// Returns an environment variable of the server. It is empty if it is not set.
    pub fn variable(&self, name: &str) -> &str {
        self.settings.environment.get(name).map_or("", String::as_str)
    }

    fn save(&self, name: &str, settings: &NewRoot) -> Result<String> {
        let file = self.directory.join(name);
        write_file(&file, &serde_json::to_string(settings)?)?;
        Ok(file.display().to_string())
    }

    fn write_exec_script(&self, node: &Guest) -> Result<()> {
        let variable =
            format!("{}={}", new_root::VARIABLE, self.save("exec.json", &self.settings)?);
        let (schism, home) = (node.launcher.to_string_lossy(), node.home.to_string_lossy());
        let command =
            shlex::try_join(["env", &variable, &schism, container::COMMAND, &home, "--"])?;
        let script = node.home.join(EXEC_SCRIPT);
        write_file(&script, &format!("#!/bin/sh\nexec {command} \"$@\"\n"))?;
        Ok(fs::set_permissions(script, Permissions::from_mode(0o755))?)
    }
}

/// Returns a new directory in memory whose entry `root` is the overlay.
fn mount_overlay(image: &Image) -> Result<PathBuf> {
    ensure!(isolation::inside().is_some(), "this process has no mount namespace of its own");
    let mounts = image.directory.join("mounts");
    let number = fs::read_dir(&mounts)?.count();
    if number == 0 {
        mount(Some("tmpfs"), &mounts, Some("tmpfs"), MsFlags::empty(), None::<&str>)?;
    }
    let directory = mounts.join(number.to_string());
    let [upper, work, root] = ["upper", "work", "root"].map(|it| directory.join(it));
    [&upper, &work, &root].into_iter().try_for_each(fs::create_dir_all)?;
    // Options cannot contain every path, but they can name an open directory.
    let open = [File::open(image.directory.join("rootfs"))?, File::open(upper)?, File::open(work)?];
    let [lower, upper, work] =
        open.each_ref().map(|it| format!("/proc/self/fd/{}", it.as_raw_fd()));
    let attempt = |more: &str| {
        let options = format!("lowerdir={lower},upperdir={upper},workdir={work}{more}");
        mount(Some("overlay"), &root, Some("overlay"), MsFlags::empty(), Some(options.as_str()))
    };
    attempt(",userxattr").or_else(|_| attempt(""))?;
    Ok(directory)
}

/// Makes the server's user and the names of all nodes known.
fn write_identity(root: &Path, node: &Guest) -> Result<()> {
    let users = fs::read_to_string(resolve(root, "etc/passwd".as_ref())?).unwrap_or_default();
    let groups = fs::read_to_string(resolve(root, "etc/group".as_ref())?).unwrap_or_default();
    let nodes = node.hosts.iter().map(|(name, ip)| format!("{ip} {name}\n")).join("");
    let etc = create_directory(root, "etc".as_ref())?;
    for (file, text) in [
        ("passwd", with_user(&users, &node.home)),
        ("group", format!("{NAME}:x:{USER}:\n{groups}")),
        ("hosts", format!("127.0.0.1 localhost\n{nodes}")),
        ("hostname", format!("{}\n", node.name)),
    ] {
        remove(&etc.join(file))?;
        write_file(&etc.join(file), &text)?;
    }
    Ok(())
}

fn image_environment(process: &Process, node: &Guest) -> impl Iterator<Item = (String, String)> {
    let defaults = [
        ("PATH", DEFAULT_PATH.to_owned()),
        ("HOME", node.home.display().to_string()),
        ("HOSTNAME", node.name.clone()),
        (RUN_VARIABLE, std::env::var(RUN_VARIABLE).unwrap_or_default()),
    ];
    let own = process.env.iter().flatten().filter_map(|it| it.split_once('='));
    let all = defaults.into_iter().chain(own.map(|(name, value)| (name, value.to_owned())));
    all.map(|(name, value)| (name.to_owned(), value))
}

fn create_directory(root: &Path, path: &Path) -> Result<PathBuf> {
    let resolved = resolve(root, path)?;
    fs::create_dir_all(&resolved)
        .with_context(|| format!("failed to create {} in the image", path.display()))?;
    Ok(resolved)
}
