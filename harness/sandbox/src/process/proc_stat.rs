//! Reads from `/proc` the state of a process's threads, and how long it waited for a processor.
//!
//! If the sandbox could not mount its own `/proc`, the directories there have process ids of the
//! outer namespace. Then the process is found by the last number of its `NSpid` line, which is its
//! id in the innermost namespace, among the processes of our PID namespace.

use std::fs;
use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use itertools::Itertools as _;
use nix::unistd::{Pid, getpid};
use procfs::net::TcpState;
use procfs::process::{FDTarget, Process, Schedstat, all_processes};
use procfs::{FromRead as _, ProcError};

/// Returns one letter for each thread of `pid`, main thread first.
pub(crate) fn states(pid: Pid) -> io::Result<String> {
    let threads = process(pid)?.tasks().map_err(io_error)?.flatten();
    // A thread that has ended since the directory was read has no state.
    let states = threads.filter_map(|it| Some((it.tid, it.stat().ok()?.state)));
    let states: String = states.sorted().map(|(_, state)| state).collect();
    if states.is_empty() { Err(io::ErrorKind::NotFound.into()) } else { Ok(states) }
}

/// Returns how long the main thread of `pid` was ready to run but waited for a processor.
pub(super) fn waited(pid: Pid) -> io::Result<Duration> {
    thread_wait(&directory_of(pid)?)
}

/// Returns how long the thread with this directory in `/proc` was runnable but waited for a CPU.
pub(super) fn thread_wait(thread: &Path) -> io::Result<Duration> {
    let counts = Schedstat::from_file(thread.join("schedstat")).map_err(io_error)?;
    Ok(Duration::from_nanos(counts.run_delay))
}

/// Returns the wait status of a process that has ended, and that its parent has not reaped.
pub(super) fn zombie_status(pid: Pid) -> Option<ExitStatus> {
    process(pid).ok()?.stat().ok()?.exit_code.map(ExitStatus::from_raw)
}

/// Whether `pid` has a TCP socket that listens on `port`.
pub(crate) fn listens(pid: Pid, port: u16) -> bool {
    let Ok(process) = process(pid) else { return false };
    let open: Vec<_> = process.fd().into_iter().flatten().flatten().map(|it| it.target).collect();
    [process.tcp(), process.tcp6()].into_iter().flatten().flatten().any(|socket| {
        socket.state == TcpState::Listen
            && socket.local_address.port() == port
            && open.contains(&FDTarget::Socket(socket.inode))
    })
}

pub(crate) fn process(pid: Pid) -> io::Result<Process> {
    Process::new_with_root(directory_of(pid)?).map_err(io_error)
}

/// Converts an error, and keeps whether it means that the process has ended.
pub(crate) fn io_error(error: ProcError) -> io::Error {
    match error {
        ProcError::Io(error, _) => error,
        ProcError::NotFound(_) => io::Error::new(io::ErrorKind::NotFound, error),
        ProcError::PermissionDenied(_) => io::Error::new(io::ErrorKind::PermissionDenied, error),
        _ => io::Error::other(error),
    }
}

pub(crate) fn directory_of(pid: Pid) -> io::Result<PathBuf> {
    let ours = fs::read_link("/proc/self")?;
    if ours == Path::new(&getpid().to_string()) {
        return Ok(format!("/proc/{pid}").into());
    }
    let namespace = fs::read_link("/proc/self/ns/pid")?;
    let innermost_id = |process: &Process| process.status().ok()?.nspid?.pop();
    all_processes()
        .map_err(io_error)?
        .flatten()
        .map(|process| (PathBuf::from(format!("/proc/{}", process.pid)), process))
        .filter(|(path, _)| fs::read_link(path.join("ns/pid")).is_ok_and(|it| it == namespace))
        .find_map(|(path, process)| (innermost_id(&process) == Some(pid.as_raw())).then_some(path))
        .ok_or_else(|| io::ErrorKind::NotFound.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_process_shows_a_letter_for_each_thread() {
        let states = states(getpid()).unwrap();
        assert!(!states.is_empty() && !states.contains('T'), "{states}");
    }
}
