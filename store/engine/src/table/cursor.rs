//! Cursor over a table, for scans and merges.
//!
//! Both read entry by entry through blocks and partitions, but get their blocks in different ways. A *scan*
//! uses the block cache, because its blocks may be read again, until it looks like a long scan. Then it reads
//! the rest of each partition at once and bypasses the cache, so that it does not evict the blocks of others.
//! A *merge* reads each block exactly once, so it reads whole partitions and caches nothing.
//!
//! Only a *tolerant* cursor skips a damaged block, or a table without a readable index. Its caller finds the
//! skipped keys in the [`quarantine`](crate::quarantine).

use std::sync::Arc;

use bytes::Bytes;

use super::block::{BlockCursor, Malformed};
use super::guide::Guide;
use super::{Table, open_block, read};
use crate::cursor::{Cursor, EntryRef};
use crate::interface::EngineError;

/// Number of consecutive uncached blocks in a partition after which a scan counts as long. A start and
/// a repair read many short ranges, each of a few blocks.
const MISSES_MAX: usize = 8;

/// The purpose of a cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    /// Returns entries to a reader.
    Scan,
    /// Provides the input of a compaction, after which the table is removed.
    Merge,
    /// Reads as a merge does, and skips damage.
    Tolerant,
}

/// Cursor over the entries of a table.
#[derive(Debug)]
pub(crate) struct TableCursor {
    table: Arc<Table>,
    access: Access,
    /// The current partition and its guide; `None` before the first `seek` and past the end.
    partition: Option<(usize, Guide)>,
    /// Index of the current block in the partition.
    block: usize,
    entries: BlockCursor,
    /// A part of the partition that was read at once.
    run: Option<Run>,
    /// Number of consecutive blocks of this partition that were read one by one.
    misses: usize,
}

/// Bytes of the file from `offset` on.
#[derive(Debug)]
struct Run {
    offset: u64,
    bytes: Bytes,
}

impl TableCursor {
    pub(super) fn new(table: Arc<Table>, access: Access) -> TableCursor {
        let entries = BlockCursor::default();
        TableCursor { table, access, partition: None, block: 0, entries, run: None, misses: 0 }
    }

    /// Resets the cursor to have no position.
    fn leave(&mut self) {
        self.entries.leave();
        (self.partition, self.run, self.misses) = (None, None, 0);
    }

    /// Loads the guide of `partition`, or of the next one that need not be skipped. The cursor is then before
    /// its first block.
    fn enter(&mut self, mut partition: usize) -> Result<(), EngineError> {
        self.leave();
        while partition < self.table.top().len() {
            let guide = match self.access {
                Access::Scan => self.table.guide(partition),
                Access::Merge | Access::Tolerant => self.table.guide_from_disk(partition),
            };
            if let Some(guide) = self.unless_skipped(guide)? {
                self.partition = Some((partition, guide));
                break;
            }
            partition += 1;
        }
        self.block = 0;
        Ok(())
    }

    /// Moves to the first entry of the current block, or of the next block that has one.
    fn settle(&mut self) -> Result<(), EngineError> {
        while let Some((partition, guide)) = &self.partition {
            if self.block == guide.index().len() {
                let next = partition + 1;
                self.enter(next)?;
                continue;
            }
            self.load(BlockCursor::seek_first)?;
            if self.entries.stands() {
                break;
            }
            self.block += 1;
        }
        Ok(())
    }

    /// Loads the current block and positions the cursor in it with `place`. The cursor has no position if the
    /// block is skipped.
    fn load(
        &mut self,
        place: impl FnOnce(&mut BlockCursor, Bytes) -> Result<(), Malformed>,
    ) -> Result<(), EngineError> {
        self.entries.leave();
        let Some((partition, guide)) = self.partition.clone() else { return Ok(()) };
        let block = self.fetch(partition, &guide);
        let placed = block.and_then(|block| {
            let placed = place(&mut self.entries, block);
            placed.map_err(|Malformed| self.table.malformed(partition, &guide, self.block))
        });
        self.unless_skipped(placed).map(|_| ())
    }

    /// Converts the error for a damaged block that this cursor skips to `None`.
    fn unless_skipped<T>(&self, read: Result<T, EngineError>) -> Result<Option<T>, EngineError> {
        match read {
            Err(EngineError::Damaged { .. }) if self.access == Access::Tolerant => Ok(None),
            read => read.map(Some),
        }
    }

    /// Returns the current block from the cache, from the part read at once, or from disk.
    fn fetch(&mut self, partition: usize, guide: &Guide) -> Result<Bytes, EngineError> {
        let (at, number) = (self.block, self.table.facts.number);
        let place = guide.index().place(at);
        if self.access == Access::Scan {
            if let Some(block) = self.table.shared.blocks.get(number, place.offset) {
                self.misses = 0;
                return Ok(block);
            }
            if self.run.is_none() && self.misses < MISSES_MAX {
                self.misses += 1;
                return self.table.block_uncached(partition, guide, at);
            }
        }
        if let Some(bytes) = self.run_at(partition, place.offset, place.length as usize)
            && let Ok(block) = open_block(&bytes, number, place.offset)
        {
            return Ok(block);
        }
        // Reading the block alone returns either its own error or, if only the long read failed, the block.
        self.table.block_from_disk(partition, guide, at)
    }

    /// Returns `length` bytes at `offset`. On the first call, reads everything from there to the end of the
    /// partition.
    fn run_at(&mut self, partition: usize, offset: u64, length: usize) -> Option<Bytes> {
        if self.run.is_none() {
            let end = self.table.top().place(partition).offset;
            let bytes =
                read(&*self.table.file, offset, usize::try_from(end - offset).ok()?).ok()?;
            self.run = Some(Run { offset, bytes: Bytes::from(bytes) });
        }
        let run = self.run.as_ref()?;
        let begin = usize::try_from(offset.checked_sub(run.offset)?).ok()?;
        let end = begin.checked_add(length)?;
        (end <= run.bytes.len()).then(|| run.bytes.slice(begin..end))
    }

    /// Resets the cursor if `result` is an error.
    fn or_leave<T>(&mut self, result: Result<T, EngineError>) -> Result<T, EngineError> {
        if result.is_err() {
            self.leave();
        }
        result
    }

    fn try_seek(&mut self, from: &[u8]) -> Result<(), EngineError> {
        self.leave();
        if let Some(damage) = self.table.damage() {
            let is_behind = *from > *self.table.facts.largest;
            let read = if is_behind { Ok(()) } else { Err(damage.clone()) };
            return self.unless_skipped(read).map(|_| ());
        }
        let Some(partition) = self.table.top().find(from) else { return Ok(()) };
        self.enter(partition)?;
        let Some((entered, guide)) = &self.partition else { return Ok(()) };
        if *entered == partition {
            self.block = guide.index().find(from).unwrap_or(guide.index().len());
            if self.block < guide.index().len() {
                self.load(|entries, block| entries.seek(block, from))?;
                if self.entries.stands() {
                    return Ok(());
                }
                self.block += 1;
            }
        }
        self.settle()
    }

    /// Continues with the next block, at the end of a block or after an invalid entry.
    fn go_on(&mut self, left: Result<(), Malformed>) -> Result<(), EngineError> {
        if let Err(Malformed) = left {
            self.skip_malformed()?;
        }
        self.block += 1;
        self.settle()
    }

    /// Fails because the rest of the block is invalid, unless this cursor skips damage.
    fn skip_malformed(&self) -> Result<(), EngineError> {
        let Some((partition, guide)) = &self.partition else { return Ok(()) };
        let error = self.table.malformed(*partition, guide, self.block);
        self.unless_skipped::<()>(Err(error)).map(|_| ())
    }
}

impl Cursor for TableCursor {
    fn seek(&mut self, from: &[u8]) -> Result<(), EngineError> {
        let sought = self.try_seek(from);
        self.or_leave(sought)
    }

    #[inline]
    fn advance(&mut self) -> Result<(), EngineError> {
        assert!(self.entries.stands(), "advance requires a current entry");
        let advanced = self.entries.advance();
        if self.entries.stands() {
            return Ok(());
        }
        let advanced = self.go_on(advanced);
        self.or_leave(advanced)
    }

    #[inline]
    fn entry(&self) -> Option<EntryRef<'_>> {
        self.entries.entry()
    }

    fn value(&self) -> Option<Bytes> {
        self.entries.value()
    }
}
