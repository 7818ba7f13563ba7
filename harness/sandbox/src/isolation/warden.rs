//! The two processes between the user and the harness, which end with it.
//!
//! The outer process and init do the same ([`supervise`]): they wait for a signal, reap children if it
//! is SIGCHLD, and pass any other signal to their child. Signals are blocked and read with
//! `sigwait` instead of being handled. So no code runs at an arbitrary time, and PID 1 receives
//! signals that the kernel would otherwise not deliver to it for lack of a handler.
//!
//! If a parent dies between `fork` and `PR_SET_PDEATHSIG`, its child would survive. Init cannot
//! detect that by `getppid`, which is always 0 in a new PID namespace. So the parent holds one end
//! of a pipe, the *lifeline*, and init checks it for end of file. The harness does not need this:
//! when init ends, the kernel has already killed everything below it.

use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::panic::{AssertUnwindSafe, catch_unwind};

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{ForkResult, Pid, fork, pipe2, read, setsid};

use super::namespaces::mount_proc;
use super::{SandboxError, Step};

/// Exit code if the child was killed by a signal.
const DIED_BY_SIGNAL: i32 = 255;
/// The parent-death signal of an init that has work to do before it ends.
pub(super) const PARENT_DIED: Signal = Signal::SIGPWR;

/// Forks twice. Returns in the grandchild, the ward of init, and reports whether it has its own
/// `/proc`. The outer process and init never return: `outer` and `init` turn the way in which their
/// child ended into their exit codes.
///
/// *Requires*: a single-threaded process, and an unshared PID namespace.
pub(super) fn descend(
    outer: impl FnOnce(WaitStatus) -> i32,
    init: impl FnOnce(WaitStatus) -> i32,
    prepare_init: &dyn Fn(),
) -> Result<bool, SandboxError> {
    let refused = |errno| SandboxError::refused(Step::Fork, errno);
    let before = watched().thread_swap_mask(SigmaskHow::SIG_BLOCK).map_err(refused)?;
    let (lifeline, parent_end) = pipe2(OFlag::O_CLOEXEC | OFlag::O_NONBLOCK).map_err(refused)?;
    if let Some(child) = fork_single_threaded().map_err(refused)? {
        drop(lifeline);
        let status = supervise(child);
        drop(parent_end);
        std::process::exit(outer(status));
    }
    drop(parent_end);
    become_init(&lifeline).map_err(refused)?;
    drop(lifeline);
    let own_proc = mount_proc();
    prepare_init();
    if let Some(ward) = fork_single_threaded().map_err(refused)? {
        std::process::exit(init(supervise(ward)));
    }
    set_pdeathsig(Signal::SIGKILL).map_err(refused)?;
    before.thread_set_mask().map_err(refused)?;
    Ok(own_proc)
}

/// Returns the signals that the two processes wait for: those they pass on, SIGCHLD and [`PARENT_DIED`].
fn watched() -> SigSet {
    [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP, Signal::SIGCHLD, PARENT_DIED]
        .into_iter()
        .collect()
}

/// Forks. Returns the child's id in the parent, and `None` in the child.
#[expect(unsafe_code, reason = "fork(2)")]
pub(super) fn fork_single_threaded() -> nix::Result<Option<Pid>> {
    // SAFETY: the process has one thread (checked by `enter`), so the child's memory is consistent:
    // no lock is held by a thread that does not exist in the child.
    match unsafe { fork() }? {
        ForkResult::Parent { child } => Ok(Some(child)),
        ForkResult::Child => Ok(None),
    }
}

/// Starts a child that exits with 0 if `work` returns true. *Requires* that `work` neither allocates nor locks.
#[expect(unsafe_code, reason = "fork(2)")]
pub(super) fn fork_for_system_calls(work: &dyn Fn() -> bool) -> nix::Result<Pid> {
    // SAFETY: the child only makes system calls, and exits without running destructors.
    unsafe {
        match fork()? {
            ForkResult::Parent { child } => Ok(child),
            ForkResult::Child => nix::libc::_exit(i32::from(!work())),
        }
    }
}

/// Runs `work` in a new child process, and waits for its end. Changes to the process, such as
/// entering other namespaces, end with it.
///
/// *Requires*: a single-threaded process.
pub(crate) fn in_child(work: impl FnOnce()) -> nix::Result<WaitStatus> {
    if let Some(child) = fork_single_threaded()? {
        return waitpid(child, None);
    }
    // The child must not continue with the caller's code, not even after a panic.
    let done = catch_unwind(AssertUnwindSafe(work));
    std::process::exit(i32::from(done.is_err()));
}

/// Lets this process die with its parent, and detaches it from the terminal's job control.
fn become_init(lifeline: &OwnedFd) -> nix::Result<()> {
    set_pdeathsig(Signal::SIGKILL)?;
    if read(lifeline, &mut [0]) != Err(Errno::EAGAIN) {
        // End of file: the parent died before `set_pdeathsig`.
        std::process::exit(DIED_BY_SIGNAL);
    }
    setsid().map(drop)
}

/// Returns the exit code for a child that ended like this, and says so if a signal killed it.
pub(super) fn exit_code(status: WaitStatus, called: &str) -> i32 {
    match status {
        WaitStatus::Exited(_, code) => code,
        WaitStatus::Signaled(_, signal, _) => {
            // An error means that standard error is closed, so the message cannot be shown.
            drop(writeln!(io::stderr(), "schism: {called} was killed by {signal}"));
            DIED_BY_SIGNAL
        }
        _ => DIED_BY_SIGNAL,
    }
}

/// Waits until `ward` ends, while reaping other children and passing signals on. Returns how it
/// ended.
fn supervise(ward: Pid) -> WaitStatus {
    let watched = watched();
    loop {
        match watched.wait() {
            Ok(Signal::SIGCHLD) => {
                if let Some(status) = reap(ward) {
                    return status;
                }
            }
            Ok(PARENT_DIED) => return WaitStatus::Exited(ward, DIED_BY_SIGNAL),
            // The ward may have ended already. Then its SIGCHLD follows.
            Ok(signal) => drop(kill(ward, signal)),
            Err(_interrupted) => {}
        }
    }
}

/// Reaps every child that has ended, because one SIGCHLD may stand for several. Returns how `ward`
/// ended if it is among them.
pub(super) fn reap(ward: Pid) -> Option<WaitStatus> {
    let mut ended = None;
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) | Err(_) => return ended,
            Ok(status) if status.pid() == Some(ward) => ended = Some(status),
            Ok(_somebody_else) => {}
        }
    }
}
