//! Tracks which changes of files and directories are not durable yet, and how to undo them.
//!
//! ```text
//! directory   durable names, name -> file | changes since, oldest first
//! file        changes, oldest first, each with the bytes it overwrote
//! ```
//!
//! Directories have few names, so the durable ones are kept as a copy. Files can be large, so the
//! real file holds the newest bytes, and each change holds what is needed to undo it. Changes
//! covered by an fsync are removed. After a failed fsync that is impossible: the lost changes are
//! older than those synced later, and undoing the lost ones requires undoing the later ones too.
//! Such a file stays in the book while it has a name.
//!
//! Changes are numbered across all files and directories, and an fsync covers those below a number.
//! A file is identified by its inode, which is not reused while a name refers to it. Source:
//! Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020, §3.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

/// When this many synced changes of a file are kept for the sake of older ones, those are written back too.
const SYNCED_CHANGES_MAX: usize = 1024;

/// Identifies a file by its inode number.
pub(super) type FileId = u64;

pub(super) type Names = BTreeMap<String, FileId>;

/// All changes that are not durable.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct UnsyncedChanges {
    next: u64,
    /// Directories by path below the data directory, which itself is the empty path. A directory
    /// that is not listed is durable as it is.
    pub(super) directories: BTreeMap<String, Directory>,
    pub(super) files: BTreeMap<FileId, Vec<FileChange>>,
}

/// The durable names of a directory, and the changes since.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Directory {
    pub(super) durable: Names,
    pub(super) pending: Vec<(u64, NameChange)>,
    /// Files whose changes of names were lost by a failed fsync. They are still visible, and may
    /// get a durable name later.
    lost: BTreeSet<FileId>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum NameChange {
    Create { name: String, file: FileId },
    Rename { from: String, to: String, file: FileId },
    Remove { name: String, file: FileId },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct FileChange {
    pub(super) number: u64,
    pub(super) fate: Fate,
    pub(super) undo: Undo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Fate {
    /// Unknown: no fsync has covered the change.
    Pending,
    Durable,
    /// Lost for good, because the fsync that covered the change failed.
    Lost,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Undo {
    pub(super) what: What,
    /// Length of the file before the change.
    pub(super) length: u64,
    /// The overwritten bytes, without zeros at the end.
    pub(super) old: Vec<u8>,
    /// For a truncation, the data beyond holes that follow `old`, by offset.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) beyond_holes: Vec<(u64, Vec<u8>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum What {
    /// `bytes` bytes were written at `offset`.
    Write { offset: u64, bytes: u64 },
    /// The file was truncated, or extended with zeros, to this length.
    Length(u64),
}

/// An event that changes the book. The ledger file is a sequence of these.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Entry {
    /// The names of a directory are about to change for the first time, and are durable as they
    /// are.
    Found { directory: String, durable: Names },
    /// Names are about to change.
    Named { directory: String, change: NameChange },
    /// The last change of names failed and did not happen.
    Withdrawn { directory: String },
    /// The changes of a directory below a number are durable, or lost.
    NamesSettled { directory: String, below: u64, fate: Fate },
    /// A file is about to change.
    Changed { file: FileId, undo: Undo },
    /// The changes of a file below a number are durable, or lost.
    Settled { file: FileId, below: u64, fate: Fate },
}

impl UnsyncedChanges {
    pub(super) fn next(&self) -> u64 {
        self.next
    }

    pub(super) fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Found { directory, durable } => {
                self.directories.insert(directory, Directory { durable, ..Directory::default() });
            }
            Entry::Named { directory, change } => {
                if let NameChange::Create { file, .. } = change {
                    // The inode may have belonged to another file, whose last name was removed
                    // before.
                    self.files.remove(&file);
                }
                let number = self.number();
                self.directories.entry(directory).or_default().pending.push((number, change));
            }
            Entry::Withdrawn { directory } => {
                self.directories.entry(directory).or_default().pending.pop();
            }
            Entry::NamesSettled { directory, below, fate } => {
                self.directories.entry(directory).or_default().settle(below, fate);
                let known = self.named();
                self.files.retain(|file, _| known.contains(file));
            }
            Entry::Changed { file, undo } => {
                let change = FileChange { number: self.number(), fate: Fate::Pending, undo };
                self.files.entry(file).or_default().push(change);
            }
            Entry::Settled { file, below, fate } => self.settle(file, below, fate),
        }
    }

    /// Drops the changes of a file that no power loss can bring back.
    pub(super) fn forget(&mut self, file: FileId) {
        self.files.remove(&file);
    }

    /// Returns the files that a name refers to, or may refer to after a power loss.
    pub(super) fn named(&self) -> BTreeSet<FileId> {
        let of = |directory: &Directory| {
            let pending = directory.pending.iter().map(|(_, change)| change.file());
            let known = directory.durable.values().chain(&directory.lost).copied();
            known.chain(pending).collect::<Vec<_>>()
        };
        self.directories.values().flat_map(of).collect()
    }

    pub(super) fn take_files(&mut self) -> BTreeMap<FileId, Vec<FileChange>> {
        std::mem::take(&mut self.files)
    }

    /// Allocates the number of a change.
    pub(super) fn number(&mut self) -> u64 {
        self.next += 1;
        self.next - 1
    }

    fn settle(&mut self, file: FileId, below: u64, fate: Fate) {
        self.settle_where(file, fate, &|change| change.number < below);
    }

    /// Records a sync of the bytes in `range`, which also covers all changes of the length.
    pub(super) fn settle_range(
        &mut self,
        file: FileId,
        below: u64,
        range: &Range<u64>,
        fate: Fate,
    ) {
        let Some(changes) = self.files.get_mut(&file) else { return };
        let synced = changes.iter().filter(|it| it.fate == Fate::Durable).count();
        if fate == Fate::Durable && synced >= SYNCED_CHANGES_MAX {
            return self.settle(file, below, fate);
        }
        for edge in [range.start, range.end] {
            for mut change in std::mem::take(changes) {
                let tail = change.undo.split_off(edge).map(|undo| FileChange { undo, ..change });
                changes.push(change);
                changes.extend(tail);
            }
        }
        self.settle_where(file, fate, &|change| {
            let is_outside =
                matches!(change.undo.what, What::Write { offset, .. } if !range.contains(&offset));
            change.number < below && !is_outside
        });
    }

    fn settle_where(&mut self, file: FileId, fate: Fate, is_covered: &dyn Fn(&FileChange) -> bool) {
        let Some(changes) = self.files.get_mut(&file) else { return };
        for change in changes.iter_mut().filter(|it| it.fate == Fate::Pending && is_covered(it)) {
            change.fate = fate;
        }
        let durable = changes.iter().take_while(|change| change.fate == Fate::Durable).count();
        changes.drain(..durable);
        if changes.is_empty() {
            self.files.remove(&file);
        }
    }
}

impl Undo {
    /// Ends a write that crosses the offset `edge` there, and returns its rest.
    fn split_off(&mut self, edge: u64) -> Option<Undo> {
        let What::Write { offset, bytes } = self.what else { return None };
        let head = edge.checked_sub(offset).filter(|it| (1..bytes).contains(it))?;
        self.what = What::Write { offset, bytes: head };
        Some(Undo {
            what: What::Write { offset: edge, bytes: bytes - head },
            length: self.length.max(edge),
            old: self.old.split_off(self.old.len().min(head as usize)),
            beyond_holes: Vec::new(),
        })
    }
}

impl Directory {
    fn settle(&mut self, below: u64, fate: Fate) {
        let settled = self.pending.iter().take_while(|(number, _)| *number < below).count();
        for (_, change) in self.pending.drain(..settled) {
            if fate == Fate::Durable {
                change.apply(&mut self.durable);
            } else {
                self.lost.insert(change.file());
            }
        }
    }
}

impl NameChange {
    pub(super) fn apply(&self, names: &mut Names) {
        match self {
            NameChange::Create { name, file } => {
                names.insert(name.clone(), *file);
            }
            NameChange::Rename { from, to, file } => {
                names.remove(from);
                names.insert(to.clone(), *file);
            }
            NameChange::Remove { name, .. } => {
                names.remove(name);
            }
        }
    }

    /// Returns whether this change, if it was the last one, has been applied to `names`. A process
    /// records a change before making it, and may be killed in between.
    pub(super) fn is_seen_in(&self, names: &Names) -> bool {
        match self {
            NameChange::Create { name: to, file } | NameChange::Rename { to, file, .. } => {
                names.get(to) == Some(file)
            }
            NameChange::Remove { name, file } => names.get(name) != Some(file),
        }
    }

    fn file(&self) -> FileId {
        match self {
            NameChange::Create { file, .. }
            | NameChange::Rename { file, .. }
            | NameChange::Remove { file, .. } => *file,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(file: FileId) -> Entry {
        let what = What::Write { offset: 0, bytes: 10 };
        Entry::Changed {
            file,
            undo: Undo { what, length: 100, old: vec![1; 10], beyond_holes: Vec::new() },
        }
    }

    #[test]
    fn a_new_file_inherits_nothing_from_the_one_whose_inode_it_got() {
        let mut book = UnsyncedChanges::default();
        // A write through a handle that was still open when the file's last name was removed.
        book.apply(write(7));
        let change = NameChange::Create { name: "new".to_owned(), file: 7 };
        book.apply(Entry::Named { directory: String::new(), change });
        assert!(book.files.is_empty());
    }

    #[test]
    fn what_is_synced_leaves_the_book_unless_something_lost_lies_under_it() {
        let mut book = UnsyncedChanges::default();
        let mut settle = |fate| {
            book.apply(write(7));
            book.apply(Entry::Settled { file: 7, below: book.next(), fate });
            book.files.get(&7).map_or(0, Vec::len)
        };
        assert_eq!(settle(Fate::Durable), 0);
        assert_eq!(settle(Fate::Lost), 1);
        assert_eq!(settle(Fate::Durable), 2);
    }
}
