//! Lets writes overtake a sync that was not intercepted, as they do on a real file system.
//!
//! FUSE blocks the writes to a file during its fsync. If some are blocked, ptrace stops the syncing thread as its call
//! returns, until they are done. Unlike interception with seccomp, this cannot make the call fail with `EINTR`.
//!
//! Source: Linux, `fuse_fsync` in `fs/fuse/file.c`; ptrace(2).

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::mpsc::sync_channel;
use std::thread::{Builder, sleep};
use std::time::Duration;

use nix::errno::Errno;
use nix::libc::{self, c_long};

use super::Id;
use super::mount::Mount;
use crate::mutex::locked;
use crate::process::thread::Thread;

const RECENT_WRITERS_MAX: usize = 64;
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Ends the hold although a writer is still busy.
const POLLS_MAX: usize = 10;
/// Attaching waits for any `execve` of the process, which in turn waits for the sync.
const ATTACH_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Writers {
    recent: Mutex<VecDeque<Writer>>,
}

#[derive(Clone, Copy, PartialEq)]
struct Writer {
    thread: u32,
    file: Id,
}

impl Writers {
    pub(super) fn note(&self, thread: u32, file: Id) {
        let writer = Writer { thread, file };
        let mut recent = locked(&self.recent);
        if !recent.contains(&writer) {
            recent.push_front(writer);
            recent.truncate(RECENT_WRITERS_MAX);
        }
    }

    /// Returns the threads whose write waits for the sync of `file` by `caller`.
    pub(super) fn blocked_by(&self, caller: u32, file: Id, mount: &Mount) -> Vec<Thread> {
        let mut others = locked(&self.recent).clone();
        others.retain(|it| it.file == file && it.thread != caller);
        if others.is_empty() {
            return Vec::new();
        }
        // A thread of the same process may be in its first write.
        let mut threads = Thread::find(caller).map_or_default(|it| it.group());
        threads.extend(others.iter().filter_map(|it| Thread::find(it.thread)));
        threads.sort();
        threads.dedup();
        threads.retain(|thread| {
            let write = thread.registers_if_blocked().filter(|it| is_write(it.system_call));
            let descriptor = write.map(|it| thread.descriptor(it.arguments[0]));
            descriptor.is_some_and(|it| mount.inode(&it).is_ok_and(|id| id == Some(file)))
        });
        threads
    }
}

pub(super) fn is_write(system_call: c_long) -> bool {
    [libc::SYS_write, libc::SYS_writev, libc::SYS_pwrite64, libc::SYS_pwritev, libc::SYS_pwritev2]
        .contains(&system_call)
}

/// Stops `caller` at the return of its current call, until the `writers` are idle. Returns false if ptrace is refused.
pub(super) fn hold_return(caller: u32, writers: Vec<Thread>) -> bool {
    let (sender, attached) = sync_channel(0);
    // The end of this thread detaches the caller, in whichever state that is.
    let trace = move || {
        // After the timeout, the caller may be in another call, which must not be interrupted.
        if ptrace(libc::PTRACE_SEIZE.into(), caller).is_err() || sender.send(()).is_err() {
            return;
        }
        let _ = ptrace(libc::PTRACE_INTERRUPT.into(), caller);
        let _ = sender.send(());
        for _ in 0..POLLS_MAX {
            sleep(POLL_INTERVAL);
            if !writers.iter().any(Thread::is_active) {
                break;
            }
        }
    };
    Builder::new().spawn(trace).is_ok()
        && attached.recv_timeout(ATTACH_TIMEOUT).is_ok()
        && attached.recv().is_ok()
}

#[expect(unsafe_code, reason = "nix wraps these requests only for some targets")]
fn ptrace(request: c_long, thread: u32) -> nix::Result<c_long> {
    let thread = c_long::from(thread.cast_signed());
    // SAFETY: the callers' requests take no pointer.
    Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request, thread, 0_usize, 0_usize) })
}
