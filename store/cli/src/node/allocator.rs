//! Restarts a node's process with settings for glibc's allocator, which reads them only when a process starts. So the
//! process sets them, and executes itself again.
//!
//! **Transparent huge pages.** For each request a node reads a dozen distant places in memory: memtable, Merkle trees,
//! packet buffers. With pages of 4 KiB most of these reads miss the TLB, and in a virtual machine the page walk itself
//! needs further translations. Many systems give huge pages only to programs that ask for them (`madvise`), as the
//! allocator does if `glibc.malloc.hugetlb` is set. This saves a tenth to a seventh of the CPU time of a write,
//! measured with three nodes on two cores. (Redis advises against transparent huge pages because of its forks; a node
//! never forks.)
//!
//! **Free memory is kept**, up to 64 MB in each arena of the allocator. The system clears a huge page before it hands
//! it out, which takes up to 2 ms in a virtual machine, and requests wait for that. By default the allocator returns
//! free memory early, and needs new pages again and again while a node copies records. It raises these limits by itself
//! up to the same values, but only after it has freed a large block.
//!
//! Nodes keep glibc's allocator: mimalloc is no faster with one request thread, and is slower while a node's
//! memory grows.

use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

const TUNABLES: &str = "GLIBC_TUNABLES";
/// The settings. A value set by the user is kept.
const SETTINGS: [(&str, u64); 3] = [
    // Asks for huge pages.
    ("glibc.malloc.hugetlb", 1),
    // Smaller blocks come from the heap, and larger ones from the system.
    ("glibc.malloc.mmap_threshold", 32 << 20),
    // Free memory at the end of the heap beyond this goes back to the system.
    ("glibc.malloc.trim_threshold", 64 << 20),
];
/// Environment variable that marks a process that was restarted. [`TUNABLES`] cannot serve as the mark: glibc removes
/// it for programs with set-user-ID or file capabilities, which would restart forever.
const RESTARTED: &str = "SCHISM_HUGE_PAGES";

/// Executes this program again with the settings, with the same process id and arguments. Returns if that was done
/// already or is not possible.
///
/// *Requires* that the process has no state yet, because all of it is lost.
pub(super) fn restart_with_tunables() {
    if env::var_os(RESTARTED).is_some() {
        return;
    }
    let Some(tunables) = tunables(env::var_os(TUNABLES)) else { return };
    // Not `/proc/self/exe`: tools such as `ps` show the last part of the executed path as the name of the process.
    let Some(program) = env::current_exe().ok().filter(|program| program.exists()) else { return };
    let mut arguments = env::args_os();
    let name = arguments.next().unwrap_or_else(|| program.clone().into());
    let mut command = Command::new(program);
    command.arg0(name).args(arguments).env(TUNABLES, tunables).env(RESTARTED, "1");
    // `exec` returns only if it failed. The node then runs with the defaults.
    let _ = command.exec();
}

/// Returns the tunables in `current` with the missing settings added, or `None` if `current` has a value for each.
fn tunables(current: Option<OsString>) -> Option<OsString> {
    let mut tunables = current.unwrap_or_default();
    let known = tunables.to_string_lossy().into_owned();
    let mut missing = SETTINGS.iter().filter(|(name, _)| !known.contains(name)).peekable();
    missing.peek()?;
    for (name, value) in missing {
        if !tunables.is_empty() {
            tunables.push(":");
        }
        tunables.push(format!("{name}={value}"));
    }
    Some(tunables)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_user_has_set_stays_and_is_asked_for_once() {
        let with =
            |current: &str| tunables(Some(current.into())).map(|it| it.into_string().unwrap());
        let kept = "glibc.malloc.mmap_threshold=33554432:glibc.malloc.trim_threshold=67108864";
        let all = tunables(None).unwrap();
        assert_eq!(all.to_str().unwrap(), format!("glibc.malloc.hugetlb=1:{kept}"));
        assert_eq!(tunables(Some(all)), None);
        assert_eq!(with("glibc.malloc.hugetlb=0"), Some(format!("glibc.malloc.hugetlb=0:{kept}")));
        let other = "glibc.malloc.check=1";
        assert_eq!(with(other), Some(format!("{other}:glibc.malloc.hugetlb=1:{kept}")));
    }
}
