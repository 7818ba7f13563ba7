//! Deletes the data of a node, and measures what was deleted.
//!
//! The measurement distinguishes a lost disk from a harmless restart: if no file was removed, no
//! data was lost. Sizes are file lengths, not allocated blocks.

use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// What was found on a disk, or deleted from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataSize {
    /// Number of files, including those in subdirectories.
    pub files: u64,
    /// Total size of these files in bytes.
    pub bytes: u64,
}

/// Deletes everything in `directory` for good, and leaves it empty, with its owner and rights. It may
/// be a mounted disk. *Requires* that no process writes there any more. *Returns* what was deleted, or
/// zeros if the directory does not exist.
pub fn erase(directory: &Path) -> io::Result<DataSize> {
    let erased = measure(directory)?;
    fs::create_dir_all(directory)?;
    for entry in entries(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }
    // Otherwise a power loss would bring the files back.
    File::open(directory)?.sync_all()?;
    Ok(erased)
}

/// Measures the files below `directory`. Links are not followed.
pub fn measure(directory: &Path) -> io::Result<DataSize> {
    let mut sum = DataSize::default();
    for (_, about) in files_below(directory)? {
        sum.files += 1;
        sum.bytes += about.len();
    }
    Ok(sum)
}

/// Returns everything below `directory` except directories. Links are not followed.
pub(super) fn files_below(directory: &Path) -> io::Result<Vec<(PathBuf, Metadata)>> {
    let mut files = Vec::new();
    let mut rest = vec![directory.to_owned()];
    while let Some(directory) = rest.pop() {
        for entry in entries(&directory)? {
            let entry = entry?;
            let about = entry.metadata()?;
            if about.is_dir() {
                rest.push(entry.path());
            } else {
                files.push((entry.path(), about));
            }
        }
    }
    Ok(files)
}

/// Returns the number of files and directories directly in `directory`. 0 if it does not exist.
pub fn count_entries(directory: &Path) -> io::Result<usize> {
    Ok(entries(directory)?.count())
}

/// Returns the entries of `directory`, or none if it does not exist.
fn entries(directory: &Path) -> io::Result<impl Iterator<Item = io::Result<fs::DirEntry>>> {
    match fs::read_dir(directory) {
        Ok(entries) => Ok(Some(entries).into_iter().flatten()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None.into_iter().flatten()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_erased_was_counted_and_nothing_stays() {
        let scratch = tempfile::tempdir().unwrap();
        let disk = scratch.path().join("data");
        fs::create_dir_all(disk.join("tables/level 0")).unwrap();
        fs::write(disk.join("log"), "12345").unwrap();
        fs::write(disk.join("tables/level 0/1"), "123").unwrap();
        assert_eq!(count_entries(&disk).unwrap(), 2);
        assert_eq!(erase(&disk).unwrap(), DataSize { files: 2, bytes: 8 });
        assert!(disk.is_dir());
        assert_eq!(count_entries(&disk).unwrap(), 0);
    }

    #[test]
    fn a_link_is_erased_but_not_what_it_leads_to() {
        let scratch = tempfile::tempdir().unwrap();
        let (disk, beside) = (scratch.path().join("data"), scratch.path().join("beside"));
        fs::create_dir_all(&disk).unwrap();
        fs::create_dir_all(&beside).unwrap();
        fs::write(beside.join("file"), "stays").unwrap();
        std::os::unix::fs::symlink(&beside, disk.join("link")).unwrap();
        assert_eq!(erase(&disk).unwrap().files, 1);
        assert!(beside.join("file").exists());
    }

    #[test]
    fn a_disk_that_was_never_written_holds_nothing_to_erase() {
        let scratch = tempfile::tempdir().unwrap();
        let disk = scratch.path().join("data");
        assert_eq!(count_entries(&disk).unwrap(), 0);
        assert_eq!(erase(&disk).unwrap(), DataSize::default());
    }
}
