//! Measures how long a server with many threads and processes waited for a CPU.
//!
//! Its main thread often only sleeps, and the sum over all threads would exceed the elapsed time. So
//! between two samples the thread that waited longest counts.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use nix::unistd::Pid;

use super::proc_stat::{directory_of, thread_wait};

/// The wait of each thread since its start, by its directory in `/proc`.
type Sample = BTreeMap<PathBuf, Duration>;

#[derive(Debug, Default)]
pub(super) struct ThreadWaits {
    last: Sample,
    total: Duration,
}

impl ThreadWaits {
    /// Samples all threads of `processes` that still exist, and returns the total so far.
    pub(super) fn sample(&mut self, processes: &[Pid]) -> Duration {
        let threads = |&pid| fs::read_dir(directory_of(pid).ok()?.join("task")).ok();
        let threads = processes.iter().filter_map(threads).flatten().flatten();
        self.add(
            threads.filter_map(|it| Some((it.path(), thread_wait(&it.path()).ok()?))).collect(),
        )
    }

    fn add(&mut self, sample: Sample) -> Duration {
        let before = |thread| self.last.get(thread).copied().unwrap_or_default();
        let waits = sample.iter().map(|(thread, wait)| wait.saturating_sub(before(thread)));
        self.total += waits.max().unwrap_or_default();
        self.last = sample;
        self.total
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_wait_between_two_samples_counts_also_after_its_thread_has_ended() {
        let mut waits = ThreadWaits::default();
        let mut add = |sample: &[(&str, u64)]| {
            let sample = sample.iter().map(|&(id, ms)| (id.into(), Duration::from_millis(ms)));
            waits.add(sample.collect()).as_millis()
        };
        assert_eq!(add(&[("main", 0), ("a", 40), ("b", 30)]), 40);
        assert_eq!(add(&[("main", 0), ("a", 45), ("b", 50)]), 60);
        assert_eq!(add(&[("main", 0), ("c", 7)]), 67);
    }
}
