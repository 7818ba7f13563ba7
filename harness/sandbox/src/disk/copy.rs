//! Copies a data directory with its owners and permissions, as a file-level backup does.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::Path;

use super::erase::{DataSize, erase, files_below, measure};
use super::ledger::ROOM;

/// Replaces the contents of `to` with those of `from`, and returns their size.
/// *Requires* that no process writes to either directory.
pub(super) fn mirror(from: &Path, to: &Path) -> io::Result<DataSize> {
    erase(to)?;
    // A node that has just started may not have its directory yet.
    if from.exists() {
        copy_entries(from, to)?;
    }
    measure(to)
}

/// Copies the entries of `from` that `to` lacks.
pub(super) fn copy_entries(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        // The ledger of unsynced writes names the inodes of the original files.
        if entry.file_name() != ROOM && target.symlink_metadata().is_err() {
            copy_entry(&entry.path(), &target)?;
        }
    }
    Ok(())
}

/// Copies a file, a directory or a symbolic link; skips sockets and pipes.
fn copy_entry(from: &Path, to: &Path) -> io::Result<()> {
    let metadata = fs::symlink_metadata(from)?;
    if metadata.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else if metadata.is_dir() {
        fs::create_dir(to)?;
        copy_entries(from, to)?;
    } else if metadata.is_file() {
        fs::copy(from, to)?;
    } else {
        return Ok(());
    }
    let copy = fs::symlink_metadata(to)?;
    if (copy.uid(), copy.gid()) != (metadata.uid(), metadata.gid()) {
        lchown(to, Some(metadata.uid()), Some(metadata.gid()))?;
    }
    if metadata.is_symlink() { Ok(()) } else { fs::set_permissions(to, metadata.permissions()) }
}

/// Counts the files of `data` that `copy` lacks, or has with other contents.
pub(super) fn count_changed(data: &Path, copy: &Path) -> io::Result<u64> {
    let mut changed = 0;
    for (path, metadata) in files_below(data)? {
        let name = path.strip_prefix(data).expect("the file was found below `data`");
        if metadata.is_file() && !name.starts_with(ROOM) {
            let old = copy.join(name);
            let has_same_size =
                old.metadata().is_ok_and(|it| it.is_file() && it.len() == metadata.len());
            changed += u64::from(!has_same_size || !has_same_bytes(&path, &old)?);
        }
    }
    Ok(changed)
}

/// *Requires* files of equal size.
pub(super) fn has_same_bytes(one: &Path, other: &Path) -> io::Result<bool> {
    let (mut one, mut other) = (File::open(one)?, File::open(other)?);
    let (mut ours, mut theirs) = (vec![0; 1 << 16], vec![0; 1 << 16]);
    loop {
        let count = one.read(&mut ours)?;
        other.read_exact(&mut theirs[..count])?;
        if count == 0 || ours[..count] != theirs[..count] {
            return Ok(count == 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_restored_copy_undoes_all_changes_and_has_no_ledger() {
        let scratch = tempfile::tempdir().unwrap();
        let (data, copy) = (scratch.path().join("data"), scratch.path().join("copy"));
        for directory in ["wal", ROOM] {
            fs::create_dir_all(data.join(directory)).unwrap();
            fs::write(data.join(directory).join("1"), "old").unwrap();
        }
        fs::set_permissions(data.join("wal"), fs::Permissions::from_mode(0o700)).unwrap();
        symlink("wal/1", data.join("current")).unwrap();
        assert_eq!(mirror(&data, &copy).unwrap().files, 2);
        assert_eq!(count_changed(&data, &copy).unwrap(), 0);

        fs::write(data.join("wal/1"), "new").unwrap();
        fs::write(data.join("wal/2"), "new").unwrap();
        assert_eq!(count_changed(&data, &copy).unwrap(), 2);
        assert_eq!(mirror(&copy, &data).unwrap().files, 2);
        assert_eq!(fs::read_to_string(data.join("current")).unwrap(), "old");
        assert!(data.join("current").is_symlink());
        assert_eq!(data.join("wal").metadata().unwrap().mode() & 0o777, 0o700);
    }
}
