//! Keeps the large files of a worker from one state to the next.
//!
//! Their times show whether a check has changed them, but not where. Once it has, the checks are recorded, so that
//! only the pages that they write must be restored.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use sandbox::disk::DataDirectory;
use sandbox::disk::recording::{RecorderOptions, Recording, Snapshot, WorkingCopy};

use crate::{Check, Outcome, STATE_DIR};

/// Less data than this is written again for each state.
pub(crate) const BYTES_MIN: u64 = 16 << 20;
/// Recording ends when this many checks in a row were slower than with a copy, as those that read all data are.
const SLOW_CHECKS_MAX: usize = 4;

pub(crate) struct LargeFiles {
    copy: WorkingCopy,
    recorder: RecorderOptions,
    /// The time of a state whose files were copied again.
    copy_time: Option<Duration>,
    /// The time of the last check before that.
    check_time: Duration,
    slow_checks: usize,
}

impl LargeFiles {
    pub(crate) fn new(recorder: RecorderOptions) -> LargeFiles {
        LargeFiles {
            copy: WorkingCopy::default(),
            recorder: RecorderOptions {
                intercepts_file_calls: false,
                only_contents: true,
                ..recorder
            },
            copy_time: None,
            check_time: Duration::ZERO,
            slow_checks: 0,
        }
    }

    /// Builds `files` in the directory `home` of a worker, and lets `run` check them.
    pub(crate) fn check(
        &mut self,
        home: &Path,
        files: &Snapshot,
        mut check: Check,
        run: &mut dyn FnMut(Check) -> Result<Outcome>,
    ) -> Result<Outcome> {
        let start = Instant::now();
        let data = home.join(DataDirectory::NAME);
        let copied_bytes = self
            .copy
            .replace(files, &data, &home.join(STATE_DIR))
            .context("failed to write a crash state")?;
        let copy_time = start.elapsed();
        let is_copied = copied_bytes >= BYTES_MIN;
        let saves_time =
            (is_copied || self.copy_time.is_some()) && self.slow_checks < SLOW_CHECKS_MAX;
        // On tmpfs, a store to a memory map may leave the file's times unchanged.
        if saves_time || statfs(home)?.filesystem_type() == TMPFS_MAGIC {
            check.recorder.get_or_insert_with(|| self.recorder.clone());
            check.timeout = None;
        }
        let recorder = check.recorder.clone();
        let outcome = run(check)?;
        if let Some(recorder) = recorder {
            self.copy.track(&files.after(Recording::open(&recorder.directory)?)?, &data)?;
        }
        if saves_time {
            let elapsed = start.elapsed();
            let is_slow = elapsed > *self.copy_time.get_or_insert(copy_time + self.check_time);
            self.slow_checks = if is_slow { self.slow_checks + 1 } else { 0 };
        } else {
            self.check_time = start.elapsed().saturating_sub(copy_time);
        }
        Ok(outcome)
    }
}
