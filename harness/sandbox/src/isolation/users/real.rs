//! The user namespace of a container with real users. It has the ids of the run, but no rights over its mounts and
//! networks.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{FileTypeExt, fchown};
use std::path::Path;

use anyhow::{Context, Result, ensure};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::prctl::{get_pdeathsig, set_dumpable, set_pdeathsig};
use nix::sys::signal::{Signal, kill, raise};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Gid, Uid, setgid, setgroups, setuid};

use super::accounts::User;
use super::id_maps::{NOBODY, identity_map, is_mapped};
use super::release;
use crate::isolation::new_root::bind;
use crate::isolation::warden::fork_for_system_calls;
use crate::process::proc_stat::directory_of;

/// Whether this run has the ids for a container of `user`.
pub(crate) fn is_available(user: &User) -> bool {
    release::is_prepared()
        && [NOBODY, user.identity.uid].iter().all(|it| is_mapped("uid", *it))
        && [NOBODY, user.identity.gid].iter().all(|it| is_mapped("gid", *it))
        && fs::read_to_string("/proc/self/setgroups").is_ok_and(|it| it.trim() == "allow")
}

pub(crate) fn create_namespace(path: &Path) -> Result<()> {
    File::create(path)?;
    with_namespace(identity_map, |namespace| Ok(bind(namespace, path)?))
}

/// Creates a user namespace, and calls `keep` with its file. `map` returns the map for `uid` or `gid`.
pub(super) fn with_namespace<T>(
    map: impl Fn(&str) -> String,
    keep: impl FnOnce(&Path) -> io::Result<T>,
) -> Result<T> {
    let child = fork_for_system_calls(&|| {
        unshare(CloneFlags::CLONE_NEWUSER).and_then(|()| raise(Signal::SIGSTOP)).is_ok()
    })?;
    let status = waitpid(child, Some(WaitPidFlag::WUNTRACED))?;
    ensure!(matches!(status, WaitStatus::Stopped(..)), "this machine refuses user namespaces");
    let result = directory_of(child).and_then(|process| {
        fs::write(process.join("uid_map"), map("uid"))?;
        fs::write(process.join("gid_map"), map("gid"))?;
        keep(&process.join("ns/user"))
    });
    kill(child, Signal::SIGKILL)?;
    waitpid(child, None)?;
    result.context("failed to map the users of the container")
}

/// Makes this process `user` in `namespace`.
pub(crate) fn assume(user: &User, namespace: &File) -> Result<()> {
    let parent_death_signal = get_pdeathsig()?;
    for stream in [io::stdout().as_fd(), io::stderr().as_fd()] {
        // The stream itself stays usable.
        let _ = allow_reopening(stream, user.identity.uid);
    }
    setns(namespace, CloneFlags::CLONE_NEWUSER)?;
    let groups: Vec<_> = user.groups.iter().map(|it| Gid::from_raw(*it)).collect();
    setgroups(&groups).context("failed to set its groups")?;
    setgid(Gid::from_raw(user.identity.gid))?;
    setuid(Uid::from_raw(user.identity.uid))?;
    // A change of user resets both. The first lets the server open `/proc/1/fd/1`.
    set_dumpable(true)?;
    Ok(set_pdeathsig(parent_death_signal)?)
}

/// Lets `uid` open `/dev/stdout`, as Docker does. The only files that change owner are those of a test command.
fn allow_reopening(stream: BorrowedFd<'_>, uid: u32) -> io::Result<()> {
    let kind = File::from(stream.try_clone_to_owned()?).metadata()?.file_type();
    if kind.is_fifo() || kind.is_file() && crate::isolation::exec::is_test_command() {
        fchown(stream, Some(uid), None)?;
    }
    Ok(())
}
