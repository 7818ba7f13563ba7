//! Maps a range of user and group ids into the user namespace of a run.
//!
//! The invoking user is root there, and its subordinate ids follow from 1. Only a process outside the namespace may
//! write such a map.
//!
//! Source: `user_namespaces(7)`, subuid(5), newuidmap(1).

use std::fs;
use std::io::{self, PipeWriter, Read};
use std::ops::Range;
use std::process::Command;
use std::sync::OnceLock;

use itertools::Itertools as _;
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, getegid, geteuid};

use crate::isolation::warden::fork_single_threaded;

/// The highest id that ordinary images use. The kernel also reports it for an owner that is not mapped.
pub(crate) const NOBODY: u32 = 65534;

/// The user and group that started schism. It is set once this process expects to run containers.
static INVOKER: OnceLock<[u32; 2]> = OnceLock::new();

/// Asks for a range of ids in the sandbox that this process enters later. Returns the invoking user and group.
pub(crate) fn request() -> [u32; 2] {
    *INVOKER.get_or_init(|| [geteuid().as_raw(), getegid().as_raw()])
}

pub(crate) fn is_requested() -> bool {
    INVOKER.get().is_some()
}

/// Returns the ids of this process's user namespace. `kind` is `uid` or `gid`.
fn ranges(kind: &str) -> Vec<Range<u64>> {
    let range = |line: &str| {
        let numbers = line.split_whitespace().filter_map(|it| it.parse::<u64>().ok());
        numbers.collect_tuple().map(|(first, _, count)| first..first + count)
    };
    let map = fs::read_to_string(format!("/proc/self/{kind}_map")).unwrap_or_default();
    map.lines().filter_map(range).collect()
}

pub(crate) fn is_mapped(kind: &str, id: u32) -> bool {
    ranges(kind).iter().any(|it| it.contains(&u64::from(id)))
}

/// Returns the map of a child namespace that has the same ids as this one.
pub(super) fn identity_map(kind: &str) -> String {
    ranges(kind).iter().map(|it| format!("{0} {0} {1}", it.start, it.end - it.start)).join("\n")
}

/// A child process that stays outside the user namespace which its parent is about to create.
pub(crate) struct Mapper {
    child: Pid,
    waiting: PipeWriter,
}

impl Mapper {
    /// Returns `None` if no range was requested. *Requires* a single-threaded process.
    pub(crate) fn start() -> Option<Mapper> {
        let [uid, gid] = *INVOKER.get()?;
        let parent = fs::read_link("/proc/self").ok()?.display().to_string();
        let (mut unshared, waiting) = io::pipe().ok()?;
        if let Some(child) = fork_single_threaded().ok()? {
            return Some(Mapper { child, waiting });
        }
        drop(waiting);
        let _ = unshared.read_to_end(&mut Vec::new());
        let _ = write_map(&parent, "uid", uid).and_then(|()| write_map(&parent, "gid", gid));
        std::process::exit(0)
    }

    /// Writes the maps. Those that the machine refuses stay empty.
    pub(crate) fn finish(self) {
        drop(self.waiting);
        let _ = waitpid(self.child, None);
    }
}

fn write_map(process: &str, kind: &str, own: u32) -> io::Result<()> {
    if geteuid().is_root() && getegid().as_raw() == 0 {
        return fs::write(format!("/proc/{process}/{kind}_map"), identity_map(kind));
    }
    let table = fs::read_to_string(format!("/etc/sub{kind}"))?;
    // A static build cannot look up users of LDAP itself.
    let name = Command::new("id").arg("-un").output()?.stdout;
    let owners = [String::from_utf8_lossy(&name).trim().to_owned(), geteuid().to_string()];
    let mut command = Command::new(format!("new{kind}map"));
    command.args([process, "0", &own.to_string(), "1"]);
    let mut next = 1_u64;
    for line in table.lines().unique() {
        if let Some((owner, first, count)) = line.trim().split(':').collect_tuple()
            && owners.iter().any(|it| it == owner)
        {
            command.arg(next.to_string()).args([first, count]);
            next += count.parse::<u32>().map_or(0, u64::from);
        }
    }
    if next > u64::from(NOBODY) && command.output()?.status.success() {
        return Ok(());
    }
    Err(io::ErrorKind::PermissionDenied.into())
}
