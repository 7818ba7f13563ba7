//! Runs a user's command beside a sandbox: in its network, but with the user's terminal, files and identity.
//!
//! ```text
//! caller ─┬─ harness ── …         a session of its own, so Ctrl-C reaches only the command
//!         └─ reaper ── command    the command is in the caller's process group
//! ```
//!
//! The command stays outside the run's PID namespace, where a shell could not return the terminal to its parent.
//! So a subreaper ends its descendants, which also works where namespaces are refused.
//!
//! Everything here *requires* a single-threaded process.

mod network;
mod reaper;
mod signals;

use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::process::Command;

use anyhow::{Result, ensure};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, getpid, getppid, setsid};

pub use self::network::NetworkAccess;
use self::signals::{Signals, Wakeup};
use super::{assert_single_threaded, warden};

/// A forked process without a controlling terminal, which dies with its parent.
pub struct Background {
    process: Pid,
    signals: Signals,
}

impl Background {
    /// Forks. Returns `None` in the child.
    pub fn fork() -> Result<Option<Background>> {
        assert_single_threaded()?;
        let signals = Signals::block()?;
        let parent = getpid();
        if let Some(process) = warden::fork_single_threaded()? {
            return Ok(Some(Background { process, signals }));
        }
        set_pdeathsig(Signal::SIGKILL)?;
        ensure!(getppid() == parent, "the parent process has exited");
        setsid()?;
        Ok(None)
    }

    /// Waits until `source` is readable or closed. Returns false if a signal came first, which the child then gets.
    pub fn await_readable(&self, source: BorrowedFd<'_>) -> Result<bool> {
        loop {
            match self.signals.wait(&[source], None)? {
                Wakeup::Readable => return Ok(true),
                Wakeup::Signal { .. } => return Ok(self.interrupt().map(|()| false)?),
                Wakeup::Other => {}
            }
        }
    }

    /// Waits for the child, passes signals on to it, and returns its exit code.
    pub fn wait(self) -> Result<i32> {
        loop {
            match waitpid(self.process, Some(WaitPidFlag::WNOHANG))? {
                WaitStatus::StillAlive => {}
                status => return Ok(warden::exit_code(status, "the harness")),
            }
            if let Wakeup::Signal { .. } = self.signals.wait(&[], None)? {
                self.interrupt()?;
            }
        }
    }

    /// Sends SIGINT to the child.
    pub fn interrupt(&self) -> nix::Result<()> {
        kill(self.process, Signal::SIGINT)
    }
}

/// How a command has ended.
#[derive(Clone, Copy, Debug)]
pub struct Exit {
    /// Its exit code, as a shell reports it.
    pub code: u8,
    /// Whether it has failed after this process got a signal, such as from Ctrl-C or a CI server.
    pub is_cancelled: bool,
}

/// Runs `command` to its end.
///
/// All its descendants are killed when it exits, when this process dies, or when `lifeline` becomes readable.
pub fn run(
    command: &mut Command,
    network: Option<&NetworkAccess>,
    lifeline: BorrowedFd<'_>,
) -> Result<Exit> {
    assert_single_threaded()?;
    let signals = Signals::block()?;
    let (caller_lifeline, held_by_caller) = io::pipe()?;
    let Some(reaper) = warden::fork_single_threaded()? else {
        drop(held_by_caller);
        let lifelines = [lifeline, caller_lifeline.as_fd()];
        std::process::exit(reaper::run(command, network, &lifelines).into());
    };
    let mut was_signalled = false;
    loop {
        if let Some(code) = shell_code(waitpid(reaper, Some(WaitPidFlag::WNOHANG))?) {
            // A signal to the whole group may end the command before it is read here.
            was_signalled |= signals.take_pending()?;
            return Ok(Exit { code, is_cancelled: was_signalled && code != 0 });
        }
        if let Wakeup::Signal { signal, is_from_keyboard } = signals.wait(&[], None)? {
            was_signalled = true;
            // The terminal signals the command itself, which may handle Ctrl-C and go on.
            if !is_from_keyboard {
                kill(reaper, signal)?;
            }
        }
    }
}

/// Returns the exit code of a process that has ended, or 128 more than the signal that killed it.
fn shell_code(status: WaitStatus) -> Option<u8> {
    match status {
        WaitStatus::Exited(_, code) => Some(code as u8),
        WaitStatus::Signaled(_, signal, _) => Some(128 + signal as u8),
        _ => None,
    }
}
