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

use nix::unistd::{Pid, getpid};

/// Returns one letter for each thread of `pid`, main thread first.
pub(crate) fn states(pid: Pid) -> io::Result<String> {
    let process = directory_of(pid)?;
    let mut threads: Vec<u32> = fs::read_dir(process.join("task"))?
        .filter_map(|thread| thread.ok()?.file_name().to_str()?.parse().ok())
        .collect();
    threads.sort_unstable();
    // A thread that has ended since the directory was read has no state.
    let read = |id: &u32| fs::read_to_string(process.join(format!("task/{id}/stat"))).ok();
    let states: String = threads.iter().filter_map(read).filter_map(|s| state_of(&s)).collect();
    if states.is_empty() { Err(io::ErrorKind::NotFound.into()) } else { Ok(states) }
}

/// Returns how long the main thread of `pid` was ready to run but waited for a processor.
pub(super) fn waited(pid: Pid) -> io::Result<Duration> {
    thread_wait(&directory_of(pid)?)
}

/// Returns how long the thread with this directory in `/proc` was runnable but waited for a CPU.
pub(super) fn thread_wait(thread: &Path) -> io::Result<Duration> {
    let counts = fs::read_to_string(thread.join("schedstat"))?;
    let waited = counts.split_whitespace().nth(1).and_then(|nanos| nanos.parse().ok());
    waited.map(Duration::from_nanos).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Returns the letter after the program's name, which is in parentheses and may contain any
/// character.
fn state_of(stat: &str) -> Option<char> {
    stat.rsplit_once(')')?.1.trim_start().chars().next()
}

/// Returns the wait status of a process that has ended, and that its parent has not reaped.
pub(super) fn zombie_status(pid: Pid) -> Option<ExitStatus> {
    const EXIT_CODE_FIELD: usize = 52;
    let stat = fs::read_to_string(directory_of(pid).ok()?.join("stat")).ok()?;
    // The third field follows the program's name.
    let status = stat.rsplit_once(')')?.1.split_whitespace().nth(EXIT_CODE_FIELD - 3)?;
    status.parse().ok().map(ExitStatus::from_raw)
}

/// Whether `pid` has a TCP socket that listens on `port`.
pub(crate) fn listens(pid: Pid, port: u16) -> bool {
    let Ok(process) = directory_of(pid) else { return false };
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    let open: Vec<_> = descriptors.filter_map(|it| it.path().read_link().ok()).collect();
    let sockets =
        ["net/tcp", "net/tcp6"].map(|it| fs::read_to_string(process.join(it)).unwrap_or_default());
    sockets.concat().lines().any(|line| {
        matches!(line.split_whitespace().collect::<Vec<_>>()[..], [_, local, _, "0A", _, _, _, _, _, inode, ..]
            if local.ends_with(&format!(":{port:04X}")) && open.contains(&format!("socket:[{inode}]").into()))
    })
}

/// Returns the directory of `pid` in `/proc`.
pub(crate) fn directory_of(pid: Pid) -> io::Result<PathBuf> {
    let ours = fs::read_link("/proc/self")?;
    if ours == Path::new(&getpid().to_string()) {
        return Ok(format!("/proc/{pid}").into());
    }
    let namespace = fs::read_link("/proc/self/ns/pid")?;
    fs::read_dir("/proc")?
        .filter_map(|entry| Some(entry.ok()?.path()))
        .filter(|path| fs::read_link(path.join("ns/pid")).is_ok_and(|theirs| theirs == namespace))
        .find(|path| {
            let status = fs::read_to_string(path.join("status")).unwrap_or_default();
            innermost_id(&status) == Some(pid.as_raw())
        })
        .ok_or_else(|| io::ErrorKind::NotFound.into())
}

fn innermost_id(status: &str) -> Option<i32> {
    let line = status.lines().find_map(|line| line.strip_prefix("NSpid:"))?;
    line.split_whitespace().last()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_named_like_a_state_does_not_confuse() {
        assert_eq!(state_of("42 (a) R (b)) T 1 42 42"), Some('T'));
        assert_eq!(state_of("garbage"), None);
    }

    #[test]
    fn the_innermost_id_is_the_last() {
        assert_eq!(innermost_id("Name:\tx\nNSpid:\t31337\t12\t3\n"), Some(3));
    }

    #[test]
    fn a_running_process_shows_a_letter_for_each_thread() {
        let states = states(getpid()).unwrap();
        assert!(!states.is_empty() && !states.contains('T'), "{states}");
    }
}
