//! The steps of a node's process between `fork` and `exec`: enter its network namespace, if it has
//! one, and arrange to be killed when the harness dies.
//!
//! Only system calls are allowed there, on values created before the fork: the child of a
//! multi-threaded process must not allocate or lock.
//!
//! `PR_SET_PDEATHSIG` refers to the parent *thread*, not the process. So a prepared command must be
//! spawned from a thread that lives at least as long as the node, see [`crate::process`].

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::errno::Errno;
use nix::sched::{CloneFlags, setns};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;
use nix::unistd::{getpid, getppid};

/// Prepares `command` so that its process runs in the network namespace `network` (or in ours),
/// leads a process group of its own, and is killed when the spawning thread ends.
#[expect(unsafe_code, reason = "CommandExt::pre_exec")]
pub fn prepare(command: &mut Command, network: Option<OwnedFd>) {
    let harness = getpid();
    command.process_group(0);
    let vow = move || -> io::Result<()> {
        if let Some(network) = &network {
            setns(network, CloneFlags::CLONE_NEWNET)?;
        }
        set_pdeathsig(Signal::SIGKILL)?;
        // If the harness died before `set_pdeathsig`, no signal will come, but the parent is
        // another process.
        if getppid() == harness { Ok(()) } else { Err(Errno::ESRCH.into()) }
    };
    // SAFETY: the closure makes a few system calls and does not allocate: an `io::Error` made from
    // an error number is a plain value.
    unsafe { command.pre_exec(vow) };
}
