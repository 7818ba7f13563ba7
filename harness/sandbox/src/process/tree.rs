//! Finds the processes below another one.
//!
//! Processes in PID namespaces below ours have ids in each of these. Those in ours are in the line
//! `NSpid`, which begins with the id that `/proc` shows.
//!
//! Any of them may have ended by the time that it is returned, so a node gets signals only through its `Scope`.

use std::collections::BTreeMap;
use std::fs;
use std::io;

use nix::unistd::Pid;
use procfs::process::{Process, all_processes};

use super::proc_stat::{directory_of, io_error};

/// A process, with ids as `/proc` shows them, except for `id`, which is that in our namespace.
struct Entry {
    parent: i32,
    id: Pid,
    /// How many PID namespaces it is in.
    depth: usize,
}

impl Entry {
    /// Takes the `NSpid` of a process, for an observer that is in `depth` PID namespaces.
    fn new(parent: i32, ids: &[i32], depth: usize) -> Option<Entry> {
        // A process that is reaped while its status is written has a parent, but the id 0.
        let id = ids.get(depth.checked_sub(1)?).filter(|id| **id > 0)?;
        Some(Entry { parent, id: Pid::from_raw(*id), depth: ids.len() })
    }
}

/// Returns the processes below `top`, parents before their children.
pub(crate) fn below(top: Pid) -> io::Result<Vec<Pid>> {
    search(top, false)
}

/// Returns the processes in the container whose outer process is `outer`: init, the commands that have joined it from
/// outside, and then the descendants of these.
pub(crate) fn in_container(outer: Pid) -> io::Result<Vec<Pid>> {
    search(outer, true)
}

/// Returns the processes that a pause of a container stops: all but init.
pub(super) fn pausable(outer: Pid) -> io::Result<Vec<Pid>> {
    Ok(in_container(outer)?.into_iter().skip(1).collect())
}

fn search(top: Pid, includes_joined: bool) -> io::Result<Vec<Pid>> {
    let own = Process::myself().and_then(|it| it.status()).map_err(io_error)?;
    let depth = own.nspid.unwrap_or_default().len();
    let entry = |process: Process| {
        // A process that has ended since the directory was read has no status.
        let status = process.status().ok()?;
        Some((process.pid, Entry::new(status.ppid, &status.nspid?, depth)?))
    };
    let entries: BTreeMap<_, _> =
        all_processes().map_err(io_error)?.flatten().filter_map(entry).collect();
    let shown = directory_of(top)?.file_name().and_then(|name| name.to_str()?.parse().ok());
    let mut known: Vec<i32> = Vec::from_iter(shown);
    let mut found = Vec::new();
    let mut next = 0;
    while let Some(&above) = known.get(next) {
        next += 1;
        for (&shown, entry) in entries.iter().filter(|(_, entry)| entry.parent == above) {
            known.push(shown);
            found.push(entry.id);
        }
        if includes_joined
            && next == 1
            && let Some(&init) = known.get(1)
        {
            for shown in joined(&entries, init) {
                known.push(shown);
                found.push(entries[&shown].id);
            }
        }
    }
    Ok(found)
}

/// Returns the other processes in the PID namespace of `init` whose parents are outside it.
fn joined(entries: &BTreeMap<i32, Entry>, init: i32) -> Vec<i32> {
    let namespace = |shown: i32| fs::read_link(format!("/proc/{shown}/ns/pid")).ok();
    let own = namespace(init);
    let has_joined = |shown: &i32| {
        let entry = &entries[shown];
        entries.get(&entry.parent).is_some_and(|it| it.depth < entry.depth)
            && namespace(*shown) == own
    };
    entries.keys().copied().filter(|it| *it != init && own.is_some()).filter(has_joined).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::process::{Command, Stdio};

    use nix::unistd::getpid;

    use super::*;

    #[test]
    fn a_process_that_is_being_reaped_is_not_listed() {
        let id = |ids: [i32; 2]| Entry::new(7, &ids, 1).map(|it| it.id.as_raw());
        assert_eq!(id([9, 3]), Some(9));
        assert_eq!(id([0, 0]), None);
    }

    #[test]
    fn children_are_found_with_their_own() {
        let mut shell = Command::new("sh")
            .args(["-c", "sh -c 'echo; read line'; true"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let id = Pid::from_raw(shell.id().cast_signed());
        // Once it has written, both run.
        shell.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let found = below(getpid()).unwrap();
        let at = found.iter().position(|it| *it == id).expect("the shell is below this process");
        let [own] = below(id).unwrap()[..] else { panic!("the shell has one child") };
        assert!(found[at..].contains(&own), "{own} after {id} in {found:?}");
        drop(shell.stdin.take());
        shell.wait().unwrap();
    }
}
