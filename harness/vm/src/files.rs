//! The files of the host that the guest reads.
//!
//! A recording keeps copies of small data files and scripts, because some of them change all the time, such as the
//! cache of the dynamic linker. Of programs, libraries and large files it keeps only the digest.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use nix::libc::{S_IFDIR, S_IFLNK, S_IFREG};

use crate::format::{COPIES, Digests, digest_file};
use crate::protocol::Attributes;

const COPY_BYTES_MAX: u64 = 1 << 20;
const NAMED_FILES_MAX: usize = 5;

pub(crate) struct Files {
    copies: PathBuf,
    pub(crate) sources: BTreeMap<String, Source>,
}

/// Where the recorded content of a file is now.
pub(crate) struct Source {
    pub(crate) path: PathBuf,
    pub(crate) digest: String,
    /// Those that it had when the digest was computed.
    pub(crate) attributes: Attributes,
}

impl Source {
    fn read(path: &Path) -> io::Result<Source> {
        let path = path.canonicalize()?;
        let attributes = Attributes::of(&path)?;
        if attributes.file_type() != S_IFREG {
            return Err(io::Error::other("it is no regular file"));
        }
        Ok(Source { digest: digest_file(&path)?, attributes, path })
    }
}

impl Files {
    pub(crate) fn create(recording: &Path) -> io::Result<Files> {
        let copies = recording.join(COPIES);
        fs::create_dir_all(&copies)?;
        Ok(Files { copies, sources: BTreeMap::new() })
    }

    /// Finds each file among the copies or at its recorded path. The error names those that differ.
    pub(crate) fn open(recording: &Path, digests: &Digests) -> Result<Files> {
        let mut files = Files { copies: recording.join(COPIES), sources: BTreeMap::new() };
        let mut problems = Vec::new();
        for (path, digest) in digests {
            let copy = files.copies.join(digest);
            let (candidate, mismatch) = if copy.exists() {
                (copy, "has a corrupt copy in the recording")
            } else {
                (path.into(), "has changed")
            };
            match Source::read(&candidate) {
                Ok(source) if source.digest == *digest => {
                    files.sources.insert(path.clone(), source);
                }
                Ok(_) => problems.push(format!("{path} {mismatch}")),
                Err(error) => problems.push(format!("{path} cannot be read: {error}")),
            }
        }
        if problems.len() > NAMED_FILES_MAX {
            let others = problems.split_off(NAMED_FILES_MAX).len();
            problems.push(format!("and {others} more"));
        }
        ensure!(
            problems.is_empty(),
            "an exact replay needs the files that were recorded:\n  {}\nRestore them, or record again. \
             `schism bundle --recording` preserves them, and `schism replay --times 10` tests a fix.",
            problems.join("\n  ")
        );
        Ok(files)
    }

    /// Makes `path` a part of the recording, unless it is one already.
    pub(crate) fn add(&mut self, path: &Path) -> Result<()> {
        if self.source(path).is_err() {
            let source = self
                .preserve(path)
                .with_context(|| format!("failed to record {}", path.display()))?;
            self.sources.insert(path.display().to_string(), source);
        }
        Ok(())
    }

    fn preserve(&self, path: &Path) -> io::Result<Source> {
        if path.metadata()?.len() > COPY_BYTES_MAX || read_range(path, 0, 4)? == b"\x7fELF" {
            return Source::read(path);
        }
        // The digest is that of the copy, because the file may be changing.
        let draft = self.copies.join("draft");
        fs::copy(path, &draft)?;
        let copy = self.copies.join(digest_file(&draft)?);
        if copy.exists() { fs::remove_file(draft) } else { fs::rename(draft, &copy) }?;
        Source::read(&copy)
    }

    pub(crate) fn source(&self, path: &Path) -> Result<&Source> {
        self.sources
            .get(&*path.to_string_lossy())
            .with_context(|| format!("the recording lacks {}", path.display()))
    }

    pub(crate) fn read(&self, path: &Path, offset: u64, length: u64) -> Result<Vec<u8>> {
        let source = self.source(path)?;
        let bytes = read_range(&source.path, offset, length);
        if !Attributes::of(&source.path).is_ok_and(|it| it == source.attributes) {
            bail!("{} has changed during the run", source.path.display());
        }
        bytes.with_context(|| format!("failed to read {}", source.path.display()))
    }

    pub(crate) fn digests(&self) -> Digests {
        self.sources.iter().map(|(path, source)| (path.clone(), source.digest.clone())).collect()
    }
}

pub(crate) fn read_range(path: &Path, offset: u64, length: u64) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let mut bytes =
        Vec::with_capacity(length.min(file.metadata()?.len().saturating_sub(offset)) as usize);
    file.seek(SeekFrom::Start(offset))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns the type of each entry. Devices, sockets and pipes are left out, because they cannot work in the guest.
pub(crate) fn list(directory: &Path) -> io::Result<BTreeMap<String, u32>> {
    let mut entries = BTreeMap::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let file_type = match entry.file_type() {
            Ok(it) if it.is_dir() => S_IFDIR,
            Ok(it) if it.is_symlink() => S_IFLNK,
            Ok(it) if it.is_file() => S_IFREG,
            _ => continue,
        };
        if let Ok(name) = entry.file_name().into_string() {
            entries.insert(name, file_type);
        }
    }
    Ok(entries)
}

/// Returns the paths of the files that a run appends to, relative to its directory.
pub(crate) fn list_logs(run: &Path) -> Vec<String> {
    let mut logs = vec!["history.jsonl".to_owned(), "events.jsonl".to_owned()];
    for node in list(&run.join("nodes")).unwrap_or_default().keys() {
        logs.push(format!("nodes/{node}/{}", sandbox::home::LOG_FILE));
    }
    logs
}
