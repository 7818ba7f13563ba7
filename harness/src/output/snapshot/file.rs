//! Reads and writes one snapshot: the golden file with which `--snapshot` compares a command's findings.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use results::Snapshot;
use store_cli::OutputGuard;

pub(super) struct SnapshotFile {
    pub(super) name: String,
    /// Absolute, because a replay may change the working directory. `name` is the path as the user wrote it.
    path: PathBuf,
    /// The contents when the file was opened, or `None` if it did not exist.
    pub(super) text: Option<String>,
}

impl SnapshotFile {
    /// Reads the snapshot, if it exists. Fails if `path` holds anything else, such as a history or a suite, because
    /// updating the snapshot would overwrite that.
    pub(super) fn open(path: &Path) -> Result<SnapshotFile> {
        let name = path.display().to_string();
        ensure!(!path.exists() || path.is_file(), "the snapshot {name} is not a regular file");
        let text = match decoding::read_text(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            text => Some(text.with_context(|| format!("failed to read the snapshot {name}"))?),
        };
        let is_snapshot =
            || text.as_deref().is_none_or(|text| text.trim().is_empty() || Snapshot::is_in(text));
        let kind = "a snapshot of version 2";
        OutputGuard::default().check_overwrite("--snapshot", path, kind, is_snapshot)?;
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
