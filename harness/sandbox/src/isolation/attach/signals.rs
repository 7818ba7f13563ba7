//! Waits for signals and file descriptors together, without handlers or threads.

use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, SigmaskHow, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};

/// Blocks SIGCHLD and the signals that end a process, until it is dropped.
pub(super) struct Signals {
    pending: SignalFd,
    previous_mask: SigSet,
}

pub(super) enum Wakeup {
    Readable,
    Signal {
        signal: Signal,
        is_from_keyboard: bool,
    },
    /// A child has changed its state, or the timeout has passed.
    Other,
}

impl Signals {
    pub(super) fn block() -> nix::Result<Signals> {
        use Signal::{SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM};
        let mut watched = SigSet::from_iter([SIGCHLD, SIGINT, SIGQUIT, SIGTERM]);
        // A blocked signal is queued even if it is ignored, which would defeat `nohup`.
        if !is_ignored(SIGHUP) {
            watched.add(SIGHUP);
        }
        Ok(Signals {
            pending: SignalFd::with_flags(
                &watched,
                SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK,
            )?,
            previous_mask: watched.thread_swap_mask(SigmaskHow::SIG_BLOCK)?,
        })
    }

    pub(super) fn wait(
        &self,
        sources: &[BorrowedFd<'_>],
        timeout: Option<Duration>,
    ) -> nix::Result<Wakeup> {
        let mut polled = vec![PollFd::new(self.pending.as_fd(), PollFlags::POLLIN)];
        polled.extend(sources.iter().map(|it| PollFd::new(*it, PollFlags::POLLIN)));
        let timeout = timeout.and_then(|it| PollTimeout::try_from(it).ok());
        match poll(&mut polled, timeout.unwrap_or(PollTimeout::NONE)) {
            Ok(0) | Err(Errno::EINTR) => return Ok(Wakeup::Other),
            result => result?,
        };
        let Some(info) = self.pending.read_signal()? else { return Ok(Wakeup::Readable) };
        Ok(match Signal::try_from(info.ssi_signo.cast_signed())? {
            Signal::SIGCHLD => Wakeup::Other,
            signal => Wakeup::Signal {
                signal,
                is_from_keyboard: info.ssi_code == nix::libc::SI_KERNEL && signal != Signal::SIGHUP,
            },
        })
    }

    /// Reads all pending signals. Returns whether one of them ends a process.
    pub(super) fn take_pending(&self) -> nix::Result<bool> {
        let mut is_ending = false;
        while let Some(info) = self.pending.read_signal()? {
            is_ending |= info.ssi_signo != Signal::SIGCHLD as u32;
        }
        Ok(is_ending)
    }
}

fn is_ignored(signal: Signal) -> bool {
    let status = procfs::process::Process::myself().and_then(|it| it.status());
    status.is_ok_and(|it| (it.sigign >> (signal as u32 - 1)) & 1 == 1)
}

impl Drop for Signals {
    fn drop(&mut self) {
        // This fails only for an invalid mask.
        let _ = self.previous_mask.thread_set_mask();
    }
}
