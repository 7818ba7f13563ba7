//! Verifies a table completely: every block and every consistency rule.
//!
//! The audit continues after damage: a bad data block makes only its own keys unreadable, a bad guide those
//! of its partition. Beyond checksums, it verifies rules that only a bug can break. Keys must ascend, lie
//! where the indexes place them and within the table's key range, pass the filter, and be found by a search;
//! and there must be as many as the properties state.
//!
//! Damaged guides and blocks are reported to the quarantine, as for any reader, which records the keys they
//! may have held.

use super::super::filter;
use super::block::{self, BlockCursor};
use super::guide::Guide;
use super::{KeyRange, Table, Wrong};
use crate::interface::EngineError;

/// Result of verifying a whole table.
#[derive(Debug, Default)]
pub(crate) struct Audit {
    /// Number of intact data blocks.
    pub(crate) blocks: u64,
    /// Number of entries in these blocks, including tombstones.
    pub(crate) entries: u64,
    /// Number of tombstones in these blocks.
    pub(crate) tombstones: u64,
    /// The problems found, in order of their offset.
    pub(crate) wrong: Vec<EngineError>,
}

/// Entry counts of an intact block.
struct Counted {
    entries: u64,
    tombstones: u64,
}

impl Table {
    /// Reads every guide and data block, and calls `read` with the size of each.
    pub(crate) fn audit(&self, mut read: impl FnMut(u64)) -> Audit {
        let mut audit = Audit::default();
        let mut last = None;
        for partition in 0..self.top().len() {
            match self.guide_from_disk(partition) {
                Ok(guide) => {
                    for at in 0..guide.index().len() {
                        let counted = self.audit_block(partition, &guide, at, &mut last);
                        audit.add(counted);
                        read(u64::from(guide.index().place(at).length));
                    }
                }
                Err(error) => audit.wrong.push(error),
            }
            read(u64::from(self.top().place(partition).length));
        }
        if audit.wrong.is_empty() {
            let amiss = self.amiss(&audit, last.as_deref());
            let damaged = |message: String| EngineError::damaged(self.path(), 0, &message);
            audit.wrong.extend(amiss.map(damaged));
        }
        audit
    }

    fn audit_block(
        &self,
        partition: usize,
        guide: &Guide,
        at: usize,
        last: &mut Option<Vec<u8>>,
    ) -> Result<Counted, EngineError> {
        let block = self.block_from_disk(partition, guide, at)?;
        let keys = self.block_keys(partition, guide, at);
        let mut counted = Counted { entries: 0, tombstones: 0 };
        let walked = entries_of(&block, |key, is_tombstone| {
            self.doubt(guide, keys, key, last.as_deref())?;
            if !matches!(block::find(&block, key), Ok(Some(_))) {
                return Err("a key of the block is not found from its restart points");
            }
            counted.entries += 1;
            counted.tombstones += u64::from(is_tombstone);
            let last = last.get_or_insert_default();
            last.clear();
            last.extend_from_slice(key);
            Ok(())
        });
        let place = guide.index().place(at);
        walked.map_err(|why| self.refuse(place, keys, Wrong::Bytes(why)))?;
        Ok(counted)
    }

    /// Fails if `key` is not valid in a block with the range `keys` and after the key `last`.
    fn doubt(
        &self,
        guide: &Guide,
        keys: KeyRange<'_>,
        key: &[u8],
        last: Option<&[u8]>,
    ) -> Result<(), &'static str> {
        if last.is_some_and(|last| key <= last) {
            return Err("the keys of the block are not sorted");
        }
        if keys.after.is_some_and(|after| key <= after) || key > keys.to {
            return Err("a key of the block is not where the index has it");
        }
        if *key < *self.facts.smallest || *key > *self.facts.largest {
            return Err("a key of the block lies outside of the table");
        }
        if !guide.may_hold(filter::hash(key)) {
            return Err("the filter rejects a key of the block");
        }
        Ok(())
    }

    /// Compares the counts and the first and last key with the table's facts. No key below the smallest was
    /// found, so if that one exists, it is the first.
    fn amiss(&self, audit: &Audit, last: Option<&[u8]>) -> Option<String> {
        let (entries, tombstones) = (self.facts.entries, self.facts.tombstones);
        if (audit.entries, audit.tombstones) != (entries, tombstones) {
            return Some(format!(
                "the table has {} entries and {} tombstones, but its properties record {entries} and {tombstones}",
                audit.entries, audit.tombstones,
            ));
        }
        let ends_there = last == Some(&self.facts.largest[..]);
        let smallest = &self.facts.smallest;
        let begins_there = matches!(self.get(smallest, filter::hash(smallest)), Ok(Some(_)));
        (!ends_there || !begins_there)
            .then(|| "the table's first and last keys do not match its properties".to_owned())
    }
}

impl Audit {
    fn add(&mut self, block: Result<Counted, EngineError>) {
        match block {
            Ok(Counted { entries, tombstones }) => {
                self.blocks += 1;
                self.entries += entries;
                self.tombstones += tombstones;
            }
            Err(error) => self.wrong.push(error),
        }
    }
}

/// Calls `each` for every key of a block, with whether the entry is a tombstone.
fn entries_of(
    block: &bytes::Bytes,
    mut each: impl FnMut(&[u8], bool) -> Result<(), &'static str>,
) -> Result<(), &'static str> {
    let malformed = |block::Malformed| "the block has malformed entries";
    let mut cursor = BlockCursor::default();
    cursor.seek_first(block.clone()).map_err(malformed)?;
    while let Some((key, value)) = cursor.entry() {
        each(key, value.is_none())?;
        cursor.advance().map_err(malformed)?;
    }
    Ok(())
}
