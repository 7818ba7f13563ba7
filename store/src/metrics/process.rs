//! Resources used by this process, under the standard names of Prometheus clients.
//!
//! They are read on request. Values that the operating system does not report are left out, because
//! a zero would be wrong.
//! Sources: proc(5), getrusage(2); Prometheus, "Writing client libraries", process metrics.

use std::fs;
use std::time::Duration;

use nix::sys::resource::{Resource, UsageWho, getrlimit, getrusage};
use nix::sys::time::TimeVal;

use super::{Metric, Section, Unit};

/// Resources used by this process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Process {
    /// Resident memory.
    pub resident_bytes: Option<u64>,
    /// Mapped memory.
    pub virtual_bytes: Option<u64>,
    /// Open file descriptors.
    pub open_files: Option<usize>,
    /// The limit of open file descriptors.
    pub max_files: Option<u64>,
    /// CPU time in user and system mode.
    pub cpu: Option<Duration>,
}

impl Process {
    /// Reads the current values.
    pub fn read() -> Process {
        let pages = procfs::process::Process::myself().and_then(|it| it.statm()).ok();
        let usage = getrusage(UsageWho::RUSAGE_SELF).ok();
        Process {
            resident_bytes: pages.map(|it| it.resident * procfs::page_size()),
            virtual_bytes: pages.map(|it| it.size * procfs::page_size()),
            open_files: open_files(),
            max_files: getrlimit(Resource::RLIMIT_NOFILE).ok().map(|(soft, _)| soft),
            cpu: usage.map(|it| lasting(it.user_time()) + lasting(it.system_time())),
        }
    }

    /// Converts the values to metrics.
    pub fn metrics(&self) -> Vec<Metric> {
        let resident = self.resident_bytes.map(|bytes| {
            Metric::gauge("process_resident_memory", "Resident memory size.")
                .unit(Unit::Bytes)
                .reads(bytes)
                .shown(Section::Memory, "used_memory_rss")
        });
        let mapped = self.virtual_bytes.map(|bytes| {
            Metric::gauge("process_virtual_memory", "Virtual memory size.")
                .unit(Unit::Bytes)
                .reads(bytes)
        });
        let open = self.open_files.map(|open| {
            let help = "Open file descriptors.";
            let metric = Metric::gauge("process_open_fds", help).reads(open);
            metric.shown(Section::Server, "process_open_files")
        });
        let limit = self.max_files.map(|limit| {
            Metric::gauge("process_max_fds", "Maximum number of open file descriptors.")
                .reads(limit)
        });
        let cpu = self.cpu.map(|cpu| {
            let help = "Total user and system CPU time.";
            Metric::counter("process_cpu", help).unit(Unit::Seconds).reads(cpu)
        });
        [resident, mapped, open, limit, cpu].into_iter().flatten().collect()
    }
}

/// Counts the open descriptors. Since Linux 6.2 that is the size of their directory. Listing it takes 0.7 ms
/// for a thousand descriptors, which slows `INFO` down on a node with many clients.
fn open_files() -> Option<usize> {
    const DIRECTORY: &str = "/proc/self/fd";
    match fs::metadata(DIRECTORY).ok()?.len() {
        // Listing the directory opens one descriptor itself.
        0 => Some(fs::read_dir(DIRECTORY).ok()?.count() - 1),
        open => open.try_into().ok(),
    }
}

fn lasting(time: TimeVal) -> Duration {
    Duration::from_secs(time.tv_sec().unsigned_abs())
        + Duration::from_micros(time.tv_usec().unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_taken_something_of_everything() {
        let held: Vec<fs::File> = (0..32).map(|_| fs::File::open("/dev/null").unwrap()).collect();
        let Process { resident_bytes, virtual_bytes, open_files, max_files, cpu } = Process::read();
        assert!(resident_bytes > Some(0) && virtual_bytes >= resident_bytes);
        assert!(open_files > Some(held.len()), "{open_files:?}");
        assert!(max_files.is_some_and(|limit| limit > open_files.unwrap() as u64));
        assert!(cpu.is_some());
    }

    #[test]
    fn what_is_not_known_is_left_out() {
        assert_eq!(Process::default().metrics(), []);
        assert_eq!(Process { max_files: Some(1), ..Process::default() }.metrics().len(), 1);
    }
}
