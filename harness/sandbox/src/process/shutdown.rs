//! Delivers the stop signal, also to a server behind a wrapper such as `sh -c`.
//!
//! The wrapper gets the signal first, because it may know how to stop its server. If the wrapper exits, the container's
//! init would exit too, and the kernel would kill the server. So init is paused until the server has ended.

use std::time::Duration;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use tokio::time::{Instant, timeout};

use super::proc_stat::{self, directory_of, listens};
use super::{ExitEvidence, Killer, NodeProcess, ProcessError, tree};

/// How long a shell has to pass the signal on. It runs no trap while it waits for a foreground command.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(2);

/// The shutdown of a server that is not the first process of its container.
pub struct WrappedShutdown {
    node: Killer,
    init: Pid,
    wrapper: Pid,
    server: Pid,
    port: u16,
    began: Instant,
    /// `None` once it was sent to the server.
    signal: Option<Signal>,
    /// How the server ended, unless its wrapper has collected that.
    pub exit: Option<ExitEvidence>,
}

impl NodeProcess {
    /// Sends `signal`, and SIGKILL if the process has not ended after `deadline`. A paused process is continued,
    /// so that it can handle the signal.
    pub async fn stop(
        &mut self,
        signal: Signal,
        deadline: Duration,
    ) -> Result<ExitEvidence, ProcessError> {
        self.begin_shutdown(signal, None)?;
        match timeout(deadline, self.wait()).await {
            Ok(exit) => exit,
            Err(_) => self.kill().await,
        }
    }

    /// Sends `signal`. If a wrapper has started the server on `port`, the caller must advance the result.
    pub fn begin_shutdown(
        &mut self,
        signal: Signal,
        port: Option<u16>,
    ) -> Result<Option<WrappedShutdown>, ProcessError> {
        if !self.is_running()? {
            return Ok(None);
        }
        let wrapped = port.and_then(|port| {
            let processes = tree::below(self.pid).ok()?;
            let [init, wrapper, ..] = processes[..] else { return None };
            let server =
                processes.into_iter().find(|it| listens(*it, port)).filter(|it| *it != wrapper)?;
            self.killer().signal_each(&[init], Signal::SIGSTOP).ok()?;
            Some(WrappedShutdown {
                node: self.killer(),
                init,
                wrapper,
                server,
                port,
                began: Instant::now(),
                signal: Some(signal),
                exit: None,
            })
        });
        self.signal("terminate", signal)?;
        self.signal("resume", Signal::SIGCONT)?;
        Ok(wrapped)
    }
}

impl WrappedShutdown {
    /// Signals the server if its wrapper does not.
    pub fn advance(&mut self) {
        if has_ended(self.server) {
            self.exit = self.exit.or_else(|| proc_stat::zombie_status(self.server).map(Into::into));
            // This fails once init has ended.
            let _ = self.node.signal_each(&[self.init], Signal::SIGCONT);
            return;
        }
        let is_overdue = self.began.elapsed() > FORWARD_TIMEOUT && is_shell(self.wrapper);
        // A server that has closed its port is shutting down, and a second signal might abort that.
        if (is_overdue || has_ended(self.wrapper)) && listens(self.server, self.port) {
            self.signal.take_if(|signal| self.node.signal_each(&[self.server], *signal).is_ok());
        }
    }
}

fn has_ended(pid: Pid) -> bool {
    proc_stat::states(pid).unwrap_or_default().chars().all(|state| state == 'Z')
}

fn is_shell(pid: Pid) -> bool {
    let program = directory_of(pid).and_then(|it| it.join("exe").read_link()).unwrap_or_default();
    ["sh", "ash", "bash", "dash", "ksh", "zsh", "busybox"].iter().any(|it| program.ends_with(it))
}
