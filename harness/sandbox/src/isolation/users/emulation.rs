//! Emulates changes of user in a run that has only one id.
//!
//! When root calls `setuid` or `setgid`, the call succeeds, and the new ids are only noted. The next program that the
//! process executes gets a nested user namespace, in which the one id has that number. So `gosu` and `su` start their
//! program as the right user, who owns all files.
//!
//! The note is the soft `RLIMIT_LOCKS`, which Linux ignores. Like a user, it is inherited and ends with the process.

#![expect(unsafe_code, reason = "nix does not wrap prlimit, and receives raw descriptors")]

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, IoSlice, IoSliceMut, Write};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::net::UnixStream;
use std::ptr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Once};

use anyhow::{Context, Result, ensure};
use nix::libc::{self, c_long};
use nix::sched::{CloneFlags, setns};
use nix::sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, recvmsg, sendmsg};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{Pid, dup2_stderr, dup2_stdin, dup2_stdout};

use super::injection::Tracee;
use crate::isolation::sync_calls::{self, BlockedCall, Handler, Rule};
use crate::isolation::warden::{fork_for_system_calls, fork_single_threaded};
use crate::mutex::locked;
use crate::process::proc_stat::directory_of;
use crate::process::spawner::Spawner;

const CALLS: [c_long; 7] = [
    libc::SYS_execve,
    libc::SYS_setuid,
    libc::SYS_setreuid,
    libc::SYS_setresuid,
    libc::SYS_setgid,
    libc::SYS_setregid,
    libc::SYS_setresgid,
];
/// Both the argument that keeps an id, and each half of an unlimited resource.
const UNCHANGED: u32 = u32::MAX;
const REMEDY: &str = "For real users, run schism as root, or install `newuidmap` (Debian: uidmap) and get 65536 ids \
    in /etc/subuid and /etc/subgid. Or set the service's `user`";

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Returns a thread whose containers can change their user. So can those on disks that are mounted from now on.
pub(crate) fn enable() -> io::Result<Spawner> {
    IS_ENABLED.store(true, Ordering::Relaxed);
    let spawner = Spawner::start()?;
    if let Err(error) = spawner.run(|| intercept(&[], Arc::new(drop::<BlockedCall>))) {
        warn_once(&format!("changes of user will fail, because seccomp is refused: {error}"));
    }
    Ok(spawner)
}

/// Intercepts system calls for `handler`, and also for the emulation, because a thread can have only one listener.
pub(crate) fn intercept(rules: &[Rule], handler: Handler) -> io::Result<()> {
    if !IS_ENABLED.load(Ordering::Relaxed) {
        return sync_calls::intercept(rules, handler);
    }
    let dispatch = move |call: BlockedCall| {
        if CALLS.contains(&call.number) { handle(call) } else { handler(call) }
    };
    sync_calls::intercept(&[rules, &CALLS.map(Rule::all)[..]].concat(), Arc::new(dispatch))
}

/// Covers this process and its descendants, by a child that lives as long as any of them.
///
/// *Requires* a single-threaded process in the namespaces of the run.
pub(crate) fn enable_for_command() -> Result<()> {
    let (sender, receiver) = UnixStream::pair()?;
    if fork_single_threaded()?.is_none() {
        drop(sender);
        std::process::exit(i32::from(serve_parent(&receiver).is_err()));
    }
    let listener = sync_calls::listen(&CALLS.map(Rule::all))?;
    let descriptors = [listener.as_raw_fd()];
    let rights = [ControlMessage::ScmRights(&descriptors)];
    sendmsg::<()>(sender.as_raw_fd(), &[IoSlice::new(&[0])], &rights, MsgFlags::empty(), None)?;
    Ok(())
}

fn serve_parent(socket: &UnixStream) -> Result<()> {
    // The caller of the command waits until its output is closed.
    let null = File::open("/dev/null")?;
    dup2_stdin(&null).and(dup2_stdout(&null)).and(dup2_stderr(&null))?;
    let mut byte = [0];
    let mut data = [IoSliceMut::new(&mut byte)];
    let mut control = nix::cmsg_space!(RawFd);
    let message =
        recvmsg::<()>(socket.as_raw_fd(), &mut data, Some(&mut control), MsgFlags::empty())?;
    if let Some(ControlMessageOwned::ScmRights(descriptors)) = message.cmsgs()?.next() {
        // SAFETY: the kernel has just created this descriptor.
        let listener = unsafe { OwnedFd::from_raw_fd(descriptors[0]) };
        let handler: Handler = Arc::new(handle);
        sync_calls::serve(&Arc::new(listener), &handler);
    }
    Ok(())
}

fn handle(mut call: BlockedCall) {
    let thread = Pid::from_raw(call.thread.cast_signed());
    let mut ids = NotedIds::of(thread);
    let (noted, effective) = match call.number {
        libc::SYS_setuid => (&mut ids.uid, call.arguments[0]),
        libc::SYS_setgid => (&mut ids.gid, call.arguments[0]),
        libc::SYS_setreuid | libc::SYS_setresuid => (&mut ids.uid, call.arguments[1]),
        libc::SYS_setregid | libc::SYS_setresgid => (&mut ids.gid, call.arguments[1]),
        _ if ids.drops_root() => return execute_as(ids, thread, call),
        _ => return,
    };
    if effective as u32 != UNCHANGED {
        *noted = effective as u32;
    }
    if current_id(thread, "uid") == 0 && ids.store(thread) {
        call.result = Some(0);
        // The workers of a crash search have a single id on purpose.
        if ids.drops_root() && super::release::is_prepared() {
            warn_once(
                "a container changes its user, which takes effect only in the next program that it executes",
            );
        }
    }
}

fn execute_as(ids: NotedIds, thread: Pid, mut call: BlockedCall) {
    static TRACED: Mutex<BTreeSet<Pid>> = Mutex::new(BTreeSet::new());
    let traced_threads = || locked(&TRACED);
    if !traced_threads().insert(thread) {
        // A search of PATH has reached its next attempt, which the tracer of the failed one will see.
        return;
    }
    let Ok(mut tracee) = Tracee::seize(thread) else {
        traced_threads().remove(&thread);
        // An entrypoint that finds itself still root would start itself again for ever.
        call.result = Some(-i64::from(libc::EPERM));
        return report(thread, "this machine refuses ptrace");
    };
    drop(call);
    let has_executed = tracee.await_exec() == Ok(true);
    traced_threads().remove(&thread);
    if has_executed && let Err(error) = change_user(&mut tracee, ids) {
        report(tracee.pid, &format!("{error:#}"));
        let _ = nix::sys::signal::kill(tracee.pid, nix::sys::signal::Signal::SIGKILL);
    }
}

fn change_user(tracee: &mut Tracee, ids: NotedIds) -> Result<()> {
    let process = directory_of(tracee.pid)?;
    let outer = File::open(process.join("ns/user"))?;
    let outer_gid = current_id(tracee.pid, "gid");
    let gid = if ids.gid == UNCHANGED { outer_gid } else { ids.gid };
    let maps = [
        (process.join("uid_map"), format!("{} 0 1", ids.uid)),
        (process.join("gid_map"), format!("{gid} {outer_gid} 1")),
    ];
    NotedIds { uid: UNCHANGED, gid: UNCHANGED }.store(tracee.pid);
    tracee.unshare_user_namespace().context("failed to create a user namespace")?;
    // Only a process of the parent namespace may write the maps.
    let writer = fork_for_system_calls(&|| {
        setns(&outer, CloneFlags::CLONE_NEWUSER).is_ok()
            && maps.iter().all(|(file, map)| fs::write(file, map).is_ok())
    })?;
    ensure!(waitpid(writer, None)? == WaitStatus::Exited(writer, 0), "failed to map the user");
    Ok(())
}

/// Returns the only user or group of the thread's namespace.
fn current_id(thread: Pid, kind: &str) -> u32 {
    let map =
        directory_of(thread).and_then(|it| fs::read_to_string(it.join(format!("{kind}_map"))));
    map.unwrap_or_default().split_whitespace().next().and_then(|it| it.parse().ok()).unwrap_or(0)
}

/// Writes to the standard error of a process.
fn report(process: Pid, reason: &str) {
    let stream =
        directory_of(process).and_then(|it| File::options().append(true).open(it.join("fd/2")));
    let _ = stream
        .and_then(|mut it| writeln!(it, "schism: failed to change the user: {reason}. {REMEDY}"));
}

fn warn_once(message: &str) {
    static WARNING: Once = Once::new();
    WARNING.call_once(|| drop(writeln!(io::stderr(), "warning: {message}. {REMEDY}")));
}

/// The effective ids that a process has asked for.
#[derive(Clone, Copy)]
struct NotedIds {
    uid: u32,
    gid: u32,
}

impl NotedIds {
    fn of(thread: Pid) -> NotedIds {
        let mut limit = libc::rlimit { rlim_cur: libc::RLIM_INFINITY, rlim_max: 0 };
        // SAFETY: the kernel writes one `rlimit`, or nothing if the thread has ended.
        unsafe { libc::prlimit(thread.as_raw(), libc::RLIMIT_LOCKS, ptr::null(), &raw mut limit) };
        NotedIds { uid: (limit.rlim_cur >> 32) as u32, gid: limit.rlim_cur as u32 }
    }

    /// Returns whether that has succeeded.
    fn store(self, thread: Pid) -> bool {
        let rlim_cur = u64::from(self.uid) << 32 | u64::from(self.gid);
        let limit = libc::rlimit { rlim_cur, rlim_max: libc::RLIM_INFINITY };
        // SAFETY: the kernel reads one `rlimit`.
        unsafe {
            libc::prlimit(thread.as_raw(), libc::RLIMIT_LOCKS, &raw const limit, ptr::null_mut())
                == 0
        }
    }

    fn drops_root(self) -> bool {
        self.uid != 0 && self.uid != UNCHANGED
    }
}
