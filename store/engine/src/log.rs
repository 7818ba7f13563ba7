//! Write-ahead log: every batch in commit order, in segments that end together with a memtable.
//!
//! A start replays the log. It cuts off a torn tail, which a crash during a write leaves, because nothing in
//! it was promised to be durable. Damage anywhere else is an error, since the records after it would
//! otherwise be lost silently. The `synced` fields of records and segment headers distinguish the two cases
//! (see [`format`](super::format)). Zeros at the end of a segment are space allocated ahead, and are neither.
//!
//! Segments are numbered without gaps from the oldest that the manifest names, and sequence numbers run
//! through them without gaps. If each write is synced ([`Sync::Always`](settings::Sync::Always)), a segment is
//! synced to its last record before the next one is created, and the next header says so. In the other modes
//! the header states how far the last sync reached. After a power loss, the tear may then lie in any segment
//! from there on, and the log ends at it ([`End`]).
//!
//! A `synced` field must be true for *all* records up to that sequence. Otherwise a tear would pass for
//! damage and the engine would not start. Three rules ensure this:
//!
//! - Syncing the current segment covers only that file, and only what was appended before the sync began.
//!   Segments that ended without an fsync are therefore tracked until a table holds their data, and are
//!   synced first; and the range that a sync covers is fixed when it begins ([`SyncTracker`]). This is why an
//!   orderly close can mark the log as durable in every sync mode.
//! - Recovery calls the records that it read durable, although a killed process may have left them in the
//!   page cache. It therefore rewrites the segments it replayed ([`rewrite`]). That includes those that a later
//!   header calls synced: a start without space for the rewrite may have written that header.
//! - A segment header and its name are durable before a record follows it. So only the last segment can lack
//!   a header, and the headers of later segments are known even if their records are lost.
//!
//! Limits: damage to records that no later record calls synced is cut off like a tear. Unless it is made of
//! zeros, as a tear is, the [`Losses`](crate::Losses) record that. A clean end appends an empty record that
//! calls all earlier ones synced. A start after a failed fsync that has no space
//! for the rewrite can leave a hole, which passes for damage.
//!
//! Source: Mohan et al., "ARIES", TODS 1992, §3, for the log; Gray and Reuter, "Transaction Processing",
//! 1993, §9.2, for finding the end of the log by reading instead of storing it.

use super::cursor::EntryRef;
use super::directory::Directory;
use super::format::{SEGMENT_HEADER_BYTES, SegmentHeader};
use crate::interface::EngineError;

mod end;
mod reach;
mod recovery;
mod replay;
mod rewrite;
mod salvage;
mod segment;
mod sync_tracker;
#[cfg(test)]
mod tests;
mod window;

pub(super) use end::{End, require_droppable};
pub(super) use recovery::{Recovered, Recovery};
use replay::Replay;
pub(super) use replay::does_not_follow;
pub(super) use salvage::SalvagedLog;
pub(super) use segment::Segment;
pub(super) use sync_tracker::SyncTracker;
use window::Window;

/// Contents of one segment.
#[derive(Clone, Debug)]
pub(super) struct Inspection {
    /// Sequence number of the first record.
    pub(super) first_sequence: u64,
    /// Sequence number after that of the last complete record.
    pub(super) next_sequence: u64,
    /// Offset of the end of the last complete record.
    pub(super) bytes: u64,
    /// How the segment ends, or why that end is invalid.
    pub(super) end: Result<End, EngineError>,
}

/// Reads one segment, followed by the segments `later`, as [`Recovery::read`] would. Does not
/// check that the segment continues the one before it.
pub(super) fn inspect(
    directory: &Directory,
    number: u64,
    later: &[u64],
    mut apply: impl FnMut(u64, EntryRef<'_>),
) -> Result<Inspection, EngineError> {
    let mut replay = Replay::begin(directory, number, None)?;
    let first_sequence = replay.sequence();
    let run = replay.run(&mut apply);
    let end = run.and_then(|()| End::of(&mut replay, directory, later));
    let (next_sequence, bytes) = (replay.sequence(), replay.offset());
    Ok(Inspection { first_sequence, next_sequence, bytes, end })
}

/// Checks that the first `bytes` of segment `number` hold all records before `next_sequence`. Reads them
/// from the disk, and calls `read` with the size of each entry.
pub(super) fn verify(
    directory: &Directory,
    number: u64,
    (bytes, next_sequence): (u64, u64),
    mut read: impl FnMut(u64),
) -> Result<(), EngineError> {
    let window = Window::open(directory, directory.log(number))?;
    window.evict(bytes);
    let mut replay = Replay::of(window, number)?;
    replay.run(&mut |_, (key, value)| read((key.len() + value.map_or(0, <[u8]>::len)) as u64))?;
    let is_whole = replay.sequence() >= next_sequence;
    if is_whole { Ok(()) } else { Err(replay.damaged("a record cannot be read")) }
}

/// Whether segment `number` holds nothing beyond a header, so that it never had a record.
pub(super) fn is_unused(directory: &Directory, number: u64) -> Result<bool, EngineError> {
    let mut window = Window::open(directory, directory.log(number))?;
    Ok(window.content_end(0)? <= SEGMENT_HEADER_BYTES as u64)
}

/// Whether segment `number` ends before a complete header. The header is synced before the first record is
/// written, so such a segment never had a record.
pub(super) fn is_without_header(directory: &Directory, number: u64) -> Result<bool, EngineError> {
    let mut window = Window::open(directory, directory.log(number))?;
    let header = window.get(0, SEGMENT_HEADER_BYTES)?.and_then(SegmentHeader::decode);
    Ok(header.is_none() && window.content_end(0)? <= SEGMENT_HEADER_BYTES as u64)
}
