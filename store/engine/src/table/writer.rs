//! Writes a table sequentially, from the first key to the last. Order of calls: `create add* finish`.
//!
//! Used by flushes, loads and compactions. Data is written in large pieces and never read back. A block ends only
//! when the next key is known, so that its separator can be short, and a partition ends only between blocks.
//! Until [`finish`](TableWriter::finish) returns, the file is not a valid table; after an error the caller
//! removes it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use vfs::{Vfs, VfsFile};

use super::super::compression::{Compression, Packer};
use super::super::filter;
use super::block::BlockBuilder;
use super::facts::TableFacts;
use super::format::{FOOTER_BYTES, Footer, MAGIC, Place, Properties, length_u32, seal};
use super::guide;
use super::index::{IndexBuilder, separator};
use super::pieces::Pieces;
use crate::interface::EngineError;
use crate::time_slice::give_way;

/// Amount of data that is buffered before it is written.
const BUFFER_BYTES: usize = 512 << 10;

/// Block sizes and compression of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableShape {
    /// Size at which a data block ends, before compression, in bytes. Reading one key reads one block.
    pub block_bytes: usize,
    /// Size of data at which a partition ends, before compression, in bytes. Its guide has about a fiftieth
    /// of that size and is read before the block if it is not cached.
    pub partition_bytes: usize,
    /// Compression of the blocks.
    pub compression: Compression,
}

impl Default for TableShape {
    fn default() -> TableShape {
        TableShape {
            block_bytes: 4 << 10,
            partition_bytes: 256 << 10,
            compression: Compression::Lz4,
        }
    }
}

/// A table that is being written.
#[derive(Debug)]
pub(crate) struct TableWriter {
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    number: u64,
    shape: TableShape,
    packer: Packer,
    /// Data that is not written yet. `written` is the length of the file without it.
    buffer: Vec<u8>,
    written: u64,
    block: BlockBuilder,
    partition: Partition,
    top: IndexBuilder,
    properties: Properties,
    /// When data is synced before the table is complete; `None` if only then.
    syncs: Option<Pieces>,
    /// The disk space that is reserved for the file, in bytes.
    reserved: u64,
}

/// The partition that is being written.
#[derive(Debug, Default)]
struct Partition {
    /// Hashes of all its keys.
    hashes: Vec<u64>,
    index: IndexBuilder,
    /// Size of its data, before compression.
    bytes: usize,
    /// Buffer for its guide, reused between partitions.
    guide: Vec<u8>,
}

impl TableWriter {
    /// Creates a file at `path` for table `number`.
    pub(crate) fn create(
        vfs: &dyn Vfs,
        path: PathBuf,
        number: u64,
        shape: TableShape,
    ) -> Result<TableWriter, EngineError> {
        let file = vfs.create(&path).map_err(EngineError::io("create", &path))?;
        let mut buffer = Vec::with_capacity(BUFFER_BYTES + 2 * shape.block_bytes);
        buffer.extend(MAGIC);
        Ok(TableWriter {
            file,
            path,
            number,
            shape,
            packer: Packer::new(shape.compression),
            buffer,
            written: 0,
            block: BlockBuilder::default(),
            partition: Partition::default(),
            top: IndexBuilder::default(),
            properties: Properties::default(),
            syncs: None,
            reserved: 0,
        })
    }

    /// Syncs the data in small pieces from now on, so that the syncs of other files do not wait for all of it.
    /// That is fast only if the length of the file need not be synced too, so space for the expected length
    /// is reserved.
    pub(crate) fn sync_often(&mut self, pieces: Pieces, expected_bytes: u64) {
        self.syncs = Some(pieces);
        // If there is no room for that much, the table may still fit.
        if self.file.allocate(expected_bytes).is_ok() {
            self.reserved = expected_bytes;
        }
    }

    /// Whether nothing was added.
    pub(crate) fn is_empty(&self) -> bool {
        self.properties.entries == 0
    }

    /// Adds a key with its value, or a tombstone if the value is `None`.
    ///
    /// *Panics* if `key` is not greater than the one before.
    pub(crate) fn add(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), EngineError> {
        if self.properties.entries == 0 {
            self.properties.smallest = key.to_vec();
        } else {
            assert!(key > &self.properties.largest[..], "the keys of a table ascend");
            self.cut_before(key)?;
        }
        self.block.add(key, value);
        self.partition.hashes.push(filter::hash(key));
        self.count(key, value);
        Ok(())
    }

    /// Size of the file so far, counting the current block uncompressed.
    pub(crate) fn bytes_written(&self) -> u64 {
        let open = if self.block.is_empty() { 0 } else { self.block.len() };
        self.offset() + open as u64
    }

    /// Completes the table and makes its contents durable. Its name is durable once the directory is synced.
    ///
    /// *Panics* if nothing was added, because empty tables are invalid.
    pub(crate) fn finish(mut self) -> Result<TableFacts, EngineError> {
        assert!(self.properties.entries > 0, "a table has at least one entry");
        let largest = std::mem::take(&mut self.properties.largest);
        self.end_block(&largest);
        self.end_partition(&largest);
        self.properties.largest = largest;
        self.end_table();
        self.write_out()?;
        if self.reserved > self.written {
            let cut = self.file.set_len(self.written);
            cut.map_err(EngineError::io("truncate", &self.path))?;
        }
        self.file.sync().map_err(EngineError::io("sync", &self.path))?;
        Ok(TableFacts {
            number: self.number,
            bytes: self.written,
            entries: self.properties.entries,
            tombstones: self.properties.tombstones,
            smallest: Bytes::from(self.properties.smallest),
            largest: Bytes::from(self.properties.largest),
        })
    }

    fn count(&mut self, key: &[u8], value: Option<&[u8]>) {
        let properties = &mut self.properties;
        properties.entries += 1;
        properties.tombstones += u64::from(value.is_none());
        properties.key_bytes += key.len() as u64;
        properties.value_bytes += value.map_or(0, <[u8]>::len) as u64;
        properties.largest.clear();
        properties.largest.extend_from_slice(key);
    }

    /// Ends the current block and partition if they are large enough. `next` is the key that follows.
    fn cut_before(&mut self, next: &[u8]) -> Result<(), EngineError> {
        if self.block.len() < self.shape.block_bytes {
            return Ok(());
        }
        let separator = separator(self.block.last(), next).to_vec();
        self.end_block(&separator);
        if self.partition.bytes >= self.shape.partition_bytes {
            self.end_partition(&separator);
        }
        match &self.syncs {
            Some(syncs) if syncs.is_due(self.offset()) => {
                self.write_out()?;
                self.sync_piece()
            }
            _ if self.buffer.len() >= BUFFER_BYTES => self.write_out(),
            _ => Ok(()),
        }
    }

    fn end_block(&mut self, separator: &[u8]) {
        give_way();
        let offset = self.offset();
        let payload = self.block.finish();
        self.partition.bytes += payload.len();
        let place = append(&mut self.buffer, &mut self.packer, payload, self.number, offset);
        self.partition.index.add(separator, place);
        self.block.clear();
    }

    fn end_partition(&mut self, separator: &[u8]) {
        let offset = self.offset();
        let partition = &mut self.partition;
        partition.guide.clear();
        guide::build(&partition.hashes, &mut partition.index, &mut partition.guide);
        let guide = &partition.guide;
        let place = append(&mut self.buffer, &mut self.packer, guide, self.number, offset);
        self.top.add(separator, place);
        partition.hashes.clear();
        partition.bytes = 0;
    }

    fn end_table(&mut self) {
        let mut top = Vec::new();
        self.top.finish(&mut top);
        let offset = self.offset();
        let top = append(&mut self.buffer, &mut self.packer, &top, self.number, offset);
        let (offset, properties) = (self.offset(), self.properties.encode());
        let properties =
            append(&mut self.buffer, &mut self.packer, &properties, self.number, offset);
        let footer = Footer {
            top_bytes: top.length,
            properties_bytes: properties.length,
            number: self.number,
        };
        let footer = footer.encode(self.offset());
        assert_eq!(footer.len(), FOOTER_BYTES, "readers expect a footer of fixed size");
        self.buffer.extend(footer);
    }

    /// File offset of the next byte.
    fn offset(&self) -> u64 {
        self.written + self.buffer.len() as u64
    }

    fn write_out(&mut self) -> Result<(), EngineError> {
        let written = self.file.write_at(&self.buffer, self.written);
        written.map_err(EngineError::io("write", &self.path))?;
        self.written += self.buffer.len() as u64;
        self.buffer.clear();
        Ok(())
    }

    /// Syncs what was written, if the table is synced often.
    fn sync_piece(&mut self) -> Result<(), EngineError> {
        let Some(syncs) = &mut self.syncs else { return Ok(()) };
        let begun = Instant::now();
        self.file.sync().map_err(EngineError::io("sync", &self.path))?;
        syncs.synced(self.written, begun.elapsed());
        Ok(())
    }
}

/// Appends a block to the buffer, for the file offset `offset`. Returns its location.
fn append(
    buffer: &mut Vec<u8>,
    packer: &mut Packer,
    payload: &[u8],
    number: u64,
    offset: u64,
) -> Place {
    let begin = buffer.len();
    let compression = packer.pack(payload, buffer);
    seal(buffer, begin, compression, number, offset);
    Place { offset, length: length_u32(buffer.len() - begin) }
}
