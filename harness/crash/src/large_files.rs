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

use crate::{Check, Outcome, STATE};

/// Less data than this is written again for each state.
pub(crate) const BYTES_MIN: u64 = 16 << 20;

pub(crate) struct LargeFiles {
    copy: WorkingCopy,
    recorder: RecorderOptions,
    /// The time of a state whose files were copied again.
    copy_time: Duration,
    /// How much time recording has saved over copying. A check that reads all data uses it up.
    saved_time: Duration,
}

impl LargeFiles {
    pub(crate) fn new(recorder: RecorderOptions) -> LargeFiles {
        LargeFiles {
            copy: WorkingCopy::default(),
            recorder,
            copy_time: Duration::ZERO,
            saved_time: Duration::ZERO,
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
            .replace(files, &data, &home.join(STATE))
            .context("failed to write a crash state")?;
        if copied_bytes >= BYTES_MIN && self.copy_time.is_zero() {
            self.copy_time = start.elapsed();
            self.saved_time = self.copy_time * 4;
        }
        // On tmpfs, a store to a memory map may leave the file's times unchanged.
        if !self.saved_time.is_zero() || statfs(home)?.filesystem_type() == TMPFS_MAGIC {
            check.recorder.get_or_insert_with(|| self.recorder.clone());
            check.timeout = None;
        }
        let recorder = check.recorder.clone();
        let outcome = run(check)?;
        if let Some(recorder) = recorder {
            self.copy.track(&files.after(Recording::open(&recorder.directory)?)?, &data)?;
            self.saved_time = (self.saved_time + self.copy_time).saturating_sub(start.elapsed());
        }
        Ok(outcome)
    }
}
