//! Intercepts system calls that FUSE does not pass on, such as sync(2), or passes on without their arguments.
//!
//! A seccomp filter belongs to one thread and to all that it starts. It blocks the selected calls at their entry,
//! where they hold no lock, until a listener has answered them or let them continue.
//!
//! Until the listener has received a call, a signal interrupts it, and without `SA_RESTART` it fails with `EINTR`.
//! The kernel numbers the calls of a filter consecutively, so the next call reveals that.
//!
//! Source: `seccomp_unotify(2)`.

#![expect(unsafe_code, reason = "neither nix nor rustix wraps seccomp or close_range")]

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::channel;

use nix::errno::Errno;
use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use super::seccomp;
pub(crate) use super::seccomp::Rule;

const PROBE_DESCRIPTOR: i32 = -1;

static INTERRUPTIONS: AtomicU64 = AtomicU64::new(0);

/// Counts the gaps between the calls that the listeners of this process have received.
pub(crate) fn interruptions() -> u64 {
    INTERRUPTIONS.load(Ordering::SeqCst)
}

/// Makes an fsync without any effect. [`interruptions`] misses nothing between two that are intercepted.
pub(crate) fn probe() {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fsync(PROBE_DESCRIPTOR) };
}

/// Handles each call on a thread of its own.
pub(crate) type Handler = Arc<dyn Fn(BlockedCall) + Send + Sync>;

/// A system call that waits at its entry. When this is dropped, the kernel carries it out or returns `result`.
pub(crate) struct BlockedCall {
    pub(crate) id: u64,
    pub(crate) thread: u32,
    pub(crate) number: libc::c_long,
    pub(crate) arguments: [u64; 6],
    pub(crate) result: Option<i64>,
    listener: Arc<OwnedFd>,
}

/// Passes the matching calls of the processes that this thread starts from now on to `handler`.
///
/// *Errors*: seccomp is not available, or a container runtime already listens to this process.
pub(crate) fn intercept(rules: &[Rule], handler: Handler) -> io::Result<()> {
    let (sender, receiver) = channel::<Arc<OwnedFd>>();
    // The listener starts first. With the filter, it would wait for its own end.
    std::thread::Builder::new().name("sync-calls".into()).spawn(move || {
        let Ok(listener) = receiver.recv() else { return };
        serve(&listener, &handler);
    })?;
    sender.send(Arc::new(listen(rules)?)).map_err(io::Error::other)
}

/// Returns once no thread has the filter any more.
pub(super) fn serve(listener: &Arc<OwnedFd>, handler: &Handler) {
    let mut next_id = None;
    while await_call(listener) {
        let Some(call) = BlockedCall::receive(listener) else { continue };
        if next_id.replace(call.id.wrapping_add(1)).is_some_and(|it| it != call.id) {
            INTERRUPTIONS.fetch_add(1, Ordering::SeqCst);
        }
        if call.number == libc::SYS_fsync && call.arguments[0] as i32 == PROBE_DESCRIPTOR {
            continue;
        }
        let handler = Arc::clone(handler);
        std::thread::spawn(move || handler(call));
    }
}

/// Installs the filter in this thread, and returns its listener.
pub(super) fn listen(rules: &[Rule]) -> io::Result<OwnedFd> {
    // The flag keeps signals from interrupting a received call, and needs Linux 5.19.
    install(rules, libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV).or_else(|_| install(rules, 0))
}

fn install(rules: &[Rule], flags: libc::c_ulong) -> io::Result<OwnedFd> {
    let flags = flags | libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
    let listener = seccomp::install(rules, libc::SECCOMP_RET_USER_NOTIF, flags)?;
    // SAFETY: with this flag, the result is a new descriptor that nothing else owns.
    Ok(unsafe { OwnedFd::from_raw_fd(listener as i32) })
}

/// Returns false once no thread has the filter any more.
fn await_call(listener: &OwnedFd) -> bool {
    let mut polled = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
    loop {
        let events = poll(&mut polled, PollTimeout::NONE).ok().and(polled[0].revents());
        if let Some(events) =
            events.filter(|it| it.intersects(PollFlags::POLLIN | PollFlags::POLLHUP))
        {
            return events.contains(PollFlags::POLLIN);
        }
    }
}

impl BlockedCall {
    /// Returns `None` if the caller was killed meanwhile.
    fn receive(listener: &Arc<OwnedFd>) -> Option<BlockedCall> {
        // SAFETY: the structure holds only integers.
        let mut call: libc::seccomp_notif = unsafe { std::mem::zeroed() };
        // SAFETY: the structure has the size that the request encodes.
        let received = unsafe {
            libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut call)
        };
        (received == 0).then(|| BlockedCall {
            id: call.id,
            thread: call.pid,
            number: call.data.nr.into(),
            arguments: call.data.args,
            result: None,
            listener: Arc::clone(listener),
        })
    }

    /// Makes the call return a descriptor for the result of `open`, which runs as in [`without_descriptors`].
    pub(crate) fn return_file(
        &mut self,
        flags: i32,
        open: &(dyn Fn() -> io::Result<File> + Sync),
    ) -> io::Result<()> {
        let listener = self.listener.as_raw_fd();
        with_only_descriptor(listener as u32, &mut || {
            let file = open()?;
            let request = libc::seccomp_notif_addfd {
                id: self.id,
                flags: 0,
                srcfd: file.as_raw_fd() as u32,
                newfd: 0,
                newfd_flags: (flags & libc::O_CLOEXEC) as u32,
            };
            // SAFETY: the structure has the size that the request encodes.
            let added = unsafe {
                libc::ioctl(listener, libc::SECCOMP_IOCTL_NOTIF_ADDFD, &raw const request)
            };
            self.result = Some(Errno::result(added)?.into());
            Ok(())
        })
    }
}

impl Drop for BlockedCall {
    fn drop(&mut self) {
        let mut reply = libc::seccomp_notif_resp {
            id: self.id,
            val: self.result.unwrap_or(0),
            error: 0,
            flags: self.result.map_or(libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32, |_| 0),
        };
        // SAFETY: the structure has the size that the request encodes. It fails only if the caller has gone.
        unsafe {
            libc::ioctl(self.listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut reply)
        };
    }
}

type Task<'a> = &'a mut (dyn FnMut() -> io::Result<()> + Send);

/// Runs `task` on a thread that has only the standard streams open. Needs Linux 5.9.
///
/// A thread that waits for this process's own FUSE server must not keep `/dev/fuse` open: after a SIGKILL, its
/// request would be neither answered nor aborted. *Requires* that no descriptor enters or leaves `task`.
pub(crate) fn without_descriptors(task: Task<'_>) -> io::Result<()> {
    with_only_descriptor(2, task)
}

fn with_only_descriptor(kept: u32, task: Task<'_>) -> io::Result<()> {
    let run = move || {
        for range in [kept + 1..u32::MAX, 3..kept].into_iter().filter(|it| !it.is_empty()) {
            // SAFETY: the flag gives this new thread its own table first, so other threads keep their descriptors.
            Errno::result(unsafe {
                libc::syscall(
                    libc::SYS_close_range,
                    range.start,
                    range.end - 1,
                    libc::CLOSE_RANGE_UNSHARE,
                )
            })?;
        }
        task()
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, run)?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}
