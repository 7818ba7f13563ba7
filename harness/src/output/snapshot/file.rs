//! Reads and writes one snapshot: the golden file with which `--snapshot` compares a command's findings.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use results::Snapshot;
use store_cli::OutputGuard;

pub(super) struct SnapshotFile {
    pub(super) name: String,
    /// Absolute, because a replay may change the working directory.
    path: PathBuf,
    /// `None` if the file does not exist.
    pub(super) text: Option<String>,
}

impl SnapshotFile {
    /// Reads the snapshot, if it exists. Rejects other files, so that an update cannot overwrite a history or a suite.
    pub(super) fn open(path: &Path) -> Result<SnapshotFile> {
        let name = path.display().to_string();
        ensure!(!path.exists() || path.is_file(), "the snapshot {name} is not a regular file");
        let text = match decoding::read_text(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            text => Some(text.with_context(|| format!("failed to read the snapshot {name}"))?),
        };
        let is_snapshot =
            || text.as_deref().is_none_or(|text| text.trim().is_empty() || Snapshot::is_in(text));
        let guard = OutputGuard::default();
        guard.check_overwrite("--snapshot", path, "a snapshot of version 2", is_snapshot)?;
        let path = path.canonicalize().or_else(|_| std::path::absolute(path))?;
        Ok(SnapshotFile { name, path, text })
    }

    pub(super) fn write(&self, snapshot: &Snapshot) -> Result<()> {
        let write = || -> Result<()> {
            self.path.parent().map(std::fs::create_dir_all).transpose()?;
            Ok(results::write_atomically(&self.path, snapshot.to_string().as_bytes())?)
        };
        write().with_context(|| format!("failed to update the snapshot {}", self.name))
    }
}
