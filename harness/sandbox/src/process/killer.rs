//! Kills the processes of a container from any thread.

use std::io;
use std::sync::Weak;

use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::scope::Scope;
use super::tree;

/// Refers to the outer process of a container until that is reaped, after which its id may be reused.
#[derive(Clone, Debug, Default)]
pub struct Killer(pub(super) Weak<Scope>);

impl Killer {
    pub(crate) fn is_reaped(&self) -> bool {
        self.0.strong_count() == 0
    }

    /// Whether the container is running or paused.
    pub(crate) fn is_running(&self) -> bool {
        let outer = self.outer();
        outer.is_some_and(|pid| super::proc_stat::states(pid).is_ok_and(|it| it != "Z"))
    }

    /// Sends SIGKILL to every process in the container, and returns whether there was any. Afterwards none
    /// of them returns from a system call. Killing init alone has that effect only once init has run.
    pub fn kill_each(&self) -> io::Result<bool> {
        let mut killed = Vec::new();
        while let Some(outer) = self.outer() {
            let mut found = match tree::in_container(outer) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => break,
                found => found?,
            };
            found.retain(|process| !killed.contains(process));
            if found.is_empty() {
                break;
            }
            self.signal_each(&found, Signal::SIGKILL)?;
            killed.extend(found);
        }
        Ok(!killed.is_empty())
    }

    /// Sends `signal` to those of `receivers` that still belong to the node.
    pub(super) fn signal_each(&self, receivers: &[Pid], signal: Signal) -> io::Result<()> {
        self.0.upgrade().map_or(Ok(()), |scope| scope.signal_each(receivers, signal))
    }

    fn outer(&self) -> Option<Pid> {
        self.0.upgrade().map(|scope| scope.top())
    }
}
