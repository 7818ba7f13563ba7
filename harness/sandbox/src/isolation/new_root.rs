//! Moves a container into the root file system of an image, with the mounts that Docker would give it.
//!
//! Source: `pivot_root(2)`. After `chroot`, the kernel would refuse the server's user namespace.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::stat::{Mode, SFlag, mknod, umask};
use nix::sys::statvfs::statvfs;
use nix::unistd::{chdir, pivot_root, sethostname};
use serde::{Deserialize, Serialize};

use super::users::accounts::User;
use crate::home::resolve;

/// The environment variable that names a JSON file with a [`NewRoot`].
pub(crate) const VARIABLE: &str = "SCHISM_NEW_ROOT";

/// What a process in an image sees.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct NewRoot {
    pub root: PathBuf,
    /// Outer ones first.
    pub(crate) binds: Vec<Bind>,
    /// The node's network namespace.
    pub network: PathBuf,
    pub(crate) hostname: String,
    pub(crate) working_directory: PathBuf,
    /// All environment variables.
    pub environment: BTreeMap<String, String>,
    pub(crate) user: User,
    /// `None`: the container has a single id.
    pub(crate) user_namespace: Option<PathBuf>,
    pub(crate) keeps_stdin_open: bool,
    pub(crate) entry: Entry,
}

/// How a process relates to the container of its node.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) enum Entry {
    /// It is the server.
    Main,
    /// It gets a container of its own with the same files and network, also while the node is down.
    Beside,
    /// It runs in the server's container, as with `docker exec`.
    Join,
}

/// A file or directory of the machine in a container.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Bind {
    /// `None`: a new tmpfs.
    pub(crate) source: Option<PathBuf>,
    /// The part of `source` that is mounted. Its symbolic links cannot lead out of `source`.
    pub(crate) subpath: PathBuf,
    pub(crate) target: PathBuf,
    pub(crate) is_read_only: bool,
}

impl Bind {
    pub(crate) fn new(source: Option<&Path>, target: &Path) -> Bind {
        Bind {
            source: source.map(Path::to_owned),
            subpath: PathBuf::new(),
            target: target.to_owned(),
            is_read_only: false,
        }
    }

    /// Returns the mount point.
    fn mount(&self, root: &Path) -> Result<PathBuf> {
        let target = resolve(root, &self.target)?;
        let Some(source) = &self.source else {
            mount_new("tmpfs", &target, "")?;
            return Ok(target);
        };
        // A trailing slash would make a file unreachable.
        let source: PathBuf = resolve(source, &self.subpath)?.components().collect();
        if !source.exists() {
            // The directory of a volume is missing on a wiped disk, and must survive a power loss.
            fs::create_dir_all(&source)?;
            File::open(source.join(".."))?.sync_all()?;
        }
        if source.is_dir() {
            ensure!(
                !target.is_file(),
                "it is a file in the image, but its source is a directory or does not exist"
            );
            fs::create_dir_all(&target)?;
        } else if !target.exists() {
            crate::home::write_file(&target, "")?;
        }
        bind(&source, &target)?;
        Ok(target)
    }
}

impl NewRoot {
    /// Returns the root that this process was asked to enter, if any.
    pub(super) fn requested() -> Result<Option<NewRoot>> {
        std::env::var_os(VARIABLE)
            .map(|file| Ok(serde_json::from_slice(&fs::read(file)?)?))
            .transpose()
    }

    /// Opens its user namespace, whose path is not visible inside. With real users, it also sets Docker's umask.
    pub(super) fn prepare_users(&self) -> Result<Option<File>> {
        let Some(path) = &self.user_namespace else { return Ok(None) };
        umask(Mode::S_IWGRP | Mode::S_IWOTH);
        Ok(Some(File::open(path)?))
    }

    /// *Requires* a private mount namespace.
    pub(super) fn enter(&self) -> Result<()> {
        setns(File::open(&self.network)?, CloneFlags::CLONE_NEWNET)?;
        unshare(CloneFlags::CLONE_NEWUTS)?;
        sethostname(&self.hostname)?;
        self.mount_devices().context("failed to mount /dev")?;
        self.mount_kernel_files().context("failed to mount /proc and /sys")?;
        let mut read_only = Vec::new();
        for it in &self.binds {
            let target = it
                .mount(&self.root)
                .with_context(|| format!("failed to mount {}", it.target.display()))?;
            read_only.extend(it.is_read_only.then_some(target));
        }
        fs::create_dir_all(resolve(&self.root, &self.working_directory)?)?;
        crate::antithesis::prepare_first_start(self)?;
        // Until here, inner mounts may need to create their mount points.
        read_only.iter().try_for_each(|it| make_read_only(it))?;
        chdir(&self.root)?;
        pivot_root(".", ".").context("failed to change the root")?;
        umount2(".", MntFlags::MNT_DETACH)?;
        Ok(chdir(&self.working_directory)?)
    }

    fn share(&self, path: &str) -> Result<PathBuf> {
        Bind::new(Some(path.as_ref()), path.as_ref()).mount(&self.root)
    }

    /// Provides only the devices without state, so that no disk of the machine is within reach.
    fn mount_devices(&self) -> Result<()> {
        let devices = resolve(&self.root, "/dev".as_ref())?;
        // In a sticky directory, `>/dev/null` would be refused to all but the device's owner.
        mount_new("tmpfs", &devices, "mode=755")?;
        for device in
            ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"]
        {
            let Ok(metadata) = fs::metadata(device) else { continue };
            // A change of its owner or mode must not reach the machine's device.
            let own = resolve(&self.root, device.as_ref())?;
            if mknod(&own, SFlag::S_IFCHR, Mode::empty(), metadata.rdev()).is_ok() {
                fs::set_permissions(own, metadata.permissions())?;
            } else {
                make_read_only(&self.share(device)?)?;
            }
        }
        for (name, target) in [
            ("fd", "/proc/self/fd"),
            ("stdin", "fd/0"),
            ("stdout", "fd/1"),
            ("stderr", "fd/2"),
            ("ptmx", "pts/ptmx"),
        ] {
            symlink(target, devices.join(name))?;
        }
        // Few servers need terminals.
        let _ = mount_new("devpts", &devices.join("pts"), "ptmxmode=0666");
        mount_new("tmpfs", &devices.join("shm"), "")
    }

    fn mount_kernel_files(&self) -> Result<()> {
        self.share("/proc")?;
        let sys = resolve(&self.root, "/sys".as_ref())?;
        // A new sysfs shows the node's interfaces. It is refused inside a container that hides parts of its own.
        if mount_new("sysfs", &sys, "").is_err() {
            self.share("/sys")?;
        } else if let Ok(cgroups) = self.share("/sys/fs/cgroup") {
            make_read_only(&cgroups)?;
        }
        Ok(make_read_only(&sys)?)
    }
}

/// Keeps an entrypoint from changing kernel settings of the machine.
pub(super) fn protect_sysctls() -> nix::Result<()> {
    let path = Path::new("/proc/sys");
    bind(path, path).and_then(|()| make_read_only(path))
}

/// Makes `source` and the mounts below it appear at `target`.
pub(crate) fn bind(source: &Path, target: &Path) -> nix::Result<()> {
    mount(Some(source), target, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)
}

fn mount_new(kind: &str, target: &Path, options: &str) -> Result<()> {
    fs::create_dir_all(target)?;
    Ok(mount(Some(kind), target, Some(kind), MsFlags::empty(), Some(options))?)
}

fn make_read_only(target: &Path) -> nix::Result<()> {
    // A user namespace may not clear these flags. `statvfs` reports them with the same bits.
    let locked = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    let kept = MsFlags::from_bits_truncate(statvfs(target)?.flags().bits()) & locked;
    mount(
        None::<&str>,
        target,
        None::<&str>,
        kept | MsFlags::MS_BIND | MsFlags::MS_REMOUNT | MsFlags::MS_RDONLY,
        None::<&str>,
    )
}
