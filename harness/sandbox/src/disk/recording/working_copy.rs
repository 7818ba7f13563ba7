//! Builds each state from the large files of the previous one, so that only the pages that differ are written.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::content::Content;
use super::{Id, Snapshot};

/// Tracks the contents of the large files in a directory.
#[derive(Default)]
pub struct WorkingCopy {
    files: BTreeMap<Id, TrackedFile>,
}

struct TrackedFile {
    path: PathBuf,
    content: Arc<Content>,
    stamp: Stamp,
}

/// Changes when a file is written or replaced. A program can restore the modification time, but not the change time.
#[derive(PartialEq)]
struct Stamp {
    identity: [u64; 3],
    times: [i64; 4],
}

impl Stamp {
    fn of(path: &Path) -> io::Result<Stamp> {
        path.symlink_metadata().map(|it| Stamp {
            identity: [it.dev(), it.ino(), it.len()],
            times: [it.mtime(), it.mtime_nsec(), it.ctime(), it.ctime_nsec()],
        })
    }
}

impl WorkingCopy {
    /// Notes that `directory` holds `snapshot`.
    pub fn track(&mut self, snapshot: &Snapshot, directory: &Path) -> io::Result<()> {
        self.files.clear();
        for (path, id) in snapshot.entries() {
            if let Some(content) = snapshot.reusable_content(id) {
                let stamp = Stamp::of(&directory.join(&path))?;
                self.files.insert(id, TrackedFile { path, content: Arc::clone(content), stamp });
            }
        }
        Ok(())
    }

    /// Creates `snapshot` in `new`, and takes unchanged files out of the tracked directory, which is now at `old`.
    /// Returns the size of the files that it had to copy again, because a program has changed them.
    pub fn replace(&mut self, snapshot: &Snapshot, old: &Path, new: &Path) -> io::Result<u64> {
        let mut changed_bytes = 0;
        snapshot.write_reusing(new, &mut |id, target| {
            let fits = |file: &TrackedFile| {
                snapshot.reusable_content(id).is_some_and(|it| it.shares_base(&file.content))
            };
            let Some(file) = self.files.remove(&id).filter(fits) else { return Ok(None) };
            let source = old.join(&file.path);
            if !Stamp::of(&source).is_ok_and(|it| it == file.stamp) {
                changed_bytes += file.content.length;
                return Ok(None);
            }
            fs::rename(source, target).map(|()| Some(file.content))
        })?;
        self.track(snapshot, new).map(|()| changed_bytes)
    }
}
