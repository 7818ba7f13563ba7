//! Runs a check in a process of its own, so that its peak memory can be measured.

use std::path::{Path, PathBuf};
use std::process::Command;

const RUNS: usize = 3;

/// The first argument of a process that checks one file.
pub(crate) const JUDGE: &str = "judge";

/// A temporary file that is removed on drop.
pub(crate) struct Removed(pub(crate) PathBuf);

impl Removed {
    pub(crate) fn new() -> Removed {
        Removed(std::env::temp_dir().join(format!("schism-check-{}", std::process::id())))
    }

    pub(crate) fn megabytes(&self) -> u64 {
        std::fs::metadata(&self.0).expect("it was written").len() / 1_000_000
    }
}

impl Drop for Removed {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Checks `file` several times. Returns the seconds, the seconds of reading, the megabytes and the
/// verdict of the median run.
pub(crate) fn median_run(file: &Path) -> [String; 4] {
    let mut runs: Vec<[String; 4]> = (0..RUNS).map(|_| run(file)).collect();
    runs.sort_by(|a, b| a[0].len().cmp(&b[0].len()).then(a[0].cmp(&b[0])));
    runs.swap_remove(RUNS / 2)
}

fn run(file: &Path) -> [String; 4] {
    let program = std::env::current_exe().expect("a process knows its program");
    let output = Command::new(program).arg(JUDGE).arg(file).output().expect("it can be run again");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    let words: Vec<String> = said.trim().splitn(4, ' ').map(str::to_owned).collect();
    words.try_into().unwrap_or_else(|words| panic!("four words, not {words:?}: {output:?}"))
}

/// Returns the peak memory of this process, in megabytes.
pub(crate) fn memory() -> u64 {
    memory_of(std::process::id()).expect("Linux reports the peak of a running process")
}

/// Returns the peak memory of a running process, in megabytes.
pub(crate) fn memory_of(process: u32) -> Option<u64> {
    Some(kilobytes_of(process)? / 1_000)
}

/// Returns the peak memory of a running process, in kilobytes.
pub(crate) fn kilobytes_of(process: u32) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kibibytes: u64 = line.trim().trim_end_matches(" kB").parse().ok()?;
    Some(kibibytes * 1024 / 1_000)
}

/// Returns the load of the machine.
pub(crate) fn load() -> String {
    let load = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    load.split_whitespace().next().unwrap_or("unknown").to_owned()
}
