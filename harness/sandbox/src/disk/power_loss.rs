//! Simulates a power loss: discards all or some of what a killed node had not synced.
//!
//! The node must have been killed before. What it wrote is still in the page cache, and so in its
//! files. The ledger says which changes no fsync had covered. The system may have written any of
//! them already: each change of names independently, as without a journal, and of the contents
//! what `survival.rs` draws.
//!
//! Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014, §3; Zheng et al.,
//! "Torturing Databases for Fun and Profit", OSDI 2014.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rand::{Rng, RngExt};
use serde::{Deserialize, Serialize};

use super::book::{Directory, FileChange, FileId, Names, UnsyncedChanges, What};
use super::ledger::Room;
use super::rewind::rewind;
use super::survival::{Kept, Remains, Unsynced};

/// What a power loss discarded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lost {
    /// Bytes that had been written.
    pub bytes: u64,
    /// Files that lost bytes, or their length.
    pub files: u64,
    /// Created, renamed or removed files whose change of name was undone.
    pub names: u64,
}

/// What a power loss discarded, and where.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct LossReport {
    /// The sums.
    pub total: Lost,
    /// A description of each file that changed, such as `wal/1.log lost 512 bytes`.
    pub files: Vec<String>,
}

impl LossReport {
    /// Notes a name that referred to the file `before`, and now refers to `after`.
    pub(super) fn note_name(&mut self, path: &str, before: Option<u64>, after: Option<u64>) {
        let change = match (before, after) {
            _ if before == after => return,
            (_, None) => "vanished",
            (None, _) => "came back",
            _ => "is an older file again",
        };
        self.files.push(format!("{path} {change}"));
    }

    /// Notes the result of [`restore_file`].
    pub(super) fn note_content(&mut self, path: &str, lost_bytes: Option<u64>) {
        let Some(bytes) = lost_bytes else { return };
        self.total.bytes += bytes;
        self.total.files += 1;
        self.files.push(if bytes == 0 {
            format!("{path} has an older length")
        } else {
            format!("{path} lost {bytes} bytes")
        });
    }
}

/// Discards what a killed node had not synced. What survives of it is drawn from `rng` according to
/// `remains`. *Returns* what was discarded: nothing if the directory is empty or does not exist.
///
/// *Errors*: `WouldBlock` while the node runs; `NotFound` if there are files, but not those of a
/// [`FaultyDisk`](super::FaultyDisk), so that it is unknown what was synced.
pub fn lose_power(data: &Path, remains: Remains, rng: &mut impl Rng) -> io::Result<LossReport> {
    let mut lost = LossReport::default();
    if super::count_entries(data)? == 0 {
        return Ok(lost);
    }
    let room = Room::enter(data)?;
    let book = room.read()?;
    let mut directories = Vec::new();
    for (path, directory) in &book.directories {
        let path = data.join(path);
        let seen = names_in(&path)?;
        let left = names_left(directory, remains, rng, &mut lost.total);
        for name in seen.keys().chain(left.keys().filter(|it| !seen.contains_key(*it))) {
            lost.note_name(name, seen.get(name).copied(), left.get(name).copied());
        }
        directories.push((path, seen, left));
    }
    restore_files(&book, &places(&room, &directories)?, &directories, remains, rng, &mut lost)?;
    take_names(&room, &directories)?;
    give_names(&directories, &places(&room, &directories)?)?;
    // Everything that is left is durable now.
    room.write(&UnsyncedChanges::default())?;
    room.list()?.iter().try_for_each(fs::remove_file)?;
    Ok(lost)
}

/// A directory, the names found in it, and the names that survive.
type Settled = (PathBuf, Names, Names);

/// Returns the current paths of all files, including those without a name.
fn places(room: &Room, directories: &[Settled]) -> io::Result<BTreeMap<FileId, PathBuf>> {
    let mut places = BTreeMap::new();
    for path in room.list()? {
        places.insert(fs::metadata(&path)?.ino(), path);
    }
    for (path, ..) in directories {
        places.extend(names_in(path)?.into_iter().map(|(name, file)| (file, path.join(name))));
    }
    Ok(places)
}

pub(super) fn names_in(directory: &Path) -> io::Result<Names> {
    let mut names = Names::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if let (true, Ok(name)) = (entry.file_type()?.is_file(), entry.file_name().into_string()) {
            names.insert(name, entry.metadata()?.ino());
        }
    }
    Ok(names)
}

fn names_left(
    directory: &Directory,
    remains: Remains,
    rng: &mut impl Rng,
    lost: &mut Lost,
) -> Names {
    let mut left = directory.durable.clone();
    for (_, change) in &directory.pending {
        if remains == Remains::All || remains != Remains::Nothing && rng.random() {
            change.apply(&mut left);
        } else {
            lost.names += 1;
        }
    }
    left
}

fn restore_files(
    book: &UnsyncedChanges,
    places: &BTreeMap<FileId, PathBuf>,
    directories: &[Settled],
    remains: Remains,
    rng: &mut impl Rng,
    lost: &mut LossReport,
) -> io::Result<()> {
    let named: BTreeSet<FileId> =
        directories.iter().flat_map(|(_, _, left)| left.values().copied()).collect();
    for (file, changes) in &book.files {
        // A file without a path was removed for good, and was written through a handle that was
        // still open.
        let Some(place) = places.get(file) else { continue };
        let remains = if named.contains(file) { remains } else { Remains::Nothing };
        let ends: Vec<u64> = changes.iter().map(|it| it.number).chain([u64::MAX]).collect();
        let bytes = restore_file(changes, place, remains.choose(&ends, rng), remains, rng)?;
        lost.note_content(&place.file_name().unwrap_or_default().to_string_lossy(), bytes);
    }
    Ok(())
}

/// Undoes the changes of the file at `place` that do not survive. Its length is not affected by those
/// numbered `journal_end` or higher. Returns the bytes lost, or `None` if the file stays as it is.
pub(super) fn restore_file(
    changes: &[FileChange],
    place: &Path,
    journal_end: u64,
    remains: Remains,
    rng: &mut impl Rng,
) -> io::Result<Option<u64>> {
    let file = File::options().read(true).write(true).open(place)?;
    let length = file.metadata()?.len();
    let survival = Unsynced { changes, length, journal_end }.draw(remains, rng);
    rewind(&file, changes, &survival)?;
    Ok(changes.iter().zip(&survival.kept).filter_map(taken).reduce(|sum, bytes| sum + bytes))
}

/// Returns the number of bytes that a change lost, or `None` if all of it survived.
fn taken((change, kept): (&FileChange, &Kept)) -> Option<u64> {
    let (What::Write { bytes, .. }, Kept::Bytes(ranges)) = (change.undo.what, kept) else {
        return (*kept != Kept::Length).then_some(0);
    };
    let left: u64 = ranges.iter().map(|range| range.end - range.start).sum();
    (left < bytes).then_some(bytes - left)
}

/// Removes names that do not survive, and keeps their files for other names.
fn take_names(room: &Room, directories: &[Settled]) -> io::Result<()> {
    for (path, seen, left) in directories {
        for (name, file) in seen.iter().filter(|(name, file)| left.get(*name) != Some(*file)) {
            room.keep(*file, &path.join(name))?;
            fs::remove_file(path.join(name))?;
        }
    }
    Ok(())
}

/// Restores surviving names that are missing, for files that are now at `places`. If a rename was
/// lost and the next one was not, a file may get two names. It is copied then, because a write to
/// one must not be visible through the other.
fn give_names(directories: &[Settled], places: &BTreeMap<FileId, PathBuf>) -> io::Result<()> {
    let names = directories.iter().flat_map(|(path, seen, left)| {
        left.iter().map(move |(name, file)| (path.join(name), *file, seen.get(name) == Some(file)))
    });
    let (there, absent): (Vec<_>, Vec<_>) = names.partition(|(_, _, is_there)| *is_there);
    let mut with_name: BTreeSet<FileId> = there.into_iter().map(|(_, file, _)| file).collect();
    for (path, file, _) in absent {
        let place = places.get(&file).ok_or_else(|| {
            let text = format!("{} was removed by another process", path.display());
            io::Error::new(ErrorKind::NotFound, text)
        })?;
        if with_name.insert(file) {
            fs::hard_link(place, path)?;
        } else {
            fs::copy(place, path)?;
        }
    }
    Ok(())
}
