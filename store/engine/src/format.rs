//! Format of the write-ahead log, and the encoding primitives that all files of the engine share.
//!
//! Integers are little-endian; `crc` is CRC-32 (IEEE). A file begins with a magic of 8 bytes, the last
//! of which is the version of its format.
//!
//! ```text
//! string    length u32 | that many bytes
//! entry     kind u8 (0 removed, 1 put) | key string | put only: value string
//!
//! segment   segment header | record* | zeros, to the length allocated ahead
//!
//! segment header, 40 bytes
//!   0  magic           8  "schlog" 0 4
//!   8  number          8  of the segment, as in its name
//!  16  first sequence  8  of the first record, if there will be one
//!  24  synced          8  the last sequence known to be durable when this was made
//!  32  salt            4  random
//!  36  crc             4  of bytes 0..36
//!
//! record, 28 bytes and the payload
//!   0  crc             4  of bytes 4..28, begun from the salt of the segment
//!   4  payload length  4
//!   8  sequence        8  of the batch; one more than that of the record before, never 0
//!  16  synced          8  the last sequence known to be durable when this was written
//!  24  payload crc     4  of the payload, begun from the salt
//!  28  payload            entry*: one batch; then 0xFF, if one of the last four bytes is zero
//! ```
//!
//! So a record that ends in four zeros was never written completely, whatever its values are.
//!
//! `synced` distinguishes a torn tail from damage. If a later record states that the bad one was synced, the
//! bad one was once complete and is now damaged. If none does, it was never promised to be durable and may be
//! cut off. The `synced` of a segment header covers the segments before it, which may have ended without an
//! fsync.
//!
//! The checksums of a record start from the salt of its segment, so that no value stored by a client can pass
//! for a record.
//!
//! Source: the synced sequence follows Alagappan et al., "Protocol-Aware Recovery for Consensus-Based
//! Storage", FAST 2018, §3.3, applied to records instead of log entries.

use bytes::{Buf, BufMut};

use super::cursor::EntryRef;
use super::migration::strip_log_magic;

/// Magic number of a log segment.
pub(super) const LOG_MAGIC: [u8; 8] = *b"schlog\0\x04";

/// A record that ends in so many zeros is torn.
pub(super) const UNWRITTEN_BYTES_MIN: usize = 4;
/// Ends a payload that could otherwise look torn.
const TERMINATOR: u8 = 0xFF;

/// Size of a segment header.
pub(super) const SEGMENT_HEADER_BYTES: usize = 40;
/// Size of a record header.
pub(super) const RECORD_HEADER_BYTES: usize = 28;
/// Size of the checksum that [`seal`] appends.
pub(super) const CRC_BYTES: usize = 4;

/// Returns the CRC-32 of `bytes`, started from `salt`.
pub(super) fn crc(salt: u32, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(bytes);
    hasher.finalize()
}

/// Appends the checksum of `out[begin..]`.
pub(super) fn seal(out: &mut Vec<u8>, begin: usize) {
    out.put_u32_le(crc(0, &out[begin..]));
}

/// Returns `bytes` without the checksum at their end, or `None` if it does not match.
pub(super) fn unseal(bytes: &[u8]) -> Option<&[u8]> {
    let (body, mut stored) = bytes.split_at_checked(bytes.len().checked_sub(CRC_BYTES)?)?;
    (stored.try_get_u32_le().ok()? == crc(0, body)).then_some(body)
}

/// Appends one entry; a value of `None` marks the key as removed.
pub(super) fn put_entry(out: &mut Vec<u8>, key: &[u8], value: Option<&[u8]>) {
    out.put_u8(u8::from(value.is_some()));
    put_string(out, key);
    if let Some(value) = value {
        put_string(out, value);
    }
}

/// Decodes one entry and advances `input`. Returns `None` if the entry is invalid.
pub(super) fn take_entry<'a>(input: &mut &'a [u8]) -> Option<EntryRef<'a>> {
    let is_put = match input.try_get_u8().ok()? {
        0 => false,
        1 => true,
        _ => return None,
    };
    let key = take_string(input)?;
    let value = if is_put { Some(take_string(input)?) } else { None };
    *input = input.strip_prefix(&[TERMINATOR]).unwrap_or(input);
    Some((key, value))
}

/// Appends `bytes`, preceded by their length.
pub(super) fn put_string(out: &mut Vec<u8>, bytes: &[u8]) {
    let length = u32::try_from(bytes.len());
    out.put_u32_le(length.expect("requests limit keys and values to less than 4 GiB"));
    out.put_slice(bytes);
}

/// Decodes a length and that many bytes and advances `input`, without allocating. Returns `None` if `input`
/// is too short.
pub(super) fn take_string<'a>(input: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = input.try_get_u32_le().ok()? as usize;
    let (string, rest) = input.split_at_checked(length)?;
    *input = rest;
    Some(string)
}

/// Header of a log segment; the module documentation describes the fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SegmentHeader {
    pub(super) number: u64,
    pub(super) first_sequence: u64,
    pub(super) synced: u64,
    pub(super) salt: u32,
}

impl SegmentHeader {
    pub(super) fn encode(self) -> Vec<u8> {
        let mut out = Vec::with_capacity(SEGMENT_HEADER_BYTES);
        out.put_slice(&LOG_MAGIC);
        out.put_u64_le(self.number);
        out.put_u64_le(self.first_sequence);
        out.put_u64_le(self.synced);
        out.put_u32_le(self.salt);
        seal(&mut out, 0);
        out
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<SegmentHeader> {
        let mut input = strip_log_magic(unseal(bytes.get(..SEGMENT_HEADER_BYTES)?)?)?;
        Some(SegmentHeader {
            number: input.try_get_u64_le().ok()?,
            first_sequence: input.try_get_u64_le().ok()?,
            synced: input.try_get_u64_le().ok()?,
            salt: input.try_get_u32_le().ok()?,
        })
    }
}

/// Header of a log record; the module documentation describes the fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RecordHeader {
    pub(super) payload_bytes: u32,
    pub(super) sequence: u64,
    pub(super) synced: u64,
    pub(super) payload_crc: u32,
}

impl RecordHeader {
    /// Decodes the header at the start of `bytes`. Returns `None` if its checksum does not match.
    pub(super) fn decode(bytes: &[u8], salt: u32) -> Option<RecordHeader> {
        let mut input = bytes.get(..RECORD_HEADER_BYTES)?;
        let stored = input.try_get_u32_le().ok()?;
        if stored != crc(salt, input) {
            return None;
        }
        Some(RecordHeader {
            payload_bytes: input.try_get_u32_le().ok()?,
            sequence: input.try_get_u64_le().ok()?,
            synced: input.try_get_u64_le().ok()?,
            payload_crc: input.try_get_u32_le().ok()?,
        })
    }

    /// Size of the record including its header.
    pub(super) fn record_bytes(self) -> u64 {
        RECORD_HEADER_BYTES as u64 + u64::from(self.payload_bytes)
    }

    fn encode(self, salt: u32) -> [u8; RECORD_HEADER_BYTES] {
        let mut out = [0; RECORD_HEADER_BYTES];
        let mut body = &mut out[CRC_BYTES..];
        body.put_u32_le(self.payload_bytes);
        body.put_u64_le(self.sequence);
        body.put_u64_le(self.synced);
        body.put_u32_le(self.payload_crc);
        let crc = crc(salt, &out[CRC_BYTES..]);
        out[..CRC_BYTES].copy_from_slice(&crc.to_le_bytes());
        out
    }
}

/// Appends a batch of entries to `out` as one record.
pub(super) fn put_record<'a>(
    out: &mut Vec<u8>,
    salt: u32,
    sequence: u64,
    synced: u64,
    entries: impl Iterator<Item = EntryRef<'a>>,
) {
    let begin = out.len();
    out.resize(begin + RECORD_HEADER_BYTES, 0);
    for (key, value) in entries {
        put_entry(out, key, value);
    }
    if out[begin + RECORD_HEADER_BYTES..].iter().rev().take(UNWRITTEN_BYTES_MIN).any(|it| *it == 0)
    {
        out.put_u8(TERMINATOR);
    }
    let payload = &out[begin + RECORD_HEADER_BYTES..];
    let payload_bytes = u32::try_from(payload.len());
    let payload_bytes =
        payload_bytes.expect("requests and frames limit a batch to less than 4 GiB");
    let payload_crc = crc(salt, payload);
    let header = RecordHeader { payload_bytes, sequence, synced, payload_crc };
    out[begin..begin + RECORD_HEADER_BYTES].copy_from_slice(&header.encode(salt));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_come_back_and_any_flipped_bit_is_seen() {
        let segment = SegmentHeader { number: 3, first_sequence: 9, synced: 6, salt: 7 };
        let record = RecordHeader { payload_bytes: 1, sequence: 2, synced: 1, payload_crc: 4 };
        let (mut one, mut two) = (segment.encode(), record.encode(5));
        assert_eq!(one.len(), SEGMENT_HEADER_BYTES);
        assert_eq!(two.len(), RECORD_HEADER_BYTES);
        assert_eq!(SegmentHeader::decode(&one), Some(segment));
        assert_eq!(RecordHeader::decode(&two, 5), Some(record));
        assert_eq!(RecordHeader::decode(&two, 6), None, "the salt of another segment");
        for bit in 0..one.len() * 8 {
            one[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(SegmentHeader::decode(&one), None, "bit {bit}");
            one[bit / 8] ^= 1 << (bit % 8);
        }
        for bit in 0..two.len() * 8 {
            two[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(RecordHeader::decode(&two, 5), None, "bit {bit}");
            two[bit / 8] ^= 1 << (bit % 8);
        }
    }

    #[test]
    fn the_fixture_of_version_4_is_written_and_read() {
        let stored = include_bytes!("../../testdata/log-4");
        let header = SegmentHeader { number: 3, first_sequence: 9, synced: 6, salt: 7 };
        let (mut written, entry) = (header.encode(), (&b"key"[..], Some(&[0; 8][..])));
        put_record(&mut written, 7, 9, 8, [entry].into_iter());
        assert_eq!((&written[..], SegmentHeader::decode(stored)), (&stored[..], Some(header)));
        let mut payload = &stored[SEGMENT_HEADER_BYTES + RECORD_HEADER_BYTES..];
        assert_eq!((take_entry(&mut payload), payload), (Some(entry), &[][..]));
    }

    #[test]
    fn an_entry_of_impossible_length_is_none() {
        let mut bytes = vec![1];
        bytes.put_u32_le(u32::MAX);
        bytes.put_slice(b"key");
        assert_eq!(take_entry(&mut bytes.as_slice()), None);
        assert_eq!(take_entry(&mut [2u8, 0, 0, 0, 0].as_slice()), None, "no such kind");
    }
}
