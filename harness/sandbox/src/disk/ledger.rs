//! The ledger: the book of unsynced changes in a file, which survives the death of the node's
//! process.
//!
//! ```text
//! data/.unsynced/            beside the files of the engine, and wiped with them
//!   LOCK                     held by the node, or by the harness while it applies a power loss
//!   ledger                   the UnsyncedChanges at the beginning, then each Entry since: a line of JSON each
//!   ledger.new               the next ledger, until it is complete
//!   new                      a file between its creation and its name
//!   <inode>                  a second name of a file whose last durable name was removed
//! ```
//!
//! An entry is written before the change it describes is made, with `write` and without an fsync:
//! the page cache outlives the process, and a power loss is simulated by reading this file. An
//! incomplete last line describes a change that was not begun.
//!
//! The file is rewritten when it has grown to a multiple of the current book, so that its size
//! stays in proportion to what is not synced.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use serde::Serialize;
use vfs::in_turn;

use super::book::{Entry, Fate, FileId, Undo, UnsyncedChanges};
use super::faulty_file::Changes;
use crate::mutex::locked;

/// Directory of the ledger within the data directory. The leading dot keeps it apart from the
/// engine's files.
pub(super) const ROOM: &str = ".unsynced";
/// By how much a ledger grows at least before it is rewritten.
const GROWTH_BYTES: u64 = 4 << 20;

/// The directory of a ledger, which one process can use at a time.
#[derive(Debug)]
pub(super) struct Room {
    path: PathBuf,
    lock: File,
}

impl Room {
    /// Opens the directory of the ledger in `data`, and creates it if it does not exist.
    pub(super) fn make(data: &Path) -> io::Result<Room> {
        fs::create_dir_all(data.join(ROOM))?;
        Room::enter(data)
    }

    /// Opens the directory of the ledger in `data`. *Errors*: `NotFound` if no node with a ledger
    /// ever ran there, `WouldBlock` if one is running.
    pub(super) fn enter(data: &Path) -> io::Result<Room> {
        let path = data.join(ROOM);
        let lock = File::options().write(true).create(true).truncate(false).open(path.join(LOCK));
        let lock = lock.map_err(|error| {
            let text =
                format!("there is no record of unsynced writes in {}: {error}", data.display());
            io::Error::new(error.kind(), text)
        })?;
        match lock.try_lock() {
            Ok(()) => Ok(Room { path, lock }),
            Err(TryLockError::Error(error)) => Err(error),
            Err(TryLockError::WouldBlock) => {
                let text = format!("{} is in use: a node runs on this disk", path.display());
                Err(io::Error::new(ErrorKind::WouldBlock, text))
            }
        }
    }

    /// Returns the path of a new file before it gets its name.
    pub(super) fn new_file(&self) -> PathBuf {
        self.path.join("new")
    }

    /// Returns the path under which a file is kept after its name was removed.
    pub(super) fn kept(&self, file: FileId) -> PathBuf {
        self.path.join(file.to_string())
    }

    /// Links a file into this directory, unless it is there already.
    pub(super) fn keep(&self, file: FileId, path: &Path) -> io::Result<()> {
        match fs::hard_link(path, self.kept(file)) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => Ok(()),
        }
    }

    /// Returns all files kept here, without the ledger's own.
    pub(super) fn list(&self) -> io::Result<Vec<PathBuf>> {
        let paths = in_turn(|| fs::read_dir(&self.path))?.map(|entry| Ok(entry?.path()));
        let is_ours = |path: &PathBuf| [LOCK, LEDGER, NEXT].iter().any(|it| path.ends_with(it));
        paths.filter(|path| !path.as_ref().is_ok_and(is_ours)).collect()
    }

    /// Reads the ledger. Returns an empty book if there is none.
    pub(super) fn read(&self) -> io::Result<UnsyncedChanges> {
        let text = match fs::read(self.path.join(LEDGER)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Ok(UnsyncedChanges::default());
            }
            read => read?,
        };
        // Only a killed writer leaves an incomplete line, which is the last one.
        let lines = text.split_inclusive(|&byte| byte == b'\n');
        let mut lines = lines.filter(|line| line.ends_with(b"\n"));
        let mut book: UnsyncedChanges =
            lines.next().map_or(Ok(UnsyncedChanges::default()), serde_json::from_slice)?;
        for line in lines {
            book.apply(serde_json::from_slice(line)?);
        }
        Ok(book)
    }

    /// Replaces the ledger by one that begins with `book`. The replacement is atomic, because the
    /// process can be killed here too.
    pub(super) fn write(&self, book: &UnsyncedChanges) -> io::Result<(File, u64)> {
        let next = self.path.join(NEXT);
        let file = File::create(&next)?;
        let text = line(book)?;
        file.write_all_at(&text, 0)?;
        fs::rename(&next, self.path.join(LEDGER))?;
        Ok((file, text.len() as u64))
    }
}

impl Drop for Room {
    /// Unlocks explicitly, because a child process that was just forked has a copy of the handle
    /// until it calls exec. After an error, the lock ends when all copies are closed.
    fn drop(&mut self) {
        let _ = self.lock.unlock();
    }
}

const LOCK: &str = "LOCK";
const LEDGER: &str = "ledger";
const NEXT: &str = "ledger.new";

#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) room: Room,
    /// One lock for book and file, so that both have their entries in the same order.
    open: Mutex<Open>,
}

#[derive(Debug)]
struct Open {
    book: UnsyncedChanges,
    file: File,
    bytes: u64,
    /// Length at which the file is rewritten.
    bytes_max: u64,
}

impl Ledger {
    pub(super) fn begin(room: Room, book: UnsyncedChanges) -> io::Result<Ledger> {
        let (file, bytes) = in_turn(|| room.write(&book))?;
        let open = Open { book, file, bytes, bytes_max: 2 * bytes + GROWTH_BYTES };
        Ok(Ledger { room, open: Mutex::new(open) })
    }

    pub(super) fn ask<T>(&self, question: impl FnOnce(&UnsyncedChanges) -> T) -> T {
        question(&locked(&self.open).book)
    }

    /// Records what is about to be done, or how it ended. If this returns an error, the change must
    /// not be made.
    pub(super) fn note(&self, entry: Entry) -> io::Result<()> {
        let text = line(&entry)?;
        let mut open = locked(&self.open);
        // Written at a fixed offset, so that the next entry overwrites an incomplete line left by
        // an error.
        open.file.write_all_at(&text, open.bytes)?;
        open.bytes += text.len() as u64;
        open.book.apply(entry);
        if open.bytes > open.bytes_max && self.renew(&mut open).is_err() {
            // If rewriting fails, the old ledger is complete and stays in use: a process without
            // free file descriptors must not lose its disk too.
            open.bytes_max = open.bytes + GROWTH_BYTES;
        }
        Ok(())
    }

    fn renew(&self, open: &mut Open) -> io::Result<()> {
        let (file, bytes) = self.room.write(&open.book)?;
        (open.file, open.bytes, open.bytes_max) = (file, bytes, 2 * bytes + GROWTH_BYTES);
        Ok(())
    }
}

impl Changes for Ledger {
    fn next(&self) -> u64 {
        self.ask(UnsyncedChanges::next)
    }

    fn change(&self, file: FileId, undo: Undo) -> io::Result<()> {
        self.note(Entry::Changed { file, undo })
    }

    fn settle(&self, file: FileId, below: u64, fate: Fate) -> io::Result<()> {
        if !self.ask(|book| book.files.contains_key(&file)) {
            return Ok(());
        }
        self.note(Entry::Settled { file, below, fate })
    }
}

fn line(what: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut text = serde_json::to_vec(what)?;
    text.push(b'\n');
    Ok(text)
}
