//! The served directory. Every path of a request is resolved here, so that none leads out of it.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use results::RunDirectory;

/// The directory below which files are served.
#[derive(Debug)]
pub(super) struct DocumentRoot {
    /// As the user named it.
    pub(super) name: String,
    /// Absolute, and without links.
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
    /// What lies outside is reported as missing, so that a request does not learn whether it exists. So are sockets,
    /// devices and pipes, on which a read may wait forever.
    pub(super) fn resolve(&self, relative: impl AsRef<Path>) -> io::Result<PathBuf> {
        let real = self.path.join(relative).canonicalize().ok();
        let is_served = |it: &PathBuf| it.starts_with(&self.path) && (it.is_file() || it.is_dir());
        real.filter(is_served).ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}
