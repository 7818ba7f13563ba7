//! Output that appears complete or not at all, and input that can be read twice.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Seek, Write};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use tempfile::TempPath;

use super::{progress_bar, refused};

/// Whether `path` stands for standard input or output.
pub(super) fn is_stdio(path: &Path) -> bool {
    path == Path::new("-")
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// A file that gets its name when it is committed, or a pipe or device.
pub(super) struct AtomicOutput {
    pub(super) writer: BufWriter<File>,
    /// The temporary name, which is removed when it is dropped, and the final one.
    names: Option<(TempPath, PathBuf)>,
    replaces: bool,
}

impl AtomicOutput {
    /// Refuses an existing file unless it `replaces` that.
    pub(super) fn create(path: &Path, replaces: bool) -> Result<AtomicOutput> {
        if !is_stdio(path) && path.is_file() && !replaces {
            return Err(refused(format!("{} exists: add --force to replace it", path.display())));
        }
        let open = || -> io::Result<_> {
            if is_stdio(path) {
                return Ok((io::stdout().as_fd().try_clone_to_owned()?.into(), None));
            }
            if path.exists() && !path.is_file() {
                return Ok((File::options().write(true).open(path)?, None));
            }
            let target = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
            let mut builder = tempfile::Builder::new();
            let file = builder.prefix("schism-").suffix(".partial").tempfile_in(parent(&target))?;
            let (file, temporary) = file.into_parts();
            Ok((file, Some((temporary, target))))
        };
        let (file, names) = open()
            .map_err(|error| refused(format!("failed to create {}: {error}", path.display())))?;
        Ok(AtomicOutput { writer: BufWriter::new(file), names, replaces })
    }

    /// Makes the file durable under its final name.
    pub(super) fn commit(mut self) -> io::Result<()> {
        self.writer.flush()?;
        let Some((temporary, path)) = self.names else { return Ok(()) };
        self.writer.get_ref().sync_all()?;
        if self.replaces { temporary.persist(&path) } else { temporary.persist_noclobber(&path) }?;
        File::open(parent(&path))?.sync_all()
    }
}

/// A file, or a temporary copy of a pipe.
pub(super) struct RereadableInput(File);

impl RereadableInput {
    pub(super) fn open(path: &Path) -> Result<RereadableInput> {
        let unreadable = |error| refused(format!("failed to read {}: {error}", path.display()));
        let mut pipe: Box<dyn Read> = match path {
            _ if is_stdio(path) => Box::new(io::stdin()),
            _ if path.is_dir() => return Err(unreadable(io::ErrorKind::IsADirectory.into())),
            _ if path.is_file() => {
                return File::open(path).map(RereadableInput).map_err(unreadable);
            }
            _ => Box::new(File::open(path).map_err(unreadable)?),
        };
        let copy = tempfile::tempfile().and_then(|mut it| io::copy(&mut pipe, &mut it).map(|_| it));
        copy.map(RereadableInput)
            .context("failed to copy the input to a temporary file; set TMPDIR")
    }

    /// Reads from the beginning, with a progress bar.
    pub(super) fn read(&self, activity: &'static str) -> io::Result<impl Read> {
        (&self.0).rewind()?;
        Ok(progress_bar(activity, self.0.metadata()?.len()).wrap_read(&self.0))
    }
}
