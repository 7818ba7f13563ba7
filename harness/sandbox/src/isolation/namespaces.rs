//! Leaves the machine's namespaces. The steps work only in this order:
//!
//! ```text
//! unshare(user? + net + mount + pid)  →  setgroups: deny  →  uid_map, gid_map  →  / private
//! ```
//!
//! With `CAP_SYS_ADMIN` and `CAP_NET_ADMIN` no user namespace is needed. Without them, a user
//! namespace grants both inside it. The user is root in there, but files created still belong to
//! the user outside, because only that identity is mapped. A run with images also maps its subordinate ids.
//!
//! Source: `user_namespaces(7)`, "Defining user and group ID mappings".

use std::fmt;
use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};

use super::users::id_maps::Mapper;
use super::{SandboxError, Step};

pub(super) const OWN_PROCESS: &str = "/proc/self";
const CAP_NET_ADMIN: u32 = 12;
const CAP_SYS_ADMIN: u32 = 21;

/// The right by which namespaces are created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Root with its usual capabilities.
    Root,
    /// Any other user, through a user namespace.
    User,
}

impl fmt::Display for Privilege {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Privilege::Root => "root",
            Privilege::User => "user",
        })
    }
}

impl Privilege {
    /// Determines the privilege from the effective user and capabilities. Root in a container often
    /// lacks the latter.
    pub fn of_this_process() -> Self {
        let status = procfs::process::Process::myself().and_then(|it| it.status());
        let capable = status.is_ok_and(|it| {
            [CAP_NET_ADMIN, CAP_SYS_ADMIN].iter().all(|&bit| it.capeff >> bit & 1 == 1)
        });
        if geteuid().is_root() && capable { Privilege::Root } else { Privilege::User }
    }
}

/// Leaves the machine's namespaces. The *next child* will be PID 1 of the new PID namespace.
///
/// *Requires*: a single-threaded process.
pub fn unshare_run(privilege: Privilege) -> Result<(), SandboxError> {
    unshare_with(privilege, CloneFlags::CLONE_NEWNET)
}

/// Leaves the machine's namespaces of mounts and processes, and those in `flags`.
///
/// *Requires*: a single-threaded process.
pub(super) fn unshare_with(
    privilege: Privilege,
    mut flags: CloneFlags,
) -> Result<(), SandboxError> {
    let (uid, gid) = (geteuid().as_raw(), getegid().as_raw());
    flags |= CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWPID;
    let mut mapper = None;
    if privilege == Privilege::User {
        flags |= CloneFlags::CLONE_NEWUSER;
        mapper = Mapper::start();
    }
    let unshared = unshare(flags);
    if let Some(mapper) = mapper {
        mapper.finish();
    }
    unshared.map_err(|errno| SandboxError::refused(Step::Unshare, errno))?;
    if privilege == Privilege::User {
        map_identity(OWN_PROCESS.as_ref(), (0, 0), (uid, gid))
            .map_err(|error| SandboxError::refused(Step::Map, errno_of(&error)))?;
    }
    // Mounts made inside must not propagate to the machine.
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)
        .map_err(|errno| SandboxError::refused(Step::Mount, errno))
}

/// Maps the user and group of this process, `outside`, to others `inside` the user namespace that it
/// has entered. An ordinary user may map a group only after giving up `setgroups`, which could
/// otherwise drop a group that denies access to something. A map that is written already stays.
pub(super) fn map_identity(
    process: &Path,
    inside: (u32, u32),
    outside: (u32, u32),
) -> io::Result<()> {
    if fs::read(process.join("uid_map"))?.is_empty() {
        fs::write(process.join("uid_map"), format!("{} {} 1", inside.0, outside.0))?;
    }
    if fs::read(process.join("gid_map"))?.is_empty() {
        fs::write(process.join("setgroups"), "deny")?;
        fs::write(process.join("gid_map"), format!("{} {} 1", inside.1, outside.1))?;
    }
    Ok(())
}

/// Mounts a `/proc` that shows the new PID namespace. *Requires*: to be in that namespace.
///
/// Returns false if that is forbidden: a container hides parts of its `/proc`, and the kernel does
/// not allow bypassing that with another mount. Then the old `/proc` stays, and shows process ids
/// of the outer namespace.
pub fn mount_proc() -> bool {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>).is_ok()
}

/// Creates an empty network namespace, which exists as long as the returned descriptor is open.
///
/// It is created by a temporary thread that moves into it. So no other thread changes its
/// namespace, and there is no file under `/run/netns` to clean up.
pub fn new_network() -> io::Result<OwnedFd> {
    let founder = || -> io::Result<OwnedFd> {
        unshare(CloneFlags::CLONE_NEWNET)?;
        Ok(File::open("/proc/thread-self/ns/net")?.into())
    };
    std::thread::Builder::new()
        .name("netns-founder".into())
        .spawn(founder)?
        .join()
        .map_err(|_| io::Error::other("the thread that creates a network namespace panicked"))?
}

pub(crate) fn errno_of(error: &io::Error) -> Errno {
    error.raw_os_error().map_or(Errno::UnknownErrno, Errno::from_raw)
}
