//! Recovery of the log in two steps: read it without changing a file, then make what was read durable.
//!
//! All damage is found in the first step. Before the second, the caller can therefore remove leftovers,
//! and so free the space that the second needs.

use instrumentation::mark::Mark;

use super::super::cursor::EntryRef;
use super::super::directory::Directory;
use super::end::{End, drop_segments, require_droppable};
use super::replay::Replay;
use super::rewrite::rewrite;
use super::{Segment, is_without_header};
use crate::interface::EngineError;

/// A log that was read to its end and is not damaged.
pub(crate) struct Recovery<'n> {
    /// The segments before `last`, oldest first.
    earlier: Vec<Replay>,
    last: Replay,
    tail: Tail<'n>,
}

/// What follows the last complete record.
enum Tail<'n> {
    /// Bytes of the same segment and whole segments, possibly none, that no sync had covered.
    Torn { bytes: u64, segments: &'n [u64] },
    /// The segment with this number, whose creation was interrupted.
    WithoutHeader(u64),
}

/// The log after recovery.
#[derive(Debug)]
pub(crate) struct Recovered {
    /// The segment that takes new records.
    pub(crate) segment: Segment,
    /// Sequence number of the next batch; all batches before it are synced.
    pub(crate) next_sequence: u64,
    /// Whether the log itself states that, so that later damage cannot pass for a torn tail.
    pub(crate) is_marked: bool,
}

impl<'n> Recovery<'n> {
    /// Replays the segments `numbers`, oldest first, and passes every entry to `apply` in order, with the
    /// sequence number of its batch.
    ///
    /// *Requires* at least one number. Holds a file handle and a read buffer for each segment.
    pub(crate) fn read(
        directory: &Directory,
        mut numbers: &'n [u64],
        mut apply: impl FnMut(u64, EntryRef<'_>),
    ) -> Result<Recovery<'n>, EngineError> {
        Mark::SeveralLogsReplayed.hit_if(|| numbers.len() > 1);
        let mut earlier = Vec::new();
        loop {
            let (&number, later) =
                numbers.split_first().expect("recovery stops at the last segment");
            let mut last = Replay::begin(directory, number, earlier.last().map(Replay::sequence))?;
            last.run(&mut apply)?;
            if let Some(tail) = Tail::of(&mut last, directory, later)? {
                return Ok(Recovery { earlier, last, tail });
            }
            earlier.push(last);
            numbers = later;
        }
    }

    /// Whether the log ends in a bad record that a crash does not explain.
    pub(crate) fn has_corrupt_tail(&mut self) -> Result<bool, EngineError> {
        Ok(matches!(self.tail, Tail::Torn { bytes: 1.., .. }) && !self.last.looks_torn()?)
    }

    /// Cuts off a torn tail and makes the rest durable, because some records may only be in the page cache.
    pub(crate) fn finish(self, directory: &Directory) -> Result<Recovered, EngineError> {
        let Recovery { earlier, last, tail } = self;
        let next_sequence = last.sequence();
        if let Tail::Torn { bytes, segments } = tail
            && (bytes > 0 || !segments.is_empty())
        {
            Mark::TornLogCut.hit();
            let (path, offset) = (last.path().display(), last.offset());
            tracing::warn!(
                %path, offset, torn_bytes = bytes, next_sequence, ?segments,
                "truncating the incomplete end of the log"
            );
            drop_segments(directory, segments)?;
        }
        // Each is dropped before more is written: a replaced file takes up space while it is open.
        for replay in earlier {
            rewrite(directory, &replay)?;
        }
        rewrite(directory, &last)?;
        let (segment, is_marked) = match tail {
            Tail::Torn { .. } => (last.resume(directory)?, last.is_marked()),
            Tail::WithoutHeader(number) => {
                drop(last);
                Mark::LogRecreated.hit();
                tracing::warn!(number, "recreating a segment whose creation was interrupted");
                (Segment::create(directory, number, next_sequence, next_sequence - 1)?, true)
            }
        };
        Ok(Recovered { segment, next_sequence, is_marked })
    }
}

impl<'n> Tail<'n> {
    /// Returns what follows `replay`, or `None` if the log continues in the segments `later`.
    fn of(
        replay: &mut Replay,
        directory: &Directory,
        later: &'n [u64],
    ) -> Result<Option<Tail<'n>>, EngineError> {
        match (End::of(replay, directory, later)?, later) {
            (End::Goes, &[number]) if is_without_header(directory, number)? => {
                Ok(Some(Tail::WithoutHeader(number)))
            }
            (End::Goes, _) => Ok(None),
            (End::Stops { torn_bytes }, _) => {
                for &number in later {
                    let is_last = later.last() == Some(&number);
                    require_droppable(directory, number, is_last, replay.sequence())?;
                }
                Ok(Some(Tail::Torn { bytes: torn_bytes, segments: later }))
            }
        }
    }
}
