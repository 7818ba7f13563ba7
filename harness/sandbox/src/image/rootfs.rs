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
use nix::mount::{MsFlags, mount};

use super::layer::remove;
use super::manifest::Process;
use super::users::{Accounts, User};
use super::volumes::Volume;
use super::{ENTRYPOINT, EXEC_SCRIPT, Guest, Image, Mount};
use crate::disk::DataDirectory;
use crate::home::{disk_of, resolve, write_file};
use crate::isolation::container::{self, NAME, USER, with_user};
use crate::isolation::identity::Identity;
use crate::isolation::new_root::{self, Bind, Entry, NewRoot, bind};
use crate::isolation::{self, RUN_VARIABLE};
use crate::process::Start;
use crate::process::StopSignal;
use crate::process::output::PIPE_VARIABLE;

const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// A mounted root file system.
pub struct Rootfs {
    image: Image,
    home: PathBuf,
    /// The directory in memory with the overlay.
    directory: PathBuf,
    settings: NewRoot,
    volumes: Vec<Volume>,
    /// Those that a new disk needs seeded.
    mounts: Vec<Mount>,
    shared: Vec<PathBuf>,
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
        let directory = mount_overlay(image)
            .context("failed to mount an overlay, which needs root or Linux 5.11")?;
        let (root, process) =
            (directory.join("root"), image.config.process.clone().unwrap_or_default());
        let (mut options, disk) = (node.options.clone().unwrap_or_default(), disk_of(&node.home));
        fs::create_dir_all(&disk)?;
        let volumes = match node.options {
            Some(_) => image.anonymous_volumes(&options, &node.home)?,
            None => image.volumes(volume, &node.home)?,
        };
        for path in volumes
            .iter()
            .map(|it| &*it.path)
            .chain(volume.map(Path::new))
            .chain([Path::new("/tmp")])
        {
            create_directory(&root, path)?;
        }
        let mut shared = Vec::new();
        for mount in &mut options.mounts {
            mount.storage = directory.join("mounts").join(&mount.storage);
            if !mount.is_read_only && !mount.storage.starts_with(&disk) {
                shared.push(mount.storage.clone());
            }
        }
        let namespace = directory.join("network");
        File::create(&namespace)?;
        bind(format!("/proc/self/fd/{}", network.as_raw_fd()).as_ref(), &namespace)?;
        write_names(&root, node)?;
        let settings = NewRoot {
            root,
            binds: binds(&node.home, &volumes, &options.mounts, &options.tmpfs)?,
            network: namespace,
            hostname: node.name.clone(),
            working_directory: Path::new("/")
                .join(or_else(&options.working_directory, process.working_dir.as_deref())),
            environment: image_environment(&process, node).chain(environment.clone()).collect(),
            identity: Identity::ORDINARY,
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
        };
        let user = rootfs.choose_user(or_else(&options.user, process.user.as_deref()), node)?;
        rootfs.settings.identity = user.identity;
        rootfs.settings.environment.entry("HOME".to_owned()).or_insert(user.home);
        rootfs.write_exec_script(node)?;
        write_file(&node.home.join("image"), &format!("sha256:{}\n", image.digest()))?;
        Ok(rootfs)
    }

    /// Returns the user of the container, and adds it to the image if it is schism's own.
    fn choose_user(&self, declared: &str, node: &Guest) -> Result<User> {
        let root = &self.settings.root;
        let accounts = Accounts::read(root)?;
        match (accounts.user(declared), &node.options) {
            (Ok(user), _) if user.identity.uid != 0 && node.options.is_some() => return Ok(user),
            (user, Some(options)) => {
                let switch = |word: &String| {
                    accounts
                        .user_after(word)
                        .or_else(|| accounts.user_after_switch(&self.find_script(word)?))
                };
                let user = user?;
                return Ok(switch(&options.command.join(" "))
                    .or_else(|| options.command.iter().find_map(switch))
                    .unwrap_or(user));
            }
            (Ok(user), None)
                if user.identity.uid != 0 && accounts.has_user(&user.identity.uid.to_string()) =>
            {
                return Ok(user);
            }
            (_, None) => {}
        }
        if !accounts.has_user(&USER.to_string()) {
            write_etc(root, "passwd", &with_user(&accounts.users, &node.home))?;
            write_etc(root, "group", &format!("{NAME}:x:{USER}:\n{}", accounts.groups))?;
        }
        Ok(User { identity: Identity::ORDINARY, home: node.home.display().to_string() })
    }

    /// Returns the paths in the container at which `program` is looked for.
    fn search_paths(&self, program: &Path) -> Vec<PathBuf> {
        let directories =
            if program.components().count() == 1 { self.variable("PATH") } else { "." };
        directories
            .split(':')
            .map(|it| self.settings.working_directory.join(it).join(program))
            .collect()
    }

    /// Returns the file of the machine that a word of the command names, in a bind mount or in the image.
    fn find_script(&self, word: &str) -> Option<PathBuf> {
        let mut paths = self.search_paths(word.as_ref());
        paths.push(self.settings.working_directory.join(word));
        paths.iter().find_map(|path| {
            let mounted = self.mounts.iter().find_map(|it| it.source_of(path));
            mounted.or(resolve(&self.settings.root, path).ok()).filter(|it| it.is_file())
        })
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
        let mut words = self.image.command(None, &start.arguments).into_iter();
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

    /// Copies the image's contents of each volume to a new disk, as Docker does.
    pub fn seed_volumes(&mut self, data: &DataDirectory) -> Result<()> {
        for mount in &self.mounts {
            mount.seed(&self.settings.root, &self.home)?;
            data.settle()?;
        }
        self.mounts.retain(|it| it.storage.starts_with(disk_of(&self.home)));
        let seed =
            |it: &Volume| data.seed(&it.subdirectory, &resolve(&self.settings.root, &it.path)?);
        self.volumes.iter().try_for_each(seed)
    }

    /// Returns the directories of its overlay.
    pub fn overlay(&self) -> Overlay {
        Overlay {
            root: self.settings.root.clone(),
            changes: self.directory.join("upper"),
            shared: self.shared.clone(),
        }
    }

    /// Returns the image's `STOPSIGNAL`, if it has one that is supported.
    pub fn stop_signal(&self) -> Option<StopSignal> {
        self.image.config.process.as_ref()?.stop_signal.clone()?.try_into().ok()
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
    let open = [File::open(image.root())?, File::open(upper)?, File::open(work)?];
    let [lower, upper, work] =
        open.each_ref().map(|it| format!("/proc/self/fd/{}", it.as_raw_fd()));
    let attempt = |more: &str| {
        let options = format!("lowerdir={lower},upperdir={upper},workdir={work}{more}");
        mount(Some("overlay"), &root, Some("overlay"), MsFlags::empty(), Some(options.as_str()))
    };
    attempt(",userxattr").or_else(|_| attempt(""))?;
    Ok(directory)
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
        add(Bind::new(Some(&disk_of(home).join(&volume.subdirectory)), &volume.path));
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

fn write_names(root: &Path, node: &Guest) -> Result<()> {
    write_etc(root, "hosts", &format!("127.0.0.1 localhost\n{}", node.hosts))?;
    write_etc(root, "hostname", &format!("{}\n", node.name))?;
    // Nothing listens at Docker's address, so the lookup of any other name fails at once.
    write_etc(root, "resolv.conf", "nameserver 127.0.0.11\noptions ndots:0\n")
}

fn write_etc(root: &Path, name: &str, text: &str) -> Result<()> {
    let path = create_directory(root, "etc".as_ref())?.join(name);
    remove(&path)?;
    write_file(&path, text)
}

fn image_environment(process: &Process, node: &Guest) -> impl Iterator<Item = (String, String)> {
    let defaults = [
        ("PATH", DEFAULT_PATH.to_owned()),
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
