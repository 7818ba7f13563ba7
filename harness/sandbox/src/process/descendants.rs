//! Lists the descendants of a process with their CPU times, for measurements of load.

use std::time::Duration;

use itertools::Itertools as _;
use procfs::process::{Stat, all_processes};

/// Returns the processes below `top`. All ids are those that `/proc` shows.
pub fn descendants(top: i32) -> Vec<Stat> {
    let processes = all_processes().into_iter().flatten().filter_map(|it| it.ok()?.stat().ok());
    let mut children = processes.into_group_map_by(|it| it.ppid);
    let mut pending = children.remove(&top).unwrap_or_default();
    let mut found = Vec::new();
    while let Some(process) = pending.pop() {
        pending.extend(children.remove(&process.pid).unwrap_or_default());
        found.push(process);
    }
    found
}

/// Returns the CPU time of a process, and of the children that it has reaped.
pub fn cpu_time(process: &Stat) -> Duration {
    let ticks = process.utime + process.stime + (process.cutime + process.cstime).unsigned_abs();
    Duration::from_millis(ticks * 1000 / procfs::ticks_per_second())
}

#[cfg(test)]
mod tests {
    use procfs::process::Process;

    use super::*;

    #[test]
    fn the_cpu_time_of_a_process_includes_its_reaped_children() {
        let mut stat = Process::myself().unwrap().stat().unwrap();
        (stat.utime, stat.stime, stat.cutime, stat.cstime) = (1, 20, 300, 4000);
        assert_eq!(cpu_time(&stat), Duration::from_millis(43_210));
    }
}
