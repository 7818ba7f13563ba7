//! Reads one log segment: its records up to the first incomplete one, and what follows that.

use std::path::Path;

use instrumentation::bug::Bug;

use super::super::cursor::EntryRef;
use super::super::directory::Directory;
use super::super::format::{
    RECORD_HEADER_BYTES, RecordHeader, SEGMENT_HEADER_BYTES, SegmentHeader, UNWRITTEN_BYTES_MIN,
    crc, take_entry,
};
use super::segment::Segment;
use super::window::Window;
use crate::interface::EngineError;

/// The unit in which a disk writes, or loses a write.
const SECTOR_BYTES: u64 = 512;

/// Reads the records of one segment. Order of calls: `begin [run] (torn_bytes | calls_synced)*`.
pub(super) struct Replay {
    window: Window,
    header: SegmentHeader,
    /// Offset of the next record.
    offset: u64,
    /// Sequence number that the next record must have.
    sequence: u64,
    /// The last sequence that the header, or a record read so far, states to be synced.
    stated_synced: u64,
    /// The last sequence whose record contains entries. Before such a record was read: the one before this
    /// segment, since earlier segments may contain entries.
    last_nonempty: u64,
}

impl Replay {
    /// Reads the header of segment `number`. Fails if the segment does not begin at sequence `expected`, if
    /// given.
    pub(super) fn begin(
        directory: &Directory,
        number: u64,
        expected: Option<u64>,
    ) -> Result<Replay, EngineError> {
        let replay = Replay::of(Window::open(directory, directory.log(number))?, number)?;
        if expected.is_some_and(|sequence| sequence != replay.sequence) {
            return Err(does_not_follow(directory, number));
        }
        Ok(replay)
    }

    /// Reads the header of a file that holds segment `number`.
    pub(super) fn of(mut window: Window, number: u64) -> Result<Replay, EngineError> {
        let header = window.get(0, SEGMENT_HEADER_BYTES)?.and_then(SegmentHeader::decode);
        // Real sequence numbers stay far below this limit, so that adding to them never overflows.
        let is_possible = |it: &SegmentHeader| {
            (1..=u64::MAX / 2).contains(&it.first_sequence) && it.synced < it.first_sequence
        };
        let header = header.filter(|header| header.number == number && is_possible(header));
        let wrong = || EngineError::damaged(window.path(), 0, "the segment's header is wrong");
        let header = header.ok_or_else(wrong)?;
        let sequence = header.first_sequence;
        let (stated_synced, last_nonempty) = (header.synced, sequence - 1);
        let offset = SEGMENT_HEADER_BYTES as u64;
        Ok(Replay { window, header, offset, sequence, stated_synced, last_nonempty })
    }

    /// Passes the entries of all records to `apply`, up to the first incomplete record.
    pub(super) fn run(
        &mut self,
        apply: &mut impl FnMut(u64, EntryRef<'_>),
    ) -> Result<(), EngineError> {
        loop {
            let sequence = self.sequence;
            let Some((synced, mut payload)) = self.record()? else { return Ok(()) };
            let bytes = (RECORD_HEADER_BYTES + payload.len()) as u64;
            let is_filled = !payload.is_empty();
            while !payload.is_empty() {
                let Some(entry) = take_entry(&mut payload) else {
                    return Err(self.damaged("a record has malformed entries"));
                };
                apply(sequence, entry);
            }
            self.offset += bytes;
            self.stated_synced = self.stated_synced.max(synced);
            if is_filled {
                self.last_nonempty = sequence;
            }
            let next = sequence.checked_add(1);
            self.sequence = next.ok_or_else(|| self.damaged("the sequence number is too large"))?;
        }
    }

    /// Returns the `synced` field and the payload of the next record, or `None` if it is incomplete or out of
    /// sequence.
    fn record(&mut self) -> Result<Option<(u64, &[u8])>, EngineError> {
        let salt = self.header.salt;
        let header = self.window.get(self.offset, RECORD_HEADER_BYTES)?;
        let header = header.and_then(|bytes| RecordHeader::decode(bytes, salt));
        let Some(header) = header.filter(|it| it.sequence == self.sequence) else {
            return Ok(None);
        };
        let offset = self.offset + RECORD_HEADER_BYTES as u64;
        let payload = self.window.get(offset, header.payload_bytes as usize)?;
        let is_whole = |payload: &&[u8]| {
            header.payload_crc == crc(salt, payload) || Bug::TornTailReplayed.is_planted()
        };
        let payload = payload.filter(is_whole);
        Ok(payload.map(|payload| (header.synced, payload)))
    }

    /// Whether the log states that everything read so far is synced, except for empty records.
    pub(super) fn is_marked(&self) -> bool {
        self.stated_synced >= self.last_nonempty
    }

    /// Number of bytes after the last complete record, without the zeros at the end.
    pub(super) fn torn_bytes(&mut self) -> Result<u64, EngineError> {
        Ok(self.window.content_end(self.offset)? - self.offset)
    }

    /// Whether an interrupted write explains the next record: the file ends in it, or its end or one of its
    /// sectors is still zero.
    pub(super) fn looks_torn(&mut self) -> Result<bool, EngineError> {
        // A batch has more than a header, and does not end in zeros.
        if self.torn_bytes()? <= RECORD_HEADER_BYTES as u64 {
            return Ok(true);
        }
        let header = self.record_at(self.offset)?;
        let length = header.map_or(RECORD_HEADER_BYTES as u64, RecordHeader::record_bytes);
        let Some(record) = self.window.get(self.offset, length as usize)? else { return Ok(true) };
        let is_blank = |part: &[u8]| part.iter().all(|byte| *byte == 0);
        let first_bytes = (SECTOR_BYTES - self.offset % SECTOR_BYTES).min(length);
        let (first, later) = record.split_at(first_bytes as usize);
        Ok(is_blank(&record[record.len() - UNWRITTEN_BYTES_MIN..])
            || (first.len() >= UNWRITTEN_BYTES_MIN && is_blank(first))
            || later.chunks(SECTOR_BYTES as usize).any(is_blank))
    }

    /// Whether the header, or any record from here on, states that `sequence` was synced.
    pub(super) fn calls_synced(&mut self, sequence: u64) -> Result<bool, EngineError> {
        let end = self.window.content_end(self.offset)?;
        let mut calls = self.header.synced >= sequence;
        let mut at = self.offset;
        while at < end && !calls {
            let record = self.record_at(at)?;
            calls = record.is_some_and(|record| record.synced >= sequence);
            at += record.map_or(1, RecordHeader::record_bytes);
        }
        Ok(calls)
    }

    /// Decodes a record header at any offset after the tear. A long tear has so many offsets that some
    /// checksum would match by chance. Headers are therefore ignored if their sequence is higher than the
    /// number of records that fit in between allows.
    fn record_at(&mut self, at: u64) -> Result<Option<RecordHeader>, EngineError> {
        let furthest = self.sequence + (at - self.offset) / RECORD_HEADER_BYTES as u64;
        let header = self.window.get(at, RECORD_HEADER_BYTES)?;
        let header = header.and_then(|bytes| RecordHeader::decode(bytes, self.header.salt));
        Ok(header.filter(|it| (self.sequence..=furthest).contains(&it.sequence)))
    }

    /// Reopens the segment for writing after its last complete record.
    pub(super) fn resume(&self, directory: &Directory) -> Result<Segment, EngineError> {
        // The name may refer to a copy by now.
        let (file, path) = Window::open(directory, self.path().to_owned())?.into_file();
        Segment::resume(file, path, self.header, self.offset)
    }

    pub(super) fn number(&self) -> u64 {
        self.header.number
    }

    pub(super) fn path(&self) -> &Path {
        self.window.path()
    }

    pub(super) fn offset(&self) -> u64 {
        self.offset
    }

    /// Sequence number of the next record.
    pub(super) fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Returns an error for damage at the offset of the next record.
    pub(super) fn damaged(&self, message: &str) -> EngineError {
        EngineError::damaged(self.path(), self.offset, message)
    }
}

/// The error for a segment that does not begin where the one before it ends.
pub(crate) fn does_not_follow(directory: &Directory, number: u64) -> EngineError {
    let message = "the segment does not follow the one before";
    EngineError::damaged(&directory.log(number), 0, message)
}
