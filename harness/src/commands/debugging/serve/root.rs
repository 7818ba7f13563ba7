//! The directory that `schism serve` shows. Every requested path is resolved here, to prevent path traversal.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use results::RunDirectory;

#[derive(Debug)]
pub(super) struct DocumentRoot {
    /// The path as given on the command line.
    pub(super) name: String,
    /// The absolute path, with all symbolic links resolved.
    pub(super) path: PathBuf,
}

impl DocumentRoot {
    pub(super) fn open(directory: &Path) -> Result<DocumentRoot> {
        RunDirectory::open(directory).context("failed to serve runs")?;
        let name = directory.display().to_string();
        let path = directory.canonicalize().with_context(|| format!("failed to open {name}"))?;
        Ok(DocumentRoot { name, path })
    }

    /// Returns the real path of the file or directory at `relative`. Links such as `latest` are followed.
    ///
    /// Paths outside the root give `NotFound`, so that a request cannot learn whether they exist. Sockets, devices and
    /// pipes give `NotFound` too, because reading them may block forever.
    pub(super) fn resolve(&self, relative: impl AsRef<Path>) -> io::Result<PathBuf> {
        let real = self.path.join(relative).canonicalize().ok();
        let is_served =
            |path: &PathBuf| path.starts_with(&self.path) && (path.is_file() || path.is_dir());
        real.filter(is_served).ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}
