//! Applies a layer, a tar archive of changes, to a directory.
//!
//! *Invariant*: nothing outside the directory is written, linked or removed. Each entry's parent is resolved as if
//! the directory were the root, and an existing entry is replaced, never written through.
//!
//! All files belong to the user, who may read and write them. Devices are left out, and owners and set-user-ID bits
//! go to a table.

use std::collections::HashSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools as _;
use sha2::{Digest, Sha256};
use tar::{Archive, Entry, EntryType};

use super::owners::Owners;
use crate::home::resolve;

/// An entry `.wh.NAME` removes `NAME` from lower layers.
const WHITEOUT: &[u8] = b".wh.";
/// This entry removes all that lower layers have in its directory.
const OPAQUE: &str = ".wh..wh..opq";

pub(super) fn decompress(path: &Path) -> Result<Box<dyn Read>> {
    Ok(decoding::decompress(BufReader::new(File::open(path)?))?)
}

/// Whether the file begins like a tar archive.
pub(super) fn is_archive(path: &Path) -> bool {
    let mut header = [0; 262];
    decompress(path).is_ok_and(|mut it| it.read_exact(&mut header).is_ok())
        && header.ends_with(b"ustar")
}

/// Applies the layer in `file`. Fails afterwards unless its uncompressed contents have this digest.
pub(super) fn apply_verified(
    file: &Path,
    digest: &str,
    root: &Path,
    owners: &mut Owners,
) -> Result<()> {
    let mut layer = Hashing(decompress(file)?, Sha256::new());
    apply(&mut layer, root, owners)?;
    io::copy(&mut layer, &mut io::sink())?;
    ensure!(
        format!("sha256:{}", hex(&layer.1.finalize())) == digest,
        "it is corrupt: the digest does not match"
    );
    Ok(())
}

pub(super) fn apply(layer: impl Read, root: &Path, owners: &mut Owners) -> Result<()> {
    let mut written = HashSet::new();
    for entry in Archive::new(layer).entries()? {
        // The error would quote a header, which is binary data if this is no tar archive.
        let Ok(mut entry) = entry else { bail!("an entry is truncated or has an invalid header") };
        let name = entry.path()?.into_owned();
        apply_entry(&mut entry, &name, root, &mut written, owners).with_context(|| {
            format!("failed to unpack {}", name.to_string_lossy().escape_debug())
        })?;
    }
    Ok(())
}

/// `written` has the paths of this layer, which its own whiteouts do not affect.
fn apply_entry(
    entry: &mut Entry<'_, impl Read>,
    name: &Path,
    root: &Path,
    written: &mut HashSet<PathBuf>,
    owners: &mut Owners,
) -> Result<()> {
    let Some((parent, file)) = locate(root, name)? else { return Ok(()) };
    create_directories(&parent)?;
    written.extend(parent.ancestors().map(Path::to_owned));
    if file == OPAQUE {
        return Ok(remove_lower(&parent, written)?);
    }
    if let Some(hidden) = file.as_bytes().strip_prefix(WHITEOUT) {
        ensure!(!matches!(hidden, b"" | b"." | b".."), "the whiteout names no file");
        return Ok(remove_lower(&parent.join(OsStr::from_bytes(hidden)), written)?);
    }
    let (path, kind) = (parent.join(file), entry.header().entry_type());
    if !(kind.is_dir() && is_directory(&path)) {
        remove(&path)?;
    }
    match kind {
        EntryType::Link => {
            let target = entry.link_name()?.unwrap_or_default();
            let (parent, file) = locate(root, &target)?.context("the link has no target")?;
            fs::hard_link(parent.join(file), &path)?;
        }
        EntryType::Symlink => drop(entry.unpack(&path)?),
        EntryType::Directory
        | EntryType::Regular
        | EntryType::Continuous
        | EntryType::GNUSparse => {
            entry.unpack(&path)?;
            let owner = if is_directory(&path) { 0o700 } else { 0o600 };
            fs::set_permissions(
                &path,
                Permissions::from_mode(entry.header().mode()? & 0o1777 | owner),
            )?;
        }
        _ => {}
    }
    owners.record(path.strip_prefix(root)?, entry.header());
    written.insert(path);
    Ok(())
}

/// Returns the directory and file name of an entry, or `None` for the root.
fn locate<'n>(root: &Path, name: &'n Path) -> Result<Option<(PathBuf, &'n OsStr)>> {
    ensure!(!name.components().contains(&Component::ParentDir), "the path contains `..`");
    let Some((parent, file)) = name.parent().zip(name.file_name()) else { return Ok(None) };
    Ok(Some((resolve(root, parent)?, file)))
}

fn remove_lower(path: &Path, written: &HashSet<PathBuf>) -> io::Result<()> {
    if !written.contains(path) {
        remove(path)
    } else if is_directory(path) {
        fs::read_dir(path)?.try_for_each(|entry| remove_lower(&entry?.path(), written))
    } else {
        Ok(())
    }
}

/// Removes a file or directory if it exists, and follows no symbolic link.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

/// Creates missing directories that all users of a container can read, whatever the umask is.
pub(super) fn create_directories(path: &Path) -> io::Result<()> {
    let missing = path.ancestors().take_while(|it| !it.exists()).collect_vec();
    fs::create_dir_all(path)?;
    missing.iter().try_for_each(|it| fs::set_permissions(it, Permissions::from_mode(0o755)))
}

fn is_directory(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|it| it.is_dir())
}

pub(super) fn hex(bytes: &[u8]) -> String {
    format!("{:02x}", bytes.iter().format(""))
}

struct Hashing<R>(R, Sha256);

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).inspect(|&count| self.1.update(&buffer[..count]))
    }
}
