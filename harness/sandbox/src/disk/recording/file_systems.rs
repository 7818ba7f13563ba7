//! Decides which real file systems can leave a crash state. The models allow more than each of them does.
//!
//! Source: Linux, `Documentation/admin-guide/ext4.rst` (`auto_da_alloc`), and the comparison with the kernel
//! that `docs/reference/disks.md` describes.

use std::collections::BTreeMap;
use std::io;

use super::{CrashPoint, Effect, Id, Loss, LossKind, Model, Snapshot};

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
    /// An append has set the length of a file, and its last bytes are zeros.
    ZeroTail,
    /// A file has replaced another one by a rename, and has zeros in place of its data.
    ZerosAfterRename,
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
            FileSystems::ShortAfterRename => &["xfs"],
            FileSystems::ZeroTail | FileSystems::ZerosAfterRename => &["ext4"],
            FileSystems::TornNewBlock | FileSystems::Posix => &[],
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
        Ok(result)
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
