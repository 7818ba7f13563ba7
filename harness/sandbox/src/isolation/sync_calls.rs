//! Intercepts sync(2) and syncfs(2), which the kernel does not pass to a FUSE file system.
//!
//! A seccomp filter belongs to one thread and to all that it starts. It blocks these two calls until a listener has
//! handled them, and they then return 0 without touching the machine's own disks.
//!
//! Source: `seccomp_unotify(2)`.

#![expect(unsafe_code, reason = "neither nix nor rustix wraps seccomp")]

use std::io;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::sync::mpsc::channel;

use nix::libc;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use super::seccomp;

/// Calls `on_sync` in place of each sync(2) and syncfs(2) of the processes that this thread starts from now on.
///
/// *Errors*: seccomp is not available, or a container runtime already listens to this process.
pub(crate) fn intercept(on_sync: Box<dyn Fn() + Send>) -> io::Result<()> {
    let (sender, receiver) = channel();
    // The listener starts first. With the filter, it would wait for its own end.
    std::thread::Builder::new().name("sync-calls".into()).spawn(move || {
        if let Ok(listener) = receiver.recv() {
            while await_call(&listener) {
                answer(&listener, &on_sync);
            }
        }
    })?;
    // The flag keeps signals from interrupting a call, and needs Linux 5.19.
    let listener = install(libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV).or_else(|_| install(0))?;
    sender.send(listener).map_err(io::Error::other)
}

fn install(flags: libc::c_ulong) -> io::Result<OwnedFd> {
    let flags = flags | libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
    let listener =
        seccomp::install(&[libc::SYS_sync, libc::SYS_syncfs], libc::SECCOMP_RET_USER_NOTIF, flags)?;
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

/// Handles one call. Either step fails if the caller was killed meanwhile.
fn answer(listener: &OwnedFd, on_sync: &dyn Fn()) {
    // SAFETY: the structure holds only integers, and has the size that the request encodes.
    let (received, call) = unsafe {
        let mut call: libc::seccomp_notif = std::mem::zeroed();
        (libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_RECV, &raw mut call), call)
    };
    if received == 0 {
        on_sync();
        let mut reply = libc::seccomp_notif_resp { id: call.id, val: 0, error: 0, flags: 0 };
        // SAFETY: the structure has the size that the request encodes.
        unsafe {
            libc::ioctl(listener.as_raw_fd(), libc::SECCOMP_IOCTL_NOTIF_SEND, &raw mut reply)
        };
    }
}
