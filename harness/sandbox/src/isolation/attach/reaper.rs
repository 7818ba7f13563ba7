//! The parent of a user's command. It adopts the command's orphans, and kills all descendants before it exits.
//!
//! It has a process group and a name of its own, so it outlives a SIGKILL to the caller's group or to `schism` by name.
//!
//! Source: `PR_SET_CHILD_SUBREAPER` in prctl(2).

use std::io::{self, ErrorKind, Write};
use std::os::fd::BorrowedFd;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::sys::prctl;
use nix::sys::signal::{SigSet, Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, getpid, setpgid};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetpgrp, tcsetattr, tcsetpgrp};

use super::signals::{Signals, Wakeup};
use super::{NetworkAccess, shell_code};
use crate::isolation::warden;
use crate::process::tree;

/// How long a command may take to exit after a signal, before it is killed.
const GRACE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The exit codes of a shell for a command that it cannot start.
const CANNOT_EXECUTE: u8 = 126;
const NOT_FOUND: u8 = 127;

/// Runs `command` until it exits or one of the `lifelines` closes. Returns its exit code.
pub(super) fn run(
    command: &mut Command,
    network: Option<&NetworkAccess>,
    lifelines: &[BorrowedFd<'_>],
) -> u8 {
    let terminal = Terminal::save();
    let result = start(command, network).and_then(|child| supervise(child, lifelines));
    kill_descendants();
    if let Some(terminal) = terminal {
        terminal.restore_if_abandoned();
    }
    result.unwrap_or_else(|error| report(&error, CANNOT_EXECUTE))
}

fn start(command: &mut Command, network: Option<&NetworkAccess>) -> Result<Pid> {
    // Outside the foreground group, using the terminal would stop this process.
    SigSet::from(Signal::SIGTTOU).thread_block()?;
    prctl::set_child_subreaper(true)?;
    prctl::set_name(c"reaper")?;
    let (mut gate, held_by_reaper) = io::pipe()?;
    if let Some(child) = warden::fork_single_threaded()? {
        setpgid(getpid(), getpid())?;
        return Ok(child);
    }
    // The command must start nothing while a signal to its group can still kill the reaper.
    drop(held_by_reaper);
    let _ = io::copy(&mut gate, &mut io::sink());
    let code = execute(command, network).unwrap_or_else(|error| report(&error, CANNOT_EXECUTE));
    std::process::exit(code.into())
}

/// Replaces this process. Returns only if that fails.
fn execute(command: &mut Command, network: Option<&NetworkAccess>) -> Result<u8> {
    if let Some(network) = network {
        network.join().context("failed to enter the cluster's network")?;
    }
    prctl::set_pdeathsig(Signal::SIGKILL)?;
    SigSet::empty().thread_set_mask()?;
    let error = command.exec();
    let code = if error.kind() == ErrorKind::NotFound { NOT_FOUND } else { CANNOT_EXECUTE };
    let program = command.get_program().to_string_lossy();
    Ok(report(&anyhow::anyhow!("failed to start {}: {error}", program.escape_debug()), code))
}

fn report(error: &anyhow::Error, code: u8) -> u8 {
    // There is no other place to report an error.
    let _ = writeln!(io::stderr(), "error: {error:#}");
    code
}

/// Waits for `child`. One that was asked to stop has not succeeded, whatever it returns.
fn supervise(child: Pid, lifelines: &[BorrowedFd<'_>]) -> Result<u8> {
    let signals = Signals::block()?;
    let signal = loop {
        if let Some(code) = warden::reap(child).and_then(shell_code) {
            return Ok(code);
        }
        match signals.wait(lifelines, None)? {
            Wakeup::Signal { signal, .. } => break signal,
            Wakeup::Readable => break Signal::SIGHUP,
            Wakeup::Other => {}
        }
    };
    kill(child, signal)?;
    let deadline = Instant::now() + GRACE;
    while warden::reap(child).is_none() && Instant::now() < deadline {
        signals.wait(&[], Some(POLL_INTERVAL))?;
    }
    Ok(128 + signal as u8)
}

/// Repeats until no child is left, because a process may fork meanwhile. One of another user cannot be killed.
fn kill_descendants() {
    while let Ok(status) = waitpid(None, Some(WaitPidFlag::WNOHANG)) {
        if status != WaitStatus::StillAlive {
            continue;
        }
        let descendants = tree::below(getpid()).unwrap_or_default();
        if descendants.iter().filter(|it| kill(**it, Signal::SIGKILL).is_ok()).count() == 0 {
            return;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

struct Terminal {
    foreground: rustix::process::Pid,
    modes: Termios,
}

impl Terminal {
    fn save() -> Option<Terminal> {
        let stdin = io::stdin();
        Some(Terminal { foreground: tcgetpgrp(&stdin).ok()?, modes: tcgetattr(&stdin).ok()? })
    }

    /// Takes the terminal back from a shell that was killed while it held it.
    fn restore_if_abandoned(&self) {
        let stdin = io::stdin();
        let holder = tcgetpgrp(&stdin).map(|it| Pid::from_raw(it.as_raw_nonzero().get()));
        if holder.is_ok_and(|group| killpg(group, None).is_err()) {
            // The caller's group may be gone as well.
            let _ = tcsetpgrp(&stdin, self.foreground);
            let _ = tcsetattr(&stdin, OptionalActions::Now, &self.modes);
        }
    }
}
