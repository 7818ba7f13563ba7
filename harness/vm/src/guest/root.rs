//! Mounts the guest's root: the host's files, under an overlay that keeps all changes in memory.

use std::ffi::CString;
use std::fs::{self, File};
use std::os::unix::fs::{chroot, symlink};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use fuser::{BackgroundSession, Config, MountOption, SessionACL};
use nix::mount::{MsFlags, mount};

use super::RAM_DISK_OPTIONS;
use super::channel::Channel;
use super::filesystem::HostFiles;
use super::hardware::load_module;
use crate::files::list;
use crate::protocol::Job;

const RAM_DISK: &str = "/dev/ram0";
/// A full file system would be an unplanned fault. Running out of memory ends the run with an error instead.
const UNLIMITED: &str = "size=1t,nr_inodes=1g";

pub(super) fn mount_kernel_filesystems() -> Result<()> {
    mount_new("proc", "/proc".as_ref(), "")?;
    mount_new("sysfs", "/sys".as_ref(), "")?;
    mount_new("devtmpfs", "/dev".as_ref(), "")
}

pub(super) fn load_modules() -> Result<()> {
    for name in list("/modules".as_ref()).unwrap_or_default().keys() {
        let file = File::open(format!("/modules/{name}"))?;
        // The kernel's command line reaches only built-in modules.
        let options = if name.contains("-brd.ko") {
            RAM_DISK_OPTIONS.replace("brd.", "")
        } else {
            String::new()
        };
        load_module(&file, &CString::new(options)?)
            .with_context(|| format!("failed to load the kernel module {name}"))?;
    }
    Ok(())
}

/// Changes to the new root. Its files can be read until the result is dropped.
pub(super) fn enter(job: &Job, channel: Arc<Channel>) -> Result<BackgroundSession> {
    mount_ram_disk("/layers")?;
    for directory in ["/host", "/layers/upper", "/layers/work", "/layers/run"] {
        fs::create_dir(directory)?;
    }
    let mut config = Config::default();
    config.acl = SessionACL::All;
    config.mount_options = vec![MountOption::RO, MountOption::DefaultPermissions];
    let session = fuser::spawn_mount(HostFiles::new(channel), "/host", &config)
        .context("failed to mount FUSE")?;
    mount_new(
        "overlay",
        "/new".as_ref(),
        "lowerdir=/host,upperdir=/layers/upper,workdir=/layers/work,redirect_dir=on",
    )?;
    std::env::set_current_dir("/new")?;
    let run = job.run.strip_prefix("/")?;
    fs::write("/layers/run/plan.yaml", fs::read(run.join("plan.yaml"))?)?;
    attach("/layers/run", run, MsFlags::MS_BIND)?;
    // The program is in memory already.
    attach("/init", job.program.strip_prefix("/")?, MsFlags::MS_BIND)?;
    // A process that has only called chroot cannot create user namespaces.
    attach(".", "/".as_ref(), MsFlags::MS_MOVE)?;
    chroot(".")?;
    mount_kernel_filesystems()?;
    complete_dev()?;
    Ok(session)
}

/// Databases need a real file system: tmpfs may lack `O_DIRECT` and extended attributes.
fn mount_ram_disk(path: &str) -> Result<()> {
    let options = "-q -F -t ext4 -m 0 -O ^has_journal,^resize_inode,sparse_super2 -E nodiscard,lazy_itable_init";
    let status = Command::new("/mke2fs")
        .args(options.split(' '))
        .arg(RAM_DISK)
        .status()
        .context("failed to start mke2fs")?;
    ensure!(status.success(), "failed to format the RAM disk");
    fs::create_dir(path)?;
    mount(
        Some(RAM_DISK),
        path,
        Some("ext4"),
        MsFlags::empty(),
        Some("noinit_itable,no_prefetch_block_bitmaps"),
    )
    .context("failed to mount the RAM disk")
}

/// Adds what udev would.
fn complete_dev() -> Result<()> {
    mount_new("tmpfs", "/dev/shm".as_ref(), UNLIMITED)?;
    mount_new("devpts", "/dev/pts".as_ref(), "")?;
    for (name, target) in [("fd", ""), ("stdin", "/0"), ("stdout", "/1"), ("stderr", "/2")] {
        symlink(format!("/proc/self/fd{target}"), format!("/dev/{name}"))?;
    }
    Ok(())
}

fn mount_new(kind: &str, path: &Path, options: &str) -> Result<()> {
    fs::create_dir_all(path)?;
    let result = mount(Some(kind), path, Some(kind), MsFlags::empty(), Some(options));
    result.with_context(|| format!("failed to mount {kind} on {}", path.display()))
}

fn attach(source: &str, path: &Path, flags: MsFlags) -> Result<()> {
    let result = mount(Some(source), path, None::<&str>, flags, None::<&str>);
    result.with_context(|| format!("failed to mount {source} on {}", path.display()))
}
