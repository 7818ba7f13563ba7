//! Sends signals to the processes of one node, and to no others.
//!
//! An id from a listing of `/proc` proves nothing: its process may have ended, and another may have the id now. So
//! each receiver is first pinned by a pidfd, then checked to belong to the node, and then signalled through that
//! pidfd. If it ends in between, the signal reaches no process. Ids below 1, which `kill(2)` takes for process groups
//! or all processes, cannot be pinned.
//!
//! Source: `pidfd_open(2)`, `pidfd_send_signal(2)`.

use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use rustix::io::Errno;
use rustix::process::{PidfdFlags, kill_process, pidfd_open, pidfd_send_signal};

use super::proc_stat::directory_of;
use super::thread::read_field;

/// A process, its descendants, and the processes that have joined the PID namespace of its children.
#[derive(Debug)]
pub(super) struct Scope {
    top: Pinned,
}

/// A reference to a process that never passes to a later one with the same id.
#[derive(Debug)]
struct Pinned {
    id: rustix::process::Pid,
    /// `None` before Linux 5.3. There the id could be reused between the check and the signal.
    pidfd: Option<OwnedFd>,
}

impl Scope {
    /// *Requires* that `top` is a child that was not reaped.
    pub(super) fn of(top: Pid) -> io::Result<Scope> {
        Ok(Scope { top: Pinned::open(top)?.ok_or(Errno::SRCH)? })
    }

    pub(super) fn top(&self) -> Pid {
        self.top.id()
    }

    /// Sends `signal` to those of `receivers` that exist and are in this scope.
    pub(super) fn signal_each(&self, receivers: &[Pid], signal: Signal) -> io::Result<()> {
        for &receiver in receivers {
            if let Some(process) = Pinned::open(receiver)?.filter(|it| self.contains(it)) {
                process.signal(signal)?;
            }
        }
        Ok(())
    }

    fn contains(&self, process: &Pinned) -> bool {
        let Some(top) = self.top.directory() else { return false };
        let own_namespace = fs::read_link(top.join("ns/pid")).ok();
        let namespace = fs::read_link(top.join("ns/pid_for_children")).ok();
        let namespace = namespace.filter(|it| own_namespace.as_ref().is_some_and(|own| own != it));
        let is_inside =
            process.directory().is_some_and(|it| descends(&it, &top, namespace.as_deref()));
        // Once it is reaped, `top` may be the directory of another process.
        is_inside && self.top.directory().is_some()
    }
}

/// Whether `process` or an ancestor is `top`, or is in `namespace`. Processes are given as their directories.
fn descends(process: &Path, top: &Path, namespace: Option<&Path>) -> bool {
    let is_in = |namespace| fs::read_link(process.join("ns/pid")).is_ok_and(|it| it == namespace);
    if process == top || namespace.is_some_and(is_in) {
        return true;
    }
    let read_parent = || read_field(&process.join("status"), "PPid:");
    while let Some(parent) = read_parent() {
        let is_inside = descends(&Path::new("/proc").join(&parent), top, namespace);
        // Otherwise the parent has ended meanwhile, and the answer may be about a later process with its id.
        if read_parent() == Some(parent) {
            return is_inside;
        }
    }
    false
}

impl Pinned {
    /// Returns `None` unless `id` is that of a process.
    fn open(id: Pid) -> io::Result<Option<Pinned>> {
        let Some(id) = rustix::process::Pid::from_raw(id.as_raw().max(0)) else { return Ok(None) };
        match pidfd_open(id, PidfdFlags::empty()) {
            Ok(pidfd) => Ok(Some(Pinned { id, pidfd: Some(pidfd) })),
            // The last two mean that a thread has the id now.
            Err(Errno::SRCH | Errno::INVAL | Errno::NOENT) => Ok(None),
            // Seccomp filters that predate the call answer with EPERM.
            Err(Errno::NOSYS | Errno::PERM) => Ok(Some(Pinned { id, pidfd: None })),
            Err(errno) => Err(errno.into()),
        }
    }

    fn id(&self) -> Pid {
        Pid::from_raw(self.id.as_raw_nonzero().get())
    }

    /// Returns its directory in `/proc`, or `None` once it is reaped.
    fn directory(&self) -> Option<PathBuf> {
        let Some(pidfd) = &self.pidfd else { return directory_of(self.id()).ok() };
        let info = PathBuf::from(format!("/proc/self/fdinfo/{}", pidfd.as_raw_fd()));
        let shown = read_field(&info, "Pid:").filter(|it| it != "-1")?;
        Some(Path::new("/proc").join(shown))
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        let signal = rustix::process::Signal::from_named_raw(signal as i32).ok_or(Errno::INVAL)?;
        let sent = match &self.pidfd {
            Some(pidfd) => pidfd_send_signal(pidfd, signal),
            None => kill_process(self.id, signal),
        };
        match sent {
            Err(Errno::SRCH) => Ok(()),
            sent => Ok(sent?),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::{Child, Command, Stdio};

    use super::*;

    /// Starts a shell that exits with the status of its child, and returns it with the ids of both.
    fn shell_with_child() -> (Child, [Pid; 2]) {
        let mut command = Command::new("sh");
        command.args(["-c", "sh -c 'echo $$; read line; exit 0'; exit $?"]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut shell = command.spawn().unwrap();
        let line = BufReader::new(shell.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let ids = [shell.id().cast_signed(), line.parse().unwrap()];
        (shell, ids.map(Pid::from_raw))
    }

    #[test]
    fn only_the_processes_of_a_scope_are_signalled() {
        let (mut node, [top, server]) = shell_with_child();
        let (mut neighbour, outside) = shell_with_child();
        let scope = Scope::of(top).unwrap();
        scope.signal_each(&[outside[0], outside[1], server], Signal::SIGKILL).unwrap();
        assert_eq!(node.wait().unwrap().code(), Some(128 + 9));
        assert_eq!(neighbour.wait().unwrap().into_raw(), 0);
    }

    #[test]
    fn the_ids_of_process_groups_and_of_all_processes_cannot_be_pinned() {
        for id in [0, -1, -2, i32::MIN] {
            assert!(Pinned::open(Pid::from_raw(id)).unwrap().is_none(), "{id}");
        }
    }

    #[test]
    fn a_scope_is_empty_once_another_process_has_the_id_of_its_top() {
        let (mut node, [top, _]) = shell_with_child();
        let mut scope = Scope::of(top).unwrap();
        node.wait().unwrap();
        let (mut successor, ids) = shell_with_child();
        scope.top.id = rustix::process::Pid::from_child(&successor);
        scope.signal_each(&ids, Signal::SIGKILL).unwrap();
        assert_eq!(successor.wait().unwrap().into_raw(), 0);
    }
}
