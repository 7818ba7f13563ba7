//! Reports the changes of a tree to its recorder, if it has one.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use fuser::FileType;
use nix::libc::{S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG};
use rustix::fs::{SeekFrom, seek};

use super::durability::SyncStart;
use super::{Id, ROOT, State, Tree};
use crate::disk::FileOperation;
use crate::disk::faulty_file::ZEROS;
use crate::disk::mounted::Call;
use crate::disk::recording::{Attributes, Effect, Recorder};

impl Tree {
    /// Starts a recording, with the present files as durable.
    pub(in super::super) fn record_to(&mut self, recorder: Recorder) -> io::Result<()> {
        self.recorder = Some(recorder);
        let (state, mut seen) = (self.state(), BTreeSet::new());
        let mut rest = vec![ROOT];
        while let Some(id) = rest.pop() {
            self.record_inode(&state, id);
            if state.inodes[&id].kind == FileType::RegularFile {
                self.record_content(id)?;
                // This restores its time.
                self.record_inode(&state, id);
            }
            for (name, entry) in state.names.within(id) {
                self.record_silently(
                    Effect::Names(vec![((id, name.to_owned()), Some(entry))]),
                    &[],
                );
                rest.extend(seen.insert(entry).then_some(entry));
            }
        }
        self.record_silently(Effect::SyncAll, &[]);
        Ok(())
    }

    fn record_content(&self, file: Id) -> io::Result<()> {
        let content = File::open(self.content(file))?;
        if let Some(recorder) = &self.recorder
            && recorder.options.store_initial(file, &content)?
        {
            return Ok(());
        }
        let mut buffer = ZEROS.to_vec();
        let mut end = 0;
        let length = content.metadata()?.len();
        self.record_silently(Effect::Resize { file, length }, &[]);
        while end < length {
            let start = match seek(&content, SeekFrom::Data(end)) {
                Err(rustix::io::Errno::NXIO) => break,
                start => start?,
            };
            let count = content.read_at(&mut buffer, start)?;
            end = start + count as u64;
            self.record_silently(
                Effect::Write { file, range: start..end, source: 0 },
                &buffer[..count],
            );
        }
        Ok(())
    }

    /// Records an effect that is no crash point.
    fn record_silently(&self, effect: Effect, data: &[u8]) {
        if let Some(recorder) = &self.recorder {
            recorder.record(0, None, effect, data);
        }
    }

    pub(super) fn record_inode(&self, state: &State, id: Id) {
        let Some(inode) = state.inodes.get(&id).filter(|_| self.recorder.is_some()) else { return };
        let kind = match inode.kind {
            FileType::Directory => S_IFDIR,
            FileType::RegularFile => S_IFREG,
            FileType::Symlink => S_IFLNK,
            _ => S_IFIFO,
        };
        let attributes = Attributes {
            mode: kind | u32::from(inode.mode),
            owner: inode.owner,
            modified: self
                .content(id)
                .metadata()
                .and_then(|it| it.modified())
                .unwrap_or(inode.touched),
            link_target: inode.target.clone(),
            xattrs: inode.xattrs.entries(),
        };
        self.record_silently(Effect::Inode(id, attributes), &[]);
    }

    /// Records a change of an inode that was made when the journal was at `number`.
    pub(super) fn record(
        &self,
        number: u64,
        (operation, id): (FileOperation, Id),
        effect: Effect,
        data: &[u8],
    ) {
        if let Some(recorder) = &self.recorder {
            recorder.record(
                number,
                Some(Call { operation, paths: vec![self.path(id, None)] }),
                effect,
                data,
            );
        }
    }

    pub(super) fn record_write(&self, number: u64, file: Id, offset: u64, data: &[u8]) {
        let range = offset..offset + data.len() as u64;
        if !range.is_empty() {
            self.record(
                number,
                (FileOperation::Write, file),
                Effect::Write { file, range, source: 0 },
                data,
            );
        }
    }

    /// Carries out `sync` and records it, unless the recorder lets this fsync fail.
    pub(super) fn record_fsync(
        &self,
        inode: Id,
        SyncStart { end, journal_end }: SyncStart,
        range: Option<Range<u64>>,
        sync: &dyn Fn() -> io::Result<()>,
    ) -> io::Result<()> {
        let Some(recorder) = &self.recorder else { return sync() };
        let call = Call { operation: FileOperation::Fsync, paths: vec![self.path(inode, None)] };
        let has_failed = recorder.begin_fsync(&call);
        if !has_failed {
            sync()?;
        }
        recorder.record(
            end,
            Some(call),
            Effect::Sync { inode, end, journal_end, has_failed, range },
            &[],
        );
        if has_failed { Err(nix::errno::Errno::EIO.into()) } else { Ok(()) }
    }
}
