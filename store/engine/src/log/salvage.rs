//! Reads every intact record of a damaged log.
//!
//! After a bad record, the next is found by trying the checksums at each offset. Sequence numbers
//! tell how many records are lost in between.

use std::collections::BTreeMap;

use bytes::{Buf, Bytes};

use super::super::directory::Directory;
use super::super::format::{
    CRC_BYTES, RECORD_HEADER_BYTES, RecordHeader, SEGMENT_HEADER_BYTES, SegmentHeader, crc,
    take_entry,
};
use super::window::Window;
use crate::interface::EngineError;

const OUTDATED: &str = "their keys may be missing or have an older value";

/// The readable contents of a log, which are as large as the memtables that it restores.
#[derive(Default)]
pub(crate) struct SalvagedLog {
    /// The last entry of each key; `None` if it was removed.
    pub(crate) entries: BTreeMap<Bytes, Option<Bytes>>,
    pub(crate) damage: Vec<String>,
    next_sequence: Option<u64>,
}

impl SalvagedLog {
    /// Reads the segments `numbers`, oldest first.
    pub(crate) fn read(directory: &Directory, numbers: &[u64]) -> SalvagedLog {
        let mut log = SalvagedLog::default();
        for &number in numbers {
            let window = Window::open(directory, directory.log(number));
            if let Err(error) = window.and_then(|mut window| log.read_segment(&mut window)) {
                log.damage.push(SalvagedLog::describe_loss(&error));
            }
        }
        log
    }

    /// Describes damage that has cost an unknown number of records.
    pub(crate) fn describe_loss(error: &EngineError) -> String {
        format!("{error}\n  lost: any log records there; {OUTDATED}")
    }

    fn read_segment(&mut self, window: &mut Window) -> Result<(), EngineError> {
        let (path, end) = (window.path().to_owned(), window.content_end(0)?);
        let damaged = |offset, problem| EngineError::damaged(&path, offset, problem);
        let header = window.get(0, SEGMENT_HEADER_BYTES)?.and_then(SegmentHeader::decode);
        let mut salt = header.map(|header| header.salt);
        match header {
            Some(it) => {
                self.skip_to(it.first_sequence, || damaged(0, "earlier records are missing"));
            }
            None => self.damage.push(Self::describe_loss(&damaged(0, "the header is wrong"))),
        }
        let (mut offset, mut intact_end) =
            (SEGMENT_HEADER_BYTES as u64, SEGMENT_HEADER_BYTES as u64);
        while offset < end {
            let Some((record, mut payload)) = record_at(window, offset, &mut salt)? else {
                if let Some(salt) = salt.filter(|_| offset == intact_end) {
                    self.damage.extend(probable_keys(window, offset, salt)?);
                }
                offset += 1;
                continue;
            };
            self.skip_to(record.sequence, || damaged(intact_end, "a record is unreadable"));
            self.next_sequence = Some(record.sequence + 1);
            while let Some((key, value)) = take_entry(&mut payload) {
                self.entries.insert(Bytes::copy_from_slice(key), value.map(Bytes::copy_from_slice));
            }
            offset += record.record_bytes();
            intact_end = offset;
        }
        if intact_end < end {
            return Err(damaged(intact_end, "the end is unreadable, as also after a torn write"));
        }
        Ok(())
    }

    /// Reports the records that are missing before `sequence`.
    fn skip_to(&mut self, sequence: u64, error: impl FnOnce() -> EngineError) {
        let lost = sequence.saturating_sub(self.next_sequence.unwrap_or(sequence));
        if lost > 0 {
            self.damage
                .push(format!("{}\n  lost: {lost} of the log's records; {OUTDATED}", error()));
        }
        self.next_sequence = Some(sequence);
    }
}

/// Returns the record at `offset` if it is intact. An unknown salt is taken from the first such record.
fn record_at<'w>(
    window: &'w mut Window,
    offset: u64,
    known_salt: &mut Option<u32>,
) -> Result<Option<(RecordHeader, &'w [u8])>, EngineError> {
    let Some(bytes) = window.get(offset, RECORD_HEADER_BYTES)? else { return Ok(None) };
    let salt = known_salt.unwrap_or_else(|| salt_of(bytes));
    let is_plausible = |it: &RecordHeader| it.synced < it.sequence && it.sequence < 1 << 48;
    let Some(header) = RecordHeader::decode(bytes, salt).filter(is_plausible) else {
        return Ok(None);
    };
    let payload = window.get(offset + RECORD_HEADER_BYTES as u64, header.payload_bytes as usize)?;
    let payload = payload.filter(|payload| crc(salt, payload) == header.payload_crc);
    if payload.is_some() {
        *known_salt = Some(salt);
    }
    Ok(payload.map(|payload| (header, payload)))
}

/// Names the keys of a record of which only the payload is damaged. The damage may be in a key.
fn probable_keys(window: &mut Window, offset: u64, salt: u32) -> Result<Vec<String>, EngineError> {
    let header =
        window.get(offset, RECORD_HEADER_BYTES)?.and_then(|it| RecordHeader::decode(it, salt));
    let length = header.map_or(0, |header| header.payload_bytes as usize);
    let mut payload = window.get(offset + RECORD_HEADER_BYTES as u64, length)?.unwrap_or_default();
    let keys = std::iter::from_fn(|| take_entry(&mut payload)).map(|(key, _)| key);
    let keys = keys.take_while(|key| !key.is_empty());
    Ok(keys.map(|key| format!("probably lost: a write of \"{}\"", key.escape_ascii())).collect())
}

/// The salt with which the checksum of a record header matches: runs CRC-32 backwards.
fn salt_of(header: &[u8]) -> u32 {
    const POLYNOMIAL: u32 = 0xedb8_8320;
    let (mut checksum, body) = header.split_at(CRC_BYTES);
    let undo_bit = |state: u32, _| match state >> 31 {
        0 => state << 1,
        _ => ((state ^ POLYNOMIAL) << 1) | 1,
    };
    let undo_byte = |state, byte: &u8| (0..8).fold(state, undo_bit) ^ u32::from(*byte);
    !body.iter().rev().fold(!checksum.get_u32_le(), undo_byte)
}
