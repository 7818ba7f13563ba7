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

use super::manifest::Process;
use super::names::Names;
use super::overlay::{create_directory, mount_image, permit, write_etc};
use super::owners::Ownership;
use super::volumes::Volume;
use super::{ENTRYPOINT, EXEC_SCRIPT, Guest, Image, Mount};
use crate::home::{data_directory_of, resolve, write_file};
use crate::isolation::container::{self, NAME, USER, with_user};
use crate::isolation::identity::Identity;
use crate::isolation::new_root::{self, Bind, Entry, NewRoot, bind};
use crate::isolation::users::accounts::{Accounts, User};
use crate::isolation::users::{confine, emulation, real};
use crate::isolation::{RUN_VARIABLE, exec};
use crate::process::output::PIPE_VARIABLE;
use crate::process::spawner::Spawner;
use crate::process::{Killer, StartOptions, StopSignal};

const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// A mounted root file system.
pub struct Rootfs {
    pub(super) image: Image,
    pub(super) home: PathBuf,
    /// The directory in memory with the overlay.
    directory: PathBuf,
    pub(super) settings: NewRoot,
    pub(super) volumes: Vec<Volume>,
    /// Those that a new disk needs seeded.
    pub(super) mounts: Vec<Mount>,
    /// The writable mounts that are not on its disk.
    shared: Vec<Mount>,
    /// The directories of the volumes on its disk, as its first start found them.
    pub(super) volume_owners: Vec<(PathBuf, Ownership)>,
    names: Names,
    spawner: Option<Spawner>,
}

/// The directories of an overlay file system.
pub struct Overlay {
    /// The merged view.
    pub root: PathBuf,
    /// The upper layer, with the files that were written.
    pub changes: PathBuf,
    /// The writable mounts that are not on the node's disk.
    pub shared: Vec<PathBuf>,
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
        let process = image.config.process.clone().unwrap_or_default();
        let (mut options, disk) =
            (node.options.clone().unwrap_or_default(), data_directory_of(&node.home));
        fs::create_dir_all(&disk)?;
        let accounts = Accounts::read(&image.root())?;
        let declared = accounts.user(&declared_user(&options.user, &process));
        let has_real_users =
            node.options.is_some() && declared.as_ref().is_ok_and(real::is_available);
        let directory = mount_image(image, has_real_users)?;
        let root = directory.join("root");
        let user = choose_user(declared, &accounts, &root, node)?;
        if !root.join("tmp").exists() {
            permit(&create_directory(&root, "tmp".as_ref())?, 0o1777)?;
        }
        let volumes = match node.options {
            Some(_) => image.anonymous_volumes(&options, &node.home)?,
            None => image.volumes(volume, &node.home)?,
        };
        for path in volumes.iter().map(|it| &*it.path).chain(volume.map(Path::new)) {
            create_directory(&root, path)?;
        }
        let mut shared = Vec::new();
        for mount in &mut options.mounts {
            mount.storage = directory.join("mounts").join(&mount.storage);
            if !mount.is_read_only && !mount.storage.starts_with(&disk) {
                shared.push(mount.clone());
            }
        }
        for written in
            shared.iter().map(|it| &it.storage).chain([&node.home]).filter_map(|it| it.parent())
        {
            confine(written)?;
        }
        let namespace = directory.join("network");
        File::create(&namespace)?;
        bind(format!("/proc/self/fd/{}", network.as_raw_fd()).as_ref(), &namespace)?;
        let names = Names::provide(&root, node, network)?;
        let settings = NewRoot {
            root,
            binds: binds(&node.home, &volumes, &options.mounts, &options.tmpfs)?,
            network: namespace,
            hostname: node.name.clone(),
            working_directory: Path::new("/")
                .join(or_else(&options.working_directory, process.working_dir.as_deref())),
            environment: image_environment(&process, node, &user)
                .chain(environment.clone())
                .collect(),
            user,
            user_namespace: has_real_users.then(|| directory.join("users")),
            keeps_stdin_open: options.keeps_stdin_open,
            entry: Entry::Main,
        };
        let mut rootfs = Rootfs {
            image: image.clone(),
            home: node.home.clone(),
            directory,
            settings,
            volumes,
            mounts: options.mounts,
            shared,
            volume_owners: Vec::new(),
            names,
            spawner: None,
        };
        rootfs.prepare_users()?;
        rootfs.write_exec_script(node)?;
        write_file(&node.home.join("image"), &format!("sha256:{}\n", image.digest()))?;
        Ok(rootfs)
    }

    fn prepare_users(&mut self) -> Result<()> {
        let NewRoot { root, user, user_namespace, .. } = &self.settings;
        if let Some(path) = user_namespace {
            real::create_namespace(path)?;
            // The node's directory has the clock library, and may be below `/root`.
            for home in [self.home.clone(), self.home.canonicalize()?] {
                for directory in home.ancestors() {
                    permit(&resolve(root, directory)?, 0o011)?;
                }
            }
            let Identity { uid, gid, .. } = user.identity;
            Ownership { uid, gid, mode: 0o755 }.apply(&self.home)?;
        } else if user.identity.ignores_changes {
            self.spawner = Some(emulation::enable()?);
        }
        Ok(())
    }

    pub(super) fn has_real_users(&self) -> bool {
        self.settings.user_namespace.is_some()
    }

    /// Lets all users of the container read and write a file in the node's directory, if it exists.
    pub fn share_file(&self, path: &Path) -> Result<()> {
        if self.has_real_users() { permit(path, 0o666) } else { Ok(()) }
    }

    /// Makes a symbolic link to the node's directory in the container's root directory, and returns its path there.
    pub fn link_home(&self) -> Result<PathBuf> {
        let link = PathBuf::from("/.schism-node");
        std::os::unix::fs::symlink(
            self.home.canonicalize()?,
            resolve(&self.settings.root, &link)?,
        )?;
        Ok(link)
    }

    /// Returns the thread that must start the container, unless that of a mounted disk does.
    pub fn spawner(&self) -> Option<&Spawner> {
        self.spawner.as_ref()
    }

    /// Notes that the container has started, so that its names resolve until `process` ends.
    pub fn attach(&mut self, process: Killer) {
        self.remember_volume_owners();
        if let Some(server) = &self.names.server {
            server.register(process);
        }
    }

    /// Whether it shares a name with other containers, and has had no traffic.
    pub fn is_idle_replica(&mut self) -> Result<bool> {
        let Some(traffic) = &mut self.names.traffic else { return Ok(false) };
        Ok(traffic.is_idle(exec::is_listening(&self.home).unwrap_or(false))?)
    }

    fn search_paths(&self, program: &Path) -> Vec<PathBuf> {
        let directories =
            if program.components().count() == 1 { self.variable("PATH") } else { "." };
        directories
            .split(':')
            .map(|it| self.settings.working_directory.join(it).join(program))
            .collect()
    }

    /// Returns how the harness must start a container to run `start` in this image.
    pub fn container_start_options(&self, start: &StartOptions) -> Result<StartOptions> {
        let mut settings = self.settings.clone();
        settings.environment.extend(start.environment.clone());
        let file = self.save("server.json", &settings)?;
        // Images often link their logs to `/dev/stdout`, which would truncate a file.
        let environment = [(new_root::VARIABLE, file), (PIPE_VARIABLE, "1".to_owned())];
        let environment = environment.map(|(name, value)| (name.to_owned(), value)).into();
        if start.program != Path::new(ENTRYPOINT) {
            return Ok(StartOptions { environment, ..start.clone() });
        }
        let mut words = self.image.command(None, &start.arguments).into_iter();
        let program =
            words.next().context("the image has no command, so the target needs `start`")?.into();
        Ok(StartOptions {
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
        let NewRoot { root, binds, .. } = &self.settings;
        let exists = |path: &PathBuf| {
            binds.iter().any(|it| path.starts_with(&it.target))
                || resolve(root, path).is_ok_and(|it| it.is_file())
        };
        let is_installed =
            program == Path::new(ENTRYPOINT) || self.search_paths(program).iter().any(exists);
        ensure!(
            is_installed,
            "there is no program {} in the image `{}`",
            program.display(),
            self.image.name
        );
        Ok(())
    }

    /// Returns the directories of its overlay.
    pub fn overlay(&self) -> Overlay {
        Overlay {
            root: self.settings.root.clone(),
            changes: self.directory.join("upper"),
            shared: self.shared.iter().map(|it| it.storage.clone()).collect(),
        }
    }

    /// Returns how to put `file` on the node's disk, if it is on a mount that several nodes write.
    pub fn remedy_for(&self, file: &Path) -> Option<String> {
        self.shared.iter().find(|it| file.starts_with(&it.storage))?.remedy.clone()
    }

    /// Returns the image's `STOPSIGNAL`, if it has one that is supported.
    pub fn stop_signal(&self) -> Option<StopSignal> {
        StopSignal::of_container(self.image.config.process.as_ref()?.stop_signal.clone()?).ok()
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
        let entry = if node.options.is_some() { Entry::Join } else { Entry::Beside };
        let settings = self.save("exec.json", &NewRoot { entry, ..self.settings.clone() })?;
        let variable = format!("{}={settings}", new_root::VARIABLE);
        let (schism, home) = (node.launcher.to_string_lossy(), node.home.to_string_lossy());
        let command =
            shlex::try_join(["env", &variable, &schism, container::COMMAND, &home, "--"])?;
        let script = node.home.join(EXEC_SCRIPT);
        write_file(&script, &format!("#!/bin/sh\nexec {command} \"$@\"\n"))?;
        Ok(fs::set_permissions(script, Permissions::from_mode(0o755))?)
    }
}

/// Returns the container's `user`. Supplementary groups alone are added to the user of the image.
fn declared_user(own: &str, image: &Process) -> String {
    let of_image = image.user.as_deref().unwrap_or_default();
    match own.strip_prefix("::") {
        Some(groups) if of_image.contains(':') => format!("{of_image}:{groups}"),
        Some(groups) => format!("{of_image}::{groups}"),
        None => or_else(own, Some(of_image)).to_owned(),
    }
}

/// Returns the user of the container, and adds it to the image if it is schism's own.
fn choose_user(
    declared: Result<User>,
    accounts: &Accounts,
    root: &Path,
    node: &Guest,
) -> Result<User> {
    let is_ordinary =
        |it: &User| it.identity.uid != 0 && accounts.has_user(&it.identity.uid.to_string());
    if node.options.is_some() || declared.as_ref().is_ok_and(is_ordinary) {
        return declared;
    }
    if !accounts.has_user(&USER.to_string()) {
        write_etc(root, "passwd", &with_user(&accounts.users, &node.home))?;
        write_etc(root, "group", &format!("{NAME}:x:{USER}:\n{}", accounts.groups))?;
    }
    Ok(User {
        identity: Identity::ORDINARY,
        groups: Vec::new(),
        home: node.home.display().to_string(),
    })
}

fn binds(
    home: &Path,
    volumes: &[Volume],
    mounts: &[Mount],
    tmpfs: &[PathBuf],
) -> Result<Vec<Bind>> {
    let mut binds = vec![Bind::new(Some(home), home), Bind::new(Some(home), &home.canonicalize()?)];
    binds.dedup_by(|one, other| one.target == other.target);
    binds.push(crate::antithesis::share_directory(home)?);
    let mut add = |bind: Bind| {
        let first_inner = binds.iter().position(|it| it.target.starts_with(&bind.target));
        binds.insert(first_inner.unwrap_or(binds.len()), bind);
    };
    for volume in volumes {
        add(Bind::new(Some(&data_directory_of(home).join(&volume.subdirectory)), &volume.path));
    }
    for Mount { target, storage, subpath, is_read_only, .. } in mounts.iter().cloned() {
        add(Bind { source: Some(storage), subpath, target, is_read_only });
    }
    for target in tmpfs {
        add(Bind::new(None, target));
    }
    Ok(binds)
}

fn or_else<'a>(own: &'a str, of_image: Option<&'a str>) -> &'a str {
    if own.is_empty() { of_image.unwrap_or_default() } else { own }
}

fn image_environment(
    process: &Process,
    node: &Guest,
    user: &User,
) -> impl Iterator<Item = (String, String)> {
    let defaults = [
        ("PATH", DEFAULT_PATH.to_owned()),
        ("HOME", user.home.clone()),
        ("HOSTNAME", node.name.clone()),
        (RUN_VARIABLE, std::env::var(RUN_VARIABLE).unwrap_or_default()),
    ];
    let own = process.env.iter().flatten().filter_map(|it| it.split_once('='));
    let all = defaults.into_iter().chain(own.map(|(name, value)| (name, value.to_owned())));
    all.map(|(name, value)| (name.to_owned(), value))
}
