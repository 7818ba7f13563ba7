//! The archive format, with its writer and reader.
//!
//! ```text
//! archive   magic 8 "schbak" 0 2 | header frame | block frame* | end frame
//! frame     length u32 | payload | checksum u64
//! payload   a protobuf message, compressed with zstd; the end frame has none
//! checksum  XXH3 of the payload, seeded with the checksum of the frame before, or 0
//! ```
//!
//! Integers are little-endian, and the last byte of the magic is the version. Chained checksums
//! also detect frames that are missing, repeated or out of order. The last one identifies the archive.
//!
//! The protobuf fields of the header are 1 source, 2 seconds since 1970, and 3 a warning if writes may be
//! missing. Those of a block are 1 keyspace, 2 record kind, and 3 repeated entries of 1 key, 2 repeated
//! values and 3 expiry time. A block holds about 256 KiB before compression. Version 1 has no expiry times.

use std::io::{Read, Write};
use std::time::SystemTime;

use bytes::Bytes;
use prost::Message;
use smol_str::SmolStr;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::protocol::{KeyValues, PAGE_BYTES, kind_number, kind_of};
use super::{BackupError, Entry, Result};

const NAME: &[u8; 7] = b"schbak\0";
const VERSION: u8 = 2;
/// The limit of a payload, compressed or not: far more than a block with the largest record.
const PAYLOAD_BYTES_MAX: u64 = 128 << 20;
const ZSTD_LEVEL: i32 = 1;

/// The origin of an archive.
#[derive(Clone, PartialEq, Eq, Message)]
#[non_exhaustive]
pub struct Header {
    /// The cluster or data directory, in words.
    #[prost(string, tag = "1")]
    pub source: String,
    /// When the archive was begun, in seconds since 1970.
    #[prost(uint64, tag = "2")]
    pub created_seconds: u64,
    /// Why acknowledged writes may be missing; `None` if the archive is complete.
    #[prost(string, optional, tag = "3")]
    pub warning: Option<String>,
}

impl Header {
    /// The header of an archive that begins now.
    pub fn new(source: String, warning: Option<String>) -> Header {
        let created_seconds = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |it| it.as_secs());
        Header { source, created_seconds, warning }
    }
}

/// Keys of one keyspace.
#[derive(Message)]
struct Block {
    #[prost(string, tag = "1")]
    keyspace: String,
    #[prost(uint32, tag = "2")]
    kind: u32,
    #[prost(message, repeated, tag = "3")]
    keys: Vec<KeyValues>,
}

/// Writes an archive. Readers refuse it unless it was [finished](ArchiveWriter::finish).
pub struct ArchiveWriter<W> {
    output: W,
    checksum: u64,
    keyspace: (SmolStr, u32),
    /// The encoded block so far. Entries are not kept, because each shares the memory of a page.
    block: Vec<u8>,
}

impl<W: Write> ArchiveWriter<W> {
    /// Begins an archive.
    pub fn new(mut output: W, header: &Header) -> Result<Self> {
        output.write_all(&[&NAME[..], &[VERSION]].concat())?;
        let (keyspace, block) = (Default::default(), header.encode_to_vec());
        let mut writer = ArchiveWriter { output, checksum: 0, keyspace, block };
        writer.write_block()?;
        Ok(writer)
    }

    /// Adds a key. *Requires* that it was not added before.
    pub fn add(&mut self, Entry { key, values, expires_ms, keyspace, kind }: Entry) -> Result<()> {
        let keyspace = (keyspace, kind_number(kind));
        if !self.block.is_empty() && (self.keyspace != keyspace || self.block.len() >= PAGE_BYTES) {
            self.write_block()?;
        }
        // Concatenated protobuf messages decode as one.
        let mut part =
            Block { keys: vec![KeyValues { key, values, expires_ms }], ..Block::default() };
        if self.block.is_empty() {
            (part.keyspace, part.kind) = (keyspace.0.to_string(), keyspace.1);
            self.keyspace = keyspace;
        }
        part.encode(&mut self.block).expect("a vector grows");
        Ok(())
    }

    /// Marks the archive as complete, and flushes it.
    pub fn finish(mut self) -> Result<()> {
        if !self.block.is_empty() {
            self.write_block()?;
        }
        self.write_frame(&[])?;
        Ok(self.output.flush()?)
    }

    fn write_block(&mut self) -> Result<()> {
        if self.block.len() as u64 > PAYLOAD_BYTES_MAX / 2 {
            return Err(BackupError::Refused("a key is too large for an archive".to_owned()));
        }
        let payload = zstd::bulk::compress(&self.block, ZSTD_LEVEL)?;
        self.block.clear();
        self.write_frame(&payload)
    }

    fn write_frame(&mut self, payload: &[u8]) -> Result<()> {
        self.checksum = xxh3_64_with_seed(payload, self.checksum);
        self.output.write_all(&(payload.len() as u32).to_le_bytes())?;
        self.output.write_all(payload)?;
        Ok(self.output.write_all(&self.checksum.to_le_bytes())?)
    }
}

/// Reads an archive, and verifies each block before it returns a key of it.
pub struct ArchiveReader<R> {
    input: R,
    offset: u64,
    checksum: u64,
    header: Header,
    /// The rest of the current block; `None` after the end frame.
    entries: Option<std::vec::IntoIter<Entry>>,
}

impl<R: Read> ArchiveReader<R> {
    /// Reads the header of an archive.
    pub fn new(mut input: R) -> Result<Self> {
        let mut magic = Vec::new();
        let offset = input.by_ref().take(NAME.len() as u64 + 1).read_to_end(&mut magic)? as u64;
        let problem = match magic.strip_prefix(NAME) {
            Some([1..=VERSION]) => None,
            Some([version]) => Some(format!(
                "the archive has version {version}, and this release reads only versions 1 to {VERSION}"
            )),
            _ if magic.is_empty() => Some("the file is empty".to_owned()),
            _ => Some(
                "the file is not an archive; for JSON lines use `schism store import`".to_owned(),
            ),
        };
        if let Some(problem) = problem {
            return Err(BackupError::Archive(problem));
        }
        let (header, entries) = (Header::default(), Some(Vec::new().into_iter()));
        let mut reader = ArchiveReader { input, offset, checksum: 0, header, entries };
        reader.header = reader.read_frame()?.ok_or_else(|| damaged(offset, "it has no header"))?;
        Ok(reader)
    }

    /// The origin of the archive.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the next key, or `None` once the whole archive was read and found intact.
    pub fn next_entry(&mut self) -> Result<Option<Entry>> {
        while let Some(entries) = &mut self.entries {
            if let Some(entry) = entries.next() {
                return Ok(Some(entry));
            }
            self.entries = self.read_block()?.map(Vec::into_iter);
        }
        Ok(None)
    }

    /// Identifies the archive. *Requires* that it was read to its end.
    pub(super) fn id(&self) -> u64 {
        assert!(self.entries.is_none(), "the archive was read only to byte {}", self.offset);
        self.checksum
    }

    fn read_block(&mut self) -> Result<Option<Vec<Entry>>> {
        let offset = self.offset;
        let Some(Block { keyspace, kind, keys }) = self.read_frame()? else {
            let is_over = self.input.read(&mut [0])? == 0;
            return if is_over {
                Ok(None)
            } else {
                Err(damaged(self.offset, "data follows its end"))
            };
        };
        let kind = kind_of(kind).filter(|_| keys.iter().all(|it| !it.values.is_empty()));
        let kind = kind.ok_or_else(|| damaged(offset, "the block is invalid"))?;
        let keyspace = SmolStr::from(keyspace);
        let entry = |KeyValues { key, values, expires_ms }| Entry {
            key,
            values,
            expires_ms,
            keyspace: keyspace.clone(),
            kind,
        };
        Ok(Some(keys.into_iter().map(entry).collect()))
    }

    /// Returns `None` for the end frame.
    fn read_frame<M: Message + Default>(&mut self) -> Result<Option<M>> {
        let offset = self.offset;
        let length = u32::from_le_bytes(self.read(4)?.try_into().expect("four bytes were read"));
        if u64::from(length) > PAYLOAD_BYTES_MAX {
            return Err(damaged(offset, "the frame is too long"));
        }
        let payload = self.read(length.into())?;
        self.checksum = xxh3_64_with_seed(&payload, self.checksum);
        if self.read(8)? != self.checksum.to_le_bytes() {
            return Err(damaged(offset, "the frame's checksum does not match"));
        }
        if payload.is_empty() {
            return Ok(None);
        }
        let mut unpacked = Vec::new();
        let mut decoder = zstd::Decoder::with_buffer(&payload[..])?.take(PAYLOAD_BYTES_MAX);
        let is_whole = decoder.read_to_end(&mut unpacked).is_ok() && decoder.limit() > 0;
        let message = M::decode(Bytes::from(unpacked)).ok().filter(|_| is_whole);
        message.map(Some).ok_or_else(|| damaged(offset, "the frame cannot be decoded"))
    }

    fn read(&mut self, length: u64) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.offset += self.input.by_ref().take(length).read_to_end(&mut bytes)? as u64;
        if (bytes.len() as u64) < length {
            let problem = format!("the archive is truncated after {} bytes", self.offset);
            return Err(BackupError::Archive(problem));
        }
        Ok(bytes)
    }
}

fn damaged(offset: u64, problem: &str) -> BackupError {
    BackupError::Archive(format!("the archive is corrupt at byte {offset}: {problem}"))
}
