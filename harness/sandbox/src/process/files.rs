//! The open files of a process, and their limit.
//!
//! The kernel gives a new file the lowest free number, and refuses numbers that are not below the
//! soft limit. So a limit equal to the lowest free number prevents new files, and does not affect
//! open ones. It can be changed from outside while the process runs.
//!
//! Source: prlimit(2), proc_pid_fd(5), proc_pid_limits(5).

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};

use nix::unistd::Pid;
use procfs::process::LimitValue;
use rustix::process::{Resource, Rlimit, prlimit};

use super::proc_stat::{directory_of, io_error, process};

pub(super) fn open(pid: Pid) -> io::Result<BTreeSet<u64>> {
    let numbers = fs::read_dir(directory_of(pid)?.join("fd"))?;
    Ok(numbers.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect())
}

pub(super) fn lowest_free(open: &BTreeSet<u64>) -> u64 {
    let count = open.len() as u64;
    (0..=count).find(|number| !open.contains(number)).expect("one of `count + 1` numbers is free")
}

pub(super) fn limits(pid: Pid) -> io::Result<Rlimit> {
    let files = process(pid)?.limits().map_err(io_error)?.max_open_files;
    let number = |limit| match limit {
        LimitValue::Value(number) => Some(number),
        LimitValue::Unlimited => None,
    };
    Ok(Rlimit { current: number(files.soft_limit), maximum: number(files.hard_limit) })
}

/// Changes the soft limit, and leaves the hard limit as it is.
pub(super) fn set_soft_limit(pid: Pid, soft: Option<u64>) -> io::Result<()> {
    let process = rustix::process::Pid::from_raw(pid.as_raw()).ok_or(ErrorKind::InvalidInput)?;
    prlimit(Some(process), Resource::Nofile, Rlimit { current: soft, ..limits(pid)? })?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_process_whose_limit_is_the_lowest_free_number_opens_no_other_file() {
        // The script tries to open a file for each line of input, and prints whether it could.
        let script = "while read line; do (: < /dev/null) 2>/dev/null && echo yes || echo no; done";
        let mut shell = Command::new("sh")
            .args(["-c", script])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let (mut asks, answers) = (shell.stdin.take().unwrap(), shell.stdout.take().unwrap());
        let mut answers = BufReader::new(answers).lines();
        let mut can_open = || {
            writeln!(asks).unwrap();
            answers.next().unwrap().unwrap() == "yes"
        };
        assert!(can_open());
        let pid = Pid::from_raw(shell.id().cast_signed());
        let before = limits(pid).unwrap();
        set_soft_limit(pid, Some(lowest_free(&open(pid).unwrap()))).unwrap();
        assert!(!can_open());
        set_soft_limit(pid, before.current).unwrap();
        assert_eq!(limits(pid).unwrap(), before);
        assert!(can_open());
        drop(asks);
        shell.wait().unwrap();
    }
}
