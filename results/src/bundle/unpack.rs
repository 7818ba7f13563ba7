//! Unpacks a bundle that may come from anyone.
//!
//! *Invariant*: nothing is written outside the destination. Names are relative and have no `..`, no file is replaced,
//! and symbolic links are created last, when all their parents are directories.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::{FileExt, OpenOptionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use tar::{Archive, Entry, EntryType};

use super::{Bundle, RECORDED};

const BYTES_MAX: u64 = 4 << 30;
const ENTRIES_MAX: usize = 100_000;
const DEPTH_MAX: usize = 64;
/// The crate `tar` reads long names and extended headers into memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;
static ZEROS: [u8; 1 << 16] = [0; _];

impl Bundle {
    /// Whether `path` is a tar archive, with or without gzip.
    pub fn is_archive(path: &Path) -> bool {
        let mut header = [0; 512];
        path.is_file()
            && decompress(path).and_then(|mut it| it.read_exact(&mut header)).is_ok()
            && matches!(&header[257..265], b"ustar  \0" | b"ustar\x0000")
    }

    /// Unpacks `archive` into the empty directory `into`, and returns its top directory.
    pub fn unpack(archive: &Path, into: &Path) -> io::Result<PathBuf> {
        let allowance = Cell::new(HEADER_BYTES_MAX);
        let mut archive =
            Archive::new(Metered { source: decompress(archive)?, allowance: &allowance });
        let mut total_bytes = 0_u64;
        let mut links = Vec::new();
        for (index, entry) in archive.entries()?.enumerate() {
            let mut entry = entry?;
            total_bytes = total_bytes.saturating_add(entry.size());
            if total_bytes > BYTES_MAX || index >= ENTRIES_MAX {
                let gibibytes = BYTES_MAX >> 30;
                return Err(io::Error::other(format!(
                    "it holds more than {gibibytes} GiB or {ENTRIES_MAX} files; if you trust it, unpack it with tar"
                )));
            }
            allowance.set(entry.size());
            let name = entry.path()?.into_owned();
            let link = unpack_entry(&mut entry, &name, into).map_err(|error| {
                let name = crate::printable::one_line(&name.to_string_lossy(), 200);
                io::Error::new(error.kind(), format!("{name}: {error}"))
            })?;
            links.extend(link);
            allowance.set(HEADER_BYTES_MAX);
        }
        // gzip verifies its checksum at the end of the stream.
        io::copy(&mut archive.into_inner(), &mut io::sink())?;
        links.iter().try_for_each(|link| symlink(&link.target, &link.path))?;
        top_directory(into)
    }
}

struct Symlink {
    path: PathBuf,
    target: PathBuf,
}

/// Creates the entry, or returns it if it is a symbolic link.
fn unpack_entry(
    entry: &mut Entry<'_, Metered<'_>>,
    name: &Path,
    into: &Path,
) -> io::Result<Option<Symlink>> {
    let name = confined(name)?;
    let path = into.join(&name);
    let parent = name.parent().unwrap_or(&name);
    fs::create_dir_all(into.join(parent))?;
    let target = entry.link_name()?.unwrap_or_default().into_owned();
    match entry.header().entry_type() {
        EntryType::Regular | EntryType::GNUSparse => write_file(entry, &path)?,
        EntryType::Directory => fs::create_dir_all(path)?,
        EntryType::Link => fs::hard_link(into.join(confined(&target)?), path)?,
        // Only a replay opens crashed files. Any other link could get a file of this machine into a report.
        EntryType::Symlink if parent.iter().skip(1).take(2).eq([RECORDED, "data"]) => {
            return Ok(Some(Symlink { path, target }));
        }
        EntryType::XGlobalHeader => {}
        _ => return Err(io::Error::other("a bundle has no link or special file there")),
    }
    Ok(None)
}

fn confined(name: &Path) -> io::Result<PathBuf> {
    let parts: Vec<_> = name.components().filter(|it| *it != Component::CurDir).collect();
    if !parts.iter().all(|it| matches!(it, Component::Normal(_))) {
        return Err(io::Error::other("it leads out of the bundle"));
    }
    if parts.len() > DEPTH_MAX {
        return Err(io::Error::other(format!("it is more than {DEPTH_MAX} directories deep")));
    }
    Ok(parts.into_iter().collect())
}

/// Writes a new file, with holes for runs of zeros.
fn write_file(entry: &mut Entry<'_, Metered<'_>>, path: &Path) -> io::Result<()> {
    let mode = entry.header().mode()? & 0o755 | 0o600;
    let file = File::options().write(true).create_new(true).mode(mode).open(path)?;
    let mut buffer = vec![0; ZEROS.len()];
    let mut offset = 0;
    while offset < entry.size() {
        let length = entry.read(&mut buffer)?;
        if length == 0 {
            return Err(io::Error::other("the archive is truncated"));
        }
        if buffer[..length] != ZEROS[..length] {
            file.write_all_at(&buffer[..length], offset)?;
        }
        offset += length as u64;
    }
    file.set_len(offset)?;
    let modified = UNIX_EPOCH.checked_add(Duration::from_secs(entry.header().mtime()?));
    file.set_modified(modified.unwrap_or(UNIX_EPOCH))
}

/// Returns the only directory in `unpacked`, or else `unpacked`. The tar of macOS adds hidden files beside it.
fn top_directory(unpacked: &Path) -> io::Result<PathBuf> {
    let mut entries = unpacked.read_dir()?.collect::<io::Result<Vec<_>>>()?;
    entries.retain(|it| !it.file_name().as_encoded_bytes().starts_with(b"._"));
    Ok(match &entries[..] {
        [only] if only.path().is_dir() => only.path(),
        _ => unpacked.to_owned(),
    })
}

/// Some browsers decompress a download, so the content decides and not the name.
fn decompress(path: &Path) -> io::Result<Box<dyn Read>> {
    decoding::decompress(BufReader::new(File::open(path)?))
}

/// A reader that fails once it has used up its allowance of bytes.
struct Metered<'a> {
    source: Box<dyn Read>,
    allowance: &'a Cell<u64>,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.source.read(buffer)?;
        let rest = self.allowance.get().checked_sub(length as u64);
        self.allowance.set(rest.ok_or_else(|| io::Error::other("a header is too long"))?);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    /// Returns a header without the checks of `tar::Builder`.
    fn header(kind: EntryType, name: &str, target: &str, size: u64) -> Vec<u8> {
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_link_name_literal(target).unwrap();
        header.set_entry_type(kind);
        header.set_mode(0o644);
        header.set_size(size);
        header.set_cksum();
        header.as_bytes().to_vec()
    }

    fn file(name: &str) -> Vec<u8> {
        header(EntryType::Regular, name, "", 0)
    }

    /// Unpacks beside the archive, where nothing else may appear.
    fn unpack(bytes: &[u8]) -> io::Result<PathBuf> {
        let home = tempfile::tempdir().unwrap();
        let archive = home.path().join("archive");
        let into = home.path().join("into");
        fs::write(&archive, bytes).unwrap();
        fs::create_dir(&into).unwrap();
        assert!(Bundle::is_archive(&archive));
        let result = Bundle::unpack(&archive, &into);
        assert_eq!(home.path().read_dir().unwrap().count(), 2);
        result
    }

    #[test]
    fn an_archive_stays_within_its_directory_and_the_limits() {
        let link = |name| header(EntryType::Symlink, name, "../../../..", 0);
        let long_name = header(EntryType::GNULongName, "name", "", 1 << 30);
        for (entries, error) in [
            (vec![file("b/../../out")], "leads out"),
            (vec![header(EntryType::Link, "b/log", "../archive", 0)], "leads out"),
            (vec![link("b/recorded/history.jsonl")], "no link"),
            (vec![link("b/recorded/data")], "no link"),
            (vec![link("b/recorded/data/up"), file("b/recorded/data/up/out")], "exists"),
            (vec![link("b/recorded/data/up"), link("b/recorded/data/up/out")], "exists"),
            (vec![file("b/twice"), file("b/twice")], "exists"),
            (vec![header(EntryType::Fifo, "b/pipe", "", 0)], "special file"),
            (vec![header(EntryType::Regular, "b/large", "", BYTES_MAX + 1)], "more than 4 GiB"),
            (vec![header(EntryType::Regular, "b/short", "", 9)], "truncated"),
            (vec![long_name, vec![b'a'; 2 << 20]], "header is too long"),
        ] {
            let message = unpack(&entries.concat()).unwrap_err().to_string();
            assert!(message.contains(error), "{error}: {message}");
        }
        assert!(confined("/absolute".as_ref()).is_err());
    }

    #[test]
    fn a_wrong_checksum_is_an_error() {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(&[file("./._b"), file("./b/BUG.md"), vec![0; 1024]].concat()).unwrap();
        let mut bytes = encoder.finish().unwrap();
        assert!(unpack(&bytes).unwrap().ends_with("into/b"));
        *bytes.iter_mut().nth_back(5).unwrap() ^= 1;
        assert!(unpack(&bytes).unwrap_err().to_string().contains("checksum"));
    }
}
