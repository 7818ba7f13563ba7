//! Makes a replayed segment durable by replacing it with a copy.
//!
//! An fsync is not enough. When one fails, Linux keeps the pages in the page cache and marks them as clean.
//! The next process replays them, and its own fsync succeeds without writing them. That leaves a hole in the
//! log, before records that are acknowledged later. Writing the records again in place would put those at
//! risk that are durable already.
//!
//! Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020, §3.

use std::io::{self, ErrorKind};

use super::super::directory::Directory;
use super::replay::Replay;
use super::window::Window;
use crate::interface::EngineError;

/// Replaces the segment of `replayed` with a durable copy that ends after its last complete record.
///
/// Without space for a copy the segment is only synced. That can leave the hole, but refusing would also keep
/// every node from starting whose fsyncs have all succeeded.
pub(super) fn rewrite(directory: &Directory, replayed: &Replay) -> Result<(), EngineError> {
    let path = replayed.path();
    let mut original = Window::open(directory, path.to_owned())?;
    let published = directory.publish_in_parts(path, |copy| {
        original.copy_to(copy, replayed.offset())?;
        verify(Window::open(directory, copy.path().to_owned())?, replayed)
    });
    match published {
        Err(EngineError::Io {
            kind: ErrorKind::StorageFull | ErrorKind::QuotaExceeded, ..
        }) => {
            directory.last_sync()?;
            // If the removal of the unfinished copy failed too, it still fills the disk.
            directory.list()?.temporary.iter().try_for_each(|copy| directory.remove(copy))?;
            tracing::warn!(
                path = %path.display(),
                "no space to copy the log: if an fsync has failed before, free space and restart the node now"
            );
            original.sync()
        }
        published => published,
    }
}

/// Fails unless `copy` has all records of `replayed`. Pages that were never written may have left the page
/// cache since the replay.
fn verify(copy: Window, replayed: &Replay) -> Result<(), EngineError> {
    let end = Replay::of(copy, replayed.number())
        .and_then(|mut copy| copy.run(&mut |_, _| ()).map(|()| copy.sequence()));
    match end {
        Ok(sequence) if sequence == replayed.sequence() => Ok(()),
        // The next start tells whether the segment itself is damaged.
        Ok(_) | Err(EngineError::Damaged { .. }) => {
            let changed = io::Error::other("the file changed while it was read; start again");
            Err(EngineError::io("copy", replayed.path())(changed))
        }
        Err(error) => Err(error),
    }
}
