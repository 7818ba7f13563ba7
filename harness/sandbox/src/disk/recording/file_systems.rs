//! Decides which real file systems can leave a crash state. The models allow more than each of them does.
//!
//! Source: Linux, `Documentation/admin-guide/ext4.rst` (`auto_da_alloc`), `fs/ext4/fsync.c`, and the comparison with the kernel
//! that `docs/reference/disks.md` describes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use nix::libc::{S_IFDIR, S_IFMT};

use super::{CrashPoint, CrashState, Effect, Id, Loss, LossKind, Model, Snapshot};
use crate::disk::mounted::ROOT;

/// Where a crash state can occur. The default is everywhere.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileSystems {
    /// On ext4 and XFS.
    #[default]
    Both,
    /// A file was truncated to zero, and lacks its new data.
    ReplacedInPlace,
    /// A file has replaced another one by a rename, and is too short.
    ShortAfterRename,
    /// A change of a name or a length is lost, although some directory was synced after it.
    PastDirectorySync,
    /// An append has set the length of a file, and its last bytes are zeros.
    ZeroTail,
    /// A file has replaced another one by a rename, and has zeros in place of its data.
    ZerosAfterRename,
    /// Both `PastDirectorySync`, and zeros that only ext4 leaves.
    Mixed,
    /// Only with [`Model::append_holes`].
    TornNewBlock,
    /// Only under [`Model::posix`].
    Posix,
}

impl FileSystems {
    /// Returns those that are known to leave the state with their default options.
    pub fn names(self) -> &'static [&'static str] {
        match self {
            FileSystems::Both | FileSystems::ReplacedInPlace => &["ext4", "xfs"],
            FileSystems::ShortAfterRename | FileSystems::PastDirectorySync => &["xfs"],
            FileSystems::ZeroTail | FileSystems::ZerosAfterRename => &["ext4"],
            FileSystems::Mixed | FileSystems::TornNewBlock | FileSystems::Posix => &[],
        }
    }

    /// Whether ext4 can leave the state with some mount options.
    pub fn is_possible_on_ext4(self) -> bool {
        !matches!(self, FileSystems::PastDirectorySync | FileSystems::Mixed | FileSystems::Posix)
    }

    /// Returns where a state can occur that has both traits.
    #[must_use]
    pub fn and(self, other: FileSystems) -> FileSystems {
        match (self.min(other), self.max(other)) {
            (FileSystems::PastDirectorySync, rarer) if rarer.names() == ["ext4"] => {
                FileSystems::Mixed
            }
            (_, rarer) => rarer,
        }
    }

    /// Returns a sentence for reports.
    pub fn description(self) -> &'static str {
        match self {
            FileSystems::Both => "possible on ext4 and XFS",
            FileSystems::ReplacedInPlace => {
                "possible on ext4 and XFS; ext4's auto_da_alloc starts writing a truncated file only when it is closed"
            }
            FileSystems::ShortAfterRename => {
                "possible on XFS, and on ext4 with noauto_da_alloc. The default, auto_da_alloc, starts \
                 writing the file at the rename, but a crash soon afterwards can still leave zeros"
            }
            FileSystems::PastDirectorySync => {
                "possible on XFS, but not on ext4, where the fsync of any directory commits the whole journal"
            }
            FileSystems::Mixed => {
                "not possible on ext4 or XFS: one of its losses needs ext4, and another needs XFS"
            }
            FileSystems::ZeroTail => "possible on ext4; on XFS an append does not end in zeros",
            FileSystems::ZerosAfterRename => {
                "possible on ext4: auto_da_alloc starts writing the file at the rename, but does not wait for it"
            }
            FileSystems::TornNewBlock => {
                "needs append-holes: not possible on ext4 or XFS with their default options"
            }
            FileSystems::Posix => "not possible on ext4; POSIX allows it, and XFS is not ruled out",
        }
    }
}

impl CrashPoint<'_> {
    /// Returns where the state with `losses` can occur.
    pub fn file_systems(&self, losses: &[Loss]) -> io::Result<FileSystems> {
        let state = self.apply(losses)?;
        let stricter = [
            (Model { posix: false, ..self.model }, FileSystems::Posix),
            (Model::default(), FileSystems::TornNewBlock),
        ];
        let applies = [self.model.posix, self.model.append_holes];
        for ((model, otherwise), _) in stricter.into_iter().zip(applies).filter(|(_, it)| *it) {
            let other = CrashPoint::at(self.recording, model, self.index)?.apply(losses)?;
            if other.snapshot.digest() != state.snapshot.digest() {
                return Ok(otherwise);
            }
        }
        let mut result =
            if state.snapshot.has_zero_tail { FileSystems::ZeroTail } else { FileSystems::Both };
        let survives = |operation: usize| !state.lost.contains_key(&operation);
        let renames = self.replacing_renames()?;
        for change in self.pending.iter().filter(|it| it.is_append()) {
            let Ok(at) = losses.binary_search_by_key(&change.operation, |it| it.operation) else {
                continue;
            };
            let rename = change.file.and_then(|it| renames.get(&it));
            if rename.is_some_and(|it| *it > change.operation && survives(*it)) {
                result = result.max(match losses[at].kind {
                    LossKind::Hole => FileSystems::ZerosAfterRename,
                    LossKind::Whole | LossKind::Torn => FileSystems::ShortAfterRename,
                });
            } else if self.pending.iter().take_while(|it| it.operation < change.operation).any(
                |it| {
                    it.file == change.file
                        && matches!(self.effect(it), Effect::Resize { length: 0, .. })
                },
            ) {
                result = result.max(FileSystems::ReplacedInPlace);
            }
        }
        if self.loses_past_directory_sync(&state) {
            result = result.and(FileSystems::PastDirectorySync);
        }
        Ok(result)
    }

    /// Whether `state` lacks a journal entry that ext4 has committed, with all others, for the fsync of a directory.
    fn loses_past_directory_sync(&self, state: &CrashState) -> bool {
        let operations = &self.recording.operations[..self.index];
        let mut directories = BTreeSet::from([ROOT]);
        let mut committed_end = 0;
        for operation in operations {
            match operation.effect {
                Effect::Inode(id, ref attributes) if attributes.mode & S_IFMT == S_IFDIR => {
                    directories.insert(id);
                }
                Effect::Sync { inode, end, has_failed: false, .. }
                    if directories.contains(&inode) =>
                {
                    committed_end = committed_end.max(end);
                }
                _ => {}
            }
        }
        state.lost.iter().any(|(&index, &kind)| {
            let is_entry =
                matches!(operations[index].effect, Effect::Names(_) | Effect::Resize { .. });
            is_entry && kind != LossKind::Hole && operations[index].number < committed_end
        })
    }

    /// Returns for each file the last rename so far by which it replaced another one.
    fn replacing_renames(&self) -> io::Result<BTreeMap<Id, usize>> {
        let mut names = Snapshot::default();
        let mut renames = BTreeMap::new();
        for (index, operation) in self.recording.operations[..self.index].iter().enumerate() {
            // A first crash may have undone some of the names so far.
            if index == self.recording.restart_index() {
                names = CrashPoint::at(self.recording, self.model, index)?.cached;
            }
            let Effect::Names(change) = &operation.effect else { continue };
            for (place, new) in change {
                if let (Some(_), Some(file)) = (names.look_up(place), *new)
                    && operation.removes_name()
                {
                    renames.insert(file, index);
                }
            }
            names.rename(change);
        }
        Ok(renames)
    }
}
