//! Aborts a run when the real disk that holds the run directory is full, so that the servers are not blamed for it.
//!
//! Free space alone is not a reliable sign: a server that preallocates a large file fails while some is left. So when
//! space is low, `ENOSPC` in a node's log also counts, unless a fault may have injected that error.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::{Reason, Undecided};
use nix::sys::statvfs::statvfs;
use tokio::time::Instant;

use super::Cluster;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Below this much free space, `ENOSPC` in a log means a full disk. Above it, the cause may be the server's own quota.
const LOW_SPACE_BYTES: u64 = 1 << 30;
/// A disk that refuses a write of this size is full.
const TEST_WRITE_BYTES: usize = 256 << 10;
/// How `ENOSPC` appears in logs, in lower case.
const ENOSPC_MESSAGES: [&str; 4] = ["no space left", "enospc", "storagefull", "disk is full"];

/// The disk with the run directory is full.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}. {}", self.unknown_reason(), Reason::ResultsDiskFull.remedy())]
pub struct DiskFull {
    directory: PathBuf,
    /// How the full disk was detected.
    evidence: String,
}

impl DiskFull {
    /// Returns a `DiskFull` if the cause of `error` is a failed write to a full disk. It keeps the error's text.
    pub fn from_error(error: &anyhow::Error, directory: &Path) -> Option<DiskFull> {
        let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
        let evidence = error.to_string();
        causes.any(is_out_of_space).then(|| DiskFull { directory: directory.to_owned(), evidence })
    }

    /// Returns this error as a reason for the verdict `Unknown`.
    pub fn unknown_reason(&self) -> Undecided {
        let DiskFull { directory, evidence } = self;
        Reason::ResultsDiskFull
            .because(format!("the disk with {} is full: {evidence}", directory.display()))
    }
}

fn is_out_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// Watches the disk with the run directory.
#[derive(Default)]
pub struct DiskSpaceWatch {
    directory: PathBuf,
    checked_at: Option<Instant>,
    scanned_log_bytes: BTreeMap<String, u64>,
    full: Option<DiskFull>,
}

impl DiskSpaceWatch {
    pub(super) fn new(directory: &Path) -> DiskSpaceWatch {
        DiskSpaceWatch { directory: directory.to_owned(), ..DiskSpaceWatch::default() }
    }

    /// Returns the error, if a check has found the disk full.
    pub fn full(&self) -> Option<&DiskFull> {
        self.full.as_ref()
    }

    /// Returns the free bytes, or 0 if no inode is free. `None` if the file system does not count them.
    fn free_bytes(&self) -> Option<u64> {
        let disk = statvfs(&self.directory).ok().filter(|disk| disk.blocks() > 0)?;
        let lacks_inodes = disk.files() > 0 && disk.files_available() == 0;
        let bytes = disk.blocks_available().saturating_mul(disk.fragment_size());
        Some(if lacks_inodes { 0 } else { bytes })
    }

    /// Whether a test write fails for lack of space. Zero free bytes do not prove that: root can use reserved blocks.
    fn refuses_write(&self) -> bool {
        let file = tempfile::tempfile_in(&self.directory);
        file.and_then(|mut file| file.write_all(&vec![1; TEST_WRITE_BYTES]))
            .is_err_and(|error| is_out_of_space(&error))
    }
}

impl Cluster {
    /// Fails if the disk is full, or was at an earlier call. Unless `is_urgent`, checks once per `POLL_INTERVAL`.
    pub(super) fn check_space(&mut self, is_urgent: bool) -> Result<(), DiskFull> {
        let is_due = is_urgent
            || self.disk_space.checked_at.is_none_or(|last| last.elapsed() >= POLL_INTERVAL);
        if is_due && self.disk_space.full.is_none() {
            self.disk_space.checked_at = Some(Instant::now());
            let directory = self.disk_space.directory.clone();
            self.disk_space.full =
                self.detect_full_disk().map(|evidence| DiskFull { directory, evidence });
        }
        self.disk_space.full.clone().map_or(Ok(()), Err)
    }

    fn detect_full_disk(&mut self) -> Option<String> {
        let free_bytes = self.disk_space.free_bytes().filter(|free| *free < LOW_SPACE_BYTES)?;
        if free_bytes < TEST_WRITE_BYTES as u64 && self.disk_space.refuses_write() {
            return Some("it has no free space".to_owned());
        }
        let mut complaining_node = None;
        for (name, node) in self.nodes.iter().filter(|(_, node)| !node.runner.is_remote()) {
            let length = node.log_length();
            let start =
                self.disk_space.scanned_log_bytes.insert(name.clone(), length).unwrap_or_default();
            if length != start {
                let text = node.log_since(start).to_ascii_lowercase();
                let reports_full = ENOSPC_MESSAGES.iter().any(|message| text.contains(message));
                complaining_node = complaining_node.or(reports_full.then(|| name.clone()));
            }
        }
        let node_name = complaining_node?;
        // An `ENOSPC` injected into any node explains the message, because a node may log its peer's error.
        let is_injected = self
            .nodes
            .values_mut()
            .any(|node| node.disk_fault_counts().is_ok_and(|counts| counts.full > 0));
        let free_mib = free_bytes >> 20;
        (!is_injected).then(|| {
            format!("{node_name} has logged that it has no space, and {free_mib} MiB are free")
        })
    }
}
