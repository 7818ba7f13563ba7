//! Joins a recording up to a crash with the recording of the restart that follows it.
//!
//! The restart ran on a copy of the crashed files, whose disk has other inode and journal numbers, and on which
//! everything was durable. Joining translates those numbers, so that what a kill left unsynced can still be lost.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::sync::Arc;

use super::{CrashPoint, Effect, Id, Loss, Model, Operation, Recording, Snapshot};
use crate::disk::mounted::ROOT;

/// Exceeds the inode and journal numbers of any one recording.
const NUMBER_OFFSET: u64 = 1 << 40;

/// The crash within a joined recording.
pub(super) struct Restart {
    /// The first operation after it.
    pub(super) index: usize,
    /// The data of the writes after it.
    pub(super) bytes: Arc<File>,
    /// `None` for a kill.
    losses: Option<Vec<Loss>>,
}

impl CrashPoint<'_> {
    /// Returns the recording in which `restart` follows a power loss with `losses` at this point, or without
    /// them a kill.
    pub fn join(&self, losses: Option<&[Loss]>, restart: &Recording) -> io::Result<Recording> {
        assert!(self.recording.restart.is_none(), "a recording has at most one restart");
        let mut operations = self.recording.operations[..self.index].to_vec();
        operations.extend(translate(restart, &self.apply(losses.unwrap_or_default())?.snapshot)?);
        extend_journal_commits(&mut operations, self.index);
        Ok(Recording {
            operations,
            bytes: Arc::clone(&self.recording.bytes),
            bases: self.recording.bases.clone(),
            restart: Some(Restart {
                index: self.index,
                bytes: Arc::clone(&restart.bytes),
                losses: losses.map(<[Loss]>::to_vec),
            }),
        })
    }

    /// Carries out the power loss of a joined recording, if it is at this point.
    pub(super) fn restart_if_due(&mut self) -> io::Result<()> {
        if let Some(Restart { index, losses: Some(losses), .. }) = &self.recording.restart
            && *index == self.index
        {
            let files = self.apply(losses)?.snapshot;
            *self =
                CrashPoint { index: *index, ..CrashPoint::on(files, self.recording, self.model) };
        }
        Ok(())
    }
}

impl<'r> CrashPoint<'r> {
    /// Returns the first point after the restart in the result of [`CrashPoint::join`], without a replay.
    pub fn continue_in(&self, joined: &'r Recording) -> io::Result<CrashPoint<'r>> {
        let mut point = CrashPoint { recording: joined, ..self.clone() };
        point.restart_if_due().map(|()| point)
    }

    fn on(files: Snapshot, recording: &'r Recording, model: Model) -> CrashPoint<'r> {
        CrashPoint { cached: files.clone(), durable: files, ..CrashPoint::first(recording, model) }
    }
}

impl Snapshot {
    /// Returns the files at the end of `recording`, which began on a copy of these.
    pub fn after(&self, mut recording: Recording) -> io::Result<Snapshot> {
        recording.operations = translate(&recording, self)?;
        let mut point = CrashPoint::on(self.clone(), &recording, Model::default());
        point.advance_to(recording.operations.len())?;
        Ok(point.cached)
    }
}

/// Returns the program's operations in `recording`, with the inode numbers of the `files` on which it began.
fn translate(recording: &Recording, files: &Snapshot) -> io::Result<Vec<Operation>> {
    let mut operations = recording.operations.iter();
    let mut known = BTreeMap::from([(ROOT, ROOT)]);
    for initial in operations.by_ref().take_while(|it| !matches!(it.effect, Effect::SyncAll)) {
        if let Effect::Names(change) = &initial.effect
            && let [((directory, name), Some(id))] = &change[..]
        {
            let original = files.look_up(&(known[directory], name.clone()));
            let absent = || io::Error::other(format!("the crash state has no {}", name.display()));
            known.insert(*id, original.ok_or_else(absent)?);
        }
    }
    let unused = files.last_id().next_multiple_of(NUMBER_OFFSET);
    let renumber = |id: &mut Id| *id = known.get(&*id).copied().unwrap_or(*id + unused);
    let mut operations: Vec<Operation> = operations.cloned().collect();
    for operation in &mut operations {
        operation.number += NUMBER_OFFSET;
        match &mut operation.effect {
            Effect::Inode(file, _) | Effect::Write { file, .. } | Effect::Resize { file, .. } => {
                renumber(file);
            }
            Effect::Names(change) => {
                for ((directory, _), id) in change {
                    renumber(directory);
                    id.iter_mut().for_each(renumber);
                }
            }
            Effect::Sync { inode, end, journal_end, .. } => {
                renumber(inode);
                *end += NUMBER_OFFSET;
                if *journal_end > 0 {
                    *journal_end += NUMBER_OFFSET;
                }
            }
            Effect::SyncAll | Effect::Mark => {}
        }
    }
    Ok(operations)
}

/// Lets each fsync after the `restart` also commit the journal up to its inode's last change before it.
fn extend_journal_commits(operations: &mut [Operation], restart: usize) {
    let (before, after) = operations.split_at_mut(restart);
    let mut ends = BTreeMap::<Id, u64>::new();
    let mut names = BTreeMap::new();
    let mut end = 0_u64;
    for operation in &*before {
        if operation.call.is_some() && !operation.is_sync() {
            end = end.max(operation.number + 1);
        }
        match &operation.effect {
            Effect::Inode(file, _) | Effect::Write { file, .. } | Effect::Resize { file, .. } => {
                ends.insert(*file, end);
            }
            Effect::Names(change) => {
                for (place, new) in change {
                    let old = names.insert(place, *new).flatten();
                    ends.extend(
                        [Some(place.0), old, *new].into_iter().flatten().map(|id| (id, end)),
                    );
                }
            }
            _ => {}
        }
    }
    for operation in after {
        match &mut operation.effect {
            Effect::Inode(inode, _) => {
                ends.insert(*inode, end);
            }
            Effect::Sync { inode, journal_end, .. } => {
                *journal_end = ends.get(&*inode).copied().unwrap_or(0).max(*journal_end);
            }
            _ => {}
        }
    }
}
