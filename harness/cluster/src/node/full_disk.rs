//! Tracks a process that has outlived a full disk.
//!
//! A server may exit when a write fails, and may take a while to do so. So an exit soon after the space was freed is no
//! crash, and the node is started again, as its operator would. A later exit is a crash like any other.

use std::time::Duration;

use anyhow::Result;
use plan::fault::FilePattern;
use sandbox::disk::{DiskFaultCounts, FileOperation};
use tokio::time::Instant;

use super::Node;
use crate::instance::MachineRequest;

/// How long after the end of a full disk an exit is still attributed to it.
const EXIT_GRACE: Duration = Duration::from_secs(10);

/// The end of the last full disk that made an operation of the current process fail.
pub(super) struct FreedSpace {
    at: Instant,
    /// The end of the grace period, which does not run while the process is paused.
    grace_end: Instant,
    paused_at: Option<Instant>,
    /// The counts of injected disk faults, and of all writes, at that time.
    fault_counts: DiskFaultCounts,
    writes: u64,
}

impl Node {
    /// Records that the disk, which was full, has space again.
    pub fn record_freed_space(&mut self) -> Result<()> {
        let (fault_counts, writes) = (self.disk_fault_counts()?, self.count_writes()?);
        let (at, grace_end) = (Instant::now(), Instant::now() + EXIT_GRACE);
        self.freed_space =
            Some(FreedSpace { at, grace_end, paused_at: None, fault_counts, writes });
        Ok(())
    }

    /// Returns when the last full disk ended, if the running process has seen one.
    pub fn outlived_full_disk_at(&mut self) -> Option<Instant> {
        self.freed_space.as_ref().map(|freed| freed.at).filter(|_| self.is_running())
    }

    pub(crate) fn has_seen_full_disk(&self) -> bool {
        self.freed_space.is_some()
    }

    /// Stops the grace period while the process is paused.
    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        let Some(freed) = &mut self.freed_space else { return };
        freed.grace_end += freed.paused_at.map_or_default(|time| time.elapsed());
        freed.paused_at = is_paused.then(Instant::now);
    }

    /// Whether the running process has seen a full disk, and has written to it since.
    pub fn has_resumed_writing(&mut self) -> Result<bool> {
        let Some(FreedSpace { writes, .. }) = self.freed_space else { return Ok(false) };
        Ok(self.is_running() && self.count_writes()? > writes)
    }

    /// Returns whether a fault has made a file operation of this process fail, so that the process may exit.
    pub(crate) fn has_disk_failed(&mut self) -> Result<bool> {
        let expired = self.freed_space.as_ref().filter(|freed| Instant::now() > freed.grace_end);
        let baseline = expired.map_or(self.fault_counts_at_start, |freed| freed.fault_counts);
        Ok(self.disk_fault_counts()?.failures() > baseline.failures())
    }

    /// Whether the process has exited for a full disk that has space again. No fault is left to restart it.
    /// *Requires* that the exit was classified as [`BadDisk`](super::ExpectedExit::BadDisk).
    pub(crate) fn has_exited_late(&mut self) -> Result<bool> {
        let Some(FreedSpace { fault_counts, .. }) = self.freed_space else { return Ok(false) };
        Ok(self.has_disk_failed()?
            && self.disk_fault_counts()?.failures() == fault_counts.failures())
    }

    fn count_writes(&mut self) -> Result<u64> {
        let writes = FilePattern::new(vec![FileOperation::Write], /* files */ String::new());
        self.runner.request(MachineRequest::CountFileOperations(writes))
    }
}
