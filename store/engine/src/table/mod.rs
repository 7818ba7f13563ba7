//! Sorted tables (SSTables): immutable files with entries in key order.
//!
//! ```text
//! top (in memory) -> guide: filter, index (cached) -> data block (cached) -> entry
//! ```
//!
//! Only the top index of an open table stays in memory: one short key for each 256 KiB of data. A look-up
//! takes three binary searches. The top index leads to a partition. Its guide either shows that the key is
//! absent or leads to a data block. Guides and blocks come from the cache or take one disk read each.
//! [`format`] describes the layout.
//!
//! All data is verified before use. A damaged guide or block is reported to the [`Quarantine`] with the keys
//! it may have held, and the reader gets an error, never wrong data and never "not found". Source: Chang et
//! al., "Bigtable", OSDI 2006, §4 (SSTables) and §6 (caches, Bloom filters).

use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use vfs::VfsFile;

use super::Found;
use super::cache::BlockCache;
use super::compression::{Compression, unpack};
use super::losses::key_after;
use super::quarantine::{DamagedRange, Quarantine};
use crate::interface::EngineError;

mod audit;
mod block;
mod carve;
mod cursor;
mod facts;
mod format;
mod guide;
mod index;
mod open;
mod pieces;
mod salvage;
mod scrub;
#[cfg(test)]
mod tests;
mod warm;
mod writer;

pub(crate) use cursor::{Access, TableCursor};
pub(crate) use facts::TableFacts;
pub(crate) use pieces::Pieces;
pub(crate) use salvage::TableSalvage;
pub use writer::TableShape;
pub(crate) use writer::TableWriter;

use format::{MAGIC, Place, unseal};
use guide::Guide;
use index::Index;

/// Resources that all tables of an engine share.
#[derive(Debug)]
pub(crate) struct Shared {
    /// Cached data blocks.
    pub(crate) blocks: BlockCache,
    /// Cached guides. They have their own cache because a look-up without its guide takes two disk reads
    /// instead of one, and there are fifty times fewer of them.
    pub(crate) guides: BlockCache,
    /// Known damaged blocks.
    pub(crate) quarantine: Quarantine,
}

impl Shared {
    /// Creates empty caches with these memory limits.
    pub(crate) fn new(block_bytes: usize, guide_bytes: usize) -> Shared {
        Shared {
            blocks: BlockCache::new(block_bytes as u64),
            guides: BlockCache::new(guide_bytes as u64),
            quarantine: Quarantine::default(),
        }
    }
}

/// An open table.
#[derive(Debug)]
pub(crate) struct Table {
    /// Kept open, because the file may be removed while readers still use it.
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    facts: TableFacts,
    /// Verified payload of the top index, or the damage that makes all entries unreachable.
    top: Result<Bytes, EngineError>,
    shared: Arc<Shared>,
}

/// The keys that a block may contain: above `after` and up to `to`.
#[derive(Clone, Copy, Debug)]
struct KeyRange<'a> {
    after: Option<&'a [u8]>,
    to: &'a [u8],
}

impl Table {
    /// Number, size, entry counts and key range of the table.
    pub(crate) fn facts(&self) -> &TableFacts {
        &self.facts
    }

    /// The quarantine to which this table reports damaged blocks.
    pub(crate) fn quarantine(&self) -> &Quarantine {
        &self.shared.quarantine
    }

    /// The key ranges of the blocks that are known to be damaged.
    pub(crate) fn damaged_ranges(&self) -> impl Iterator<Item = Range<Bytes>> {
        let own = self.quarantine().list().into_iter().filter(|it| it.table == self.facts.number);
        let start =
            |after: Option<Bytes>| after.map_or(self.facts.smallest.clone(), |it| key_after(&it));
        own.map(move |block| start(block.after)..key_after(&block.to))
    }

    /// Path of the table's file.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The damage to the end of the file that makes all entries unreachable, if there is any.
    pub(crate) fn damage(&self) -> Option<&EngineError> {
        self.top.as_ref().err()
    }

    /// Returns the entry for `key`, or `None` if the table has none. `hash` is the key's
    /// [`filter`](super::filter) hash.
    pub(crate) fn get(&self, key: &[u8], hash: u64) -> Result<Option<Found>, EngineError> {
        if key < self.facts.smallest {
            return Ok(None);
        }
        if let Some(damage) = self.damage() {
            return if key > self.facts.largest { Ok(None) } else { Err(damage.clone()) };
        }
        let Some(partition) = self.top().find(key) else { return Ok(None) };
        let guide = self.guide(partition)?;
        if !guide.may_hold(hash) {
            return Ok(None);
        }
        let Some(at) = guide.index().find(key) else { return Ok(None) };
        let block = self.block(partition, &guide, at)?;
        match block::find(&block, key) {
            Ok(found) => Ok(found),
            Err(block::Malformed) => Err(self.malformed(partition, &guide, at)),
        }
    }

    /// Creates a cursor over the entries. Call `seek` before reading from it.
    pub(crate) fn cursor(self: &Arc<Table>, access: Access) -> TableCursor {
        TableCursor::new(Arc::clone(self), access)
    }

    fn top(&self) -> Index<'_> {
        let top = self.top.as_ref().expect("the top index is not damaged");
        Index::new(top).expect("verified when the table was opened")
    }

    /// Offset of the first data block of a partition.
    fn partition_begin(&self, partition: usize) -> u64 {
        partition.checked_sub(1).map_or(MAGIC.len() as u64, |before| {
            self.top().place(before).end().expect("verified when the table was opened")
        })
    }

    /// Returns the guide of a partition from the cache, or reads and caches it.
    fn guide(&self, partition: usize) -> Result<Guide, EngineError> {
        let place = self.top().place(partition);
        if let Some(payload) = self.shared.guides.get(self.facts.number, place.offset) {
            return Ok(Guide::new(payload).expect("verified before it was cached"));
        }
        let guide = self.guide_from_disk(partition)?;
        self.shared.guides.insert(self.facts.number, place.offset, guide.payload());
        Ok(guide)
    }

    fn guide_from_disk(&self, partition: usize) -> Result<Guide, EngineError> {
        let (place, keys) = (self.top().place(partition), self.partition_keys(partition));
        let payload = self.read_block(place).map_err(|why| self.refuse(place, keys, why))?;
        let guide = Guide::new(payload).filter(|guide| self.leads(guide, partition));
        guide.ok_or_else(|| {
            self.refuse(place, keys, Wrong::Bytes("the partition's filter or index is wrong"))
        })
    }

    /// Whether a guide that was just read covers exactly this partition.
    fn leads(&self, guide: &Guide, partition: usize) -> bool {
        let (index, keys) = (guide.index(), self.partition_keys(partition));
        let (begin, end) = (self.partition_begin(partition), self.top().place(partition).offset);
        index.is_sound(begin, end, false)
            && index.key(index.len() - 1) == keys.to
            && keys.after.is_none_or(|after| index.key(0) > after)
    }

    /// Returns a data block from the cache, or reads and caches it.
    fn block(&self, partition: usize, guide: &Guide, at: usize) -> Result<Bytes, EngineError> {
        let place = guide.index().place(at);
        if let Some(block) = self.shared.blocks.get(self.facts.number, place.offset) {
            return Ok(block);
        }
        self.block_uncached(partition, guide, at)
    }

    /// Reads and caches a data block that the caller did not find in the cache.
    fn block_uncached(
        &self,
        partition: usize,
        guide: &Guide,
        at: usize,
    ) -> Result<Bytes, EngineError> {
        let block = self.block_from_disk(partition, guide, at)?;
        let offset = guide.index().place(at).offset;
        self.shared.blocks.insert(self.facts.number, offset, block.clone());
        Ok(block)
    }

    fn block_from_disk(
        &self,
        partition: usize,
        guide: &Guide,
        at: usize,
    ) -> Result<Bytes, EngineError> {
        let place = guide.index().place(at);
        let read = self.read_block(place);
        read.map_err(|why| self.refuse(place, self.block_keys(partition, guide, at), why))
    }

    /// Reports a block whose checksum matches but whose entries are invalid, and returns the error.
    fn malformed(&self, partition: usize, guide: &Guide, at: usize) -> EngineError {
        let why = Wrong::Bytes("the block has malformed entries");
        self.refuse(guide.index().place(at), self.block_keys(partition, guide, at), why)
    }

    fn partition_keys(&self, partition: usize) -> KeyRange<'_> {
        let top = self.top();
        KeyRange { after: top.key_before(partition), to: top.key(partition) }
    }

    fn block_keys<'a>(&'a self, partition: usize, guide: &'a Guide, at: usize) -> KeyRange<'a> {
        let before = guide.index().key_before(at);
        let after = before.or_else(|| self.partition_keys(partition).after);
        KeyRange { after, to: guide.index().key(at) }
    }

    fn read_block(&self, place: Place) -> Result<Bytes, Wrong> {
        let bytes = read(&*self.file, place.offset, place.length as usize)?;
        open_block(&Bytes::from(bytes), self.facts.number, place.offset)
    }

    /// Returns the error for an unreadable block, and reports the block to the quarantine if it is damaged.
    fn refuse(&self, place: Place, keys: KeyRange<'_>, why: Wrong) -> EngineError {
        if matches!(why, Wrong::Bytes(_)) {
            self.report(place.offset, keys);
        }
        why.at(&self.path, place.offset)
    }

    /// Adds the block at `offset` to the quarantine, with the keys it may have held.
    fn report(&self, offset: u64, keys: KeyRange<'_>) {
        self.shared.quarantine.report(DamagedRange {
            table: self.facts.number,
            path: self.path.clone(),
            offset,
            after: keys.after.map(Bytes::copy_from_slice),
            to: Bytes::copy_from_slice(keys.to),
        });
    }
}

impl Drop for Table {
    /// Not earlier, because a snapshot may still read a table that was replaced.
    fn drop(&mut self) {
        self.shared.quarantine.forget_table(self.facts.number);
    }
}

/// Why a block cannot be read.
#[derive(Debug)]
enum Wrong {
    /// The bytes differ from what was written: permanent damage.
    Bytes(&'static str),
    /// The system reported an I/O error, which may be temporary.
    System(std::io::Error),
}

impl Wrong {
    /// Returns the error for a reader of the block at `offset` of `path`.
    fn at(self, path: &Path, offset: u64) -> EngineError {
        match self {
            Wrong::Bytes(message) => EngineError::damaged(path, offset, message),
            Wrong::System(error) => EngineError::io("read", path)(error),
        }
    }
}

/// Reads `length` bytes. *Requires* that `length` was checked against the size of the file, because it is
/// allocated.
fn read(file: &dyn VfsFile, offset: u64, length: usize) -> Result<Vec<u8>, Wrong> {
    let mut bytes = vec![0; length];
    match file.read_at(&mut bytes, offset) {
        Ok(()) => Ok(bytes),
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => {
            Err(Wrong::Bytes("the table is truncated"))
        }
        Err(error) => Err(Wrong::System(error)),
    }
}

/// Verifies and decompresses a block that was read from `offset` of table `number`. Returns a part of `block`
/// if it is not compressed.
fn open_block(block: &Bytes, number: u64, offset: u64) -> Result<Bytes, Wrong> {
    let (compression, payload) = unseal(block, number, offset).map_err(Wrong::Bytes)?;
    if compression == Compression::None {
        return Ok(block.slice(..payload.len()));
    }
    let unpacked = unpack(compression, payload).map(Bytes::from);
    unpacked.ok_or(Wrong::Bytes("the block cannot be decompressed"))
}
