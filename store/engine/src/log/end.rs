//! Finds the end of the log: in its last segment, or in an earlier one that a power loss tore.
//!
//! ```text
//! segment n             segment n + 1                        the log
//! complete up to s      its first record is s                continues
//! complete up to s      its first is after s, synced < s     ends at s
//! torn at s             synced < s                           ends at s
//! torn, or ends, at s   it or a later one: synced >= s       is damaged
//! ```
//!
//! If writes are not synced one by one, a segment ends without an fsync and the kernel writes it back at any
//! time. A power loss may then remove the end of one segment and keep the next. Neither the lost records nor
//! those after them were promised to be durable. Replaying the later ones alone would produce a state that
//! never existed, so the log ends at the tear and later segments are removed.
//!
//! Source: distinguishing a tear from damage by later records follows Alagappan et al., "Protocol-Aware
//! Recovery for Consensus-Based Storage", FAST 2018, §3.3.

use super::super::directory::Directory;
use super::is_without_header;
use super::replay::{Replay, does_not_follow};
use crate::interface::EngineError;

/// How a segment ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// After its last record; the log continues in the next segment.
    Goes,
    /// The log ends here. Nothing after the last complete record, here or in later segments, was promised to
    /// be durable.
    Stops {
        /// Bytes after that record in this segment, without the zeros at its end.
        torn_bytes: u64,
    },
}

impl End {
    /// Determines the end of a segment that was replayed and is followed by the segments `later`.
    pub(super) fn of(
        replay: &mut Replay,
        directory: &Directory,
        later: &[u64],
    ) -> Result<End, EngineError> {
        let torn_bytes = replay.torn_bytes()?;
        if let Some(&next) = later.first() {
            let next = readable(directory, next)?;
            // An unreadable header is reported when recovery continues with that segment.
            let follows = next.as_ref().is_none_or(|next| next.sequence() <= replay.sequence());
            if torn_bytes == 0 && follows {
                return Ok(End::Goes);
            }
            if next.is_some() && follows {
                return Err(replay
                    .damaged("invalid record, although the log continues in the next segment"));
            }
        }
        refuse_synced(replay, directory, later)?;
        Ok(End::Stops { torn_bytes })
    }
}

/// Fails if a later record or header states that the next record was synced: its absence is then damage and
/// not a tear.
fn refuse_synced(
    replay: &mut Replay,
    directory: &Directory,
    later: &[u64],
) -> Result<(), EngineError> {
    let lost = replay.sequence();
    if replay.calls_synced(lost)? {
        return Err(replay.damaged("a record is incomplete, and a later one says it was synced"));
    }
    for &number in later {
        let other = readable(directory, number)?;
        if other.map_or(Ok(false), |mut other| other.calls_synced(lost))? {
            return Err(replay.damaged("a record is lost, and a later segment says it was synced"));
        }
    }
    Ok(())
}

/// Opens a segment; `None` if its header is invalid.
fn readable(directory: &Directory, number: u64) -> Result<Option<Replay>, EngineError> {
    match Replay::begin(directory, number, None) {
        Err(EngineError::Damaged { .. }) => Ok(None),
        replay => replay.map(Some),
    }
}

/// Fails unless a power loss can have left segment `number` after a log that ends before `sequence`: every
/// segment but the last must have a header, and its sequence numbers must not go back.
pub(crate) fn require_droppable(
    directory: &Directory,
    number: u64,
    is_last: bool,
    sequence: u64,
) -> Result<(), EngineError> {
    if is_last && is_without_header(directory, number)? {
        return Ok(());
    }
    let replay = Replay::begin(directory, number, None)?;
    let follows = replay.sequence() >= sequence;
    if follows { Ok(()) } else { Err(does_not_follow(directory, number)) }
}

/// Removes the segments `later`, which have passed [`require_droppable`].
///
/// Removes the last one first and makes that durable before it removes the one before, because POSIX does not
/// order two changes of a directory, and a gap between segments would fail the next start.
pub(super) fn drop_segments(directory: &Directory, later: &[u64]) -> Result<(), EngineError> {
    for &number in later.iter().rev() {
        directory.remove(&directory.log(number))?;
        directory.sync()?;
    }
    Ok(())
}
