//! Reads every intact data block of a table, and records the gaps between them.
//!
//! Blocks are found through the indexes where those are intact, and are [carved](super::carve)
//! elsewhere. So damage to a guide or to the end of the file loses no entry.

use std::io::ErrorKind;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use vfs::VfsFile;

use super::super::directory::Directory;
use super::block::BlockCursor;
use super::carve::carve;
use super::format::{MAGIC, Place};
use super::guide::Guide;
use super::index::Index;
use super::{Shared, Table, TableFacts, Wrong, open_block, read};
use crate::interface::EngineError;

/// A key and its value, or `None` for a tombstone.
type OwnedEntry = (Bytes, Option<Bytes>);

/// A part of the file that is still to be read.
enum Part {
    Partition(Arc<Table>, usize),
    Unindexed(Range<u64>),
    Block(Place),
    Unreadable,
}

/// Iterates over the readable entries of a table.
#[derive(Default)]
pub(crate) struct TableSalvage {
    number: u64,
    path: PathBuf,
    file: Option<Arc<dyn VfsFile>>,
    facts: Option<TableFacts>,
    /// In reverse order.
    parts: Vec<Part>,
    block: std::vec::IntoIter<OwnedEntry>,
    last_key: Option<Bytes>,
    entries_read: u64,
    is_in_gap: bool,
    errors: Vec<EngineError>,
    gaps: Vec<String>,
}

impl TableSalvage {
    /// Opens table `number`, which the manifest describes by `facts`. May skip keys before `from`.
    pub(crate) fn open(
        directory: &Directory,
        number: u64,
        facts: Option<TableFacts>,
        from: &[u8],
    ) -> TableSalvage {
        let (vfs, path) = (&**directory.vfs(), directory.table(number));
        let mut salvage = TableSalvage { number, path, facts, ..TableSalvage::default() };
        if salvage.facts.as_ref().is_some_and(|facts| *facts.largest < *from) {
            return salvage;
        }
        match Table::open(vfs, salvage.path.clone(), number, Arc::new(Shared::new(0, 0))) {
            Ok(table) if salvage.facts.as_ref().is_some_and(|facts| *facts != table.facts) => {
                let problem = "this is not the table that the manifest names";
                salvage.errors.push(EngineError::damaged(&table.path, 0, problem));
                salvage.parts.push(Part::Unreadable);
            }
            Ok(table) => return TableSalvage::of(&Arc::new(table), from),
            Err(error) => salvage.carve_all(vfs.open(&salvage.path).ok(), error),
        }
        salvage
    }

    /// Reads a table that is open. May skip keys before `from`.
    pub(crate) fn of(table: &Arc<Table>, from: &[u8]) -> TableSalvage {
        let mut salvage = TableSalvage {
            number: table.facts.number,
            path: table.path.clone(),
            file: Some(table.file.clone()),
            facts: Some(table.facts.clone()),
            ..TableSalvage::default()
        };
        if let Some(damage) = table.damage() {
            salvage.carve_all(Some(table.file.clone()), damage.clone());
        } else {
            let count = table.partitions();
            let partitions = (table.top().find(from).unwrap_or(count)..count).rev();
            salvage.parts = partitions.map(|at| Part::Partition(table.clone(), at)).collect();
        }
        salvage
    }

    /// Searches the whole `file` for blocks, because `error` hides its top index.
    fn carve_all(&mut self, file: Option<Arc<dyn VfsFile>>, error: EngineError) {
        self.errors.push(error);
        let length = file.as_ref().map_or(Ok(0), |file| file.len());
        let length = length.map_err(|it| self.errors.push(EngineError::io("read", &self.path)(it)));
        // The file may be truncated at the end of a block.
        let blocks = Part::Unindexed(MAGIC.len() as u64..length.unwrap_or(0));
        (self.file, self.parts) = (file, vec![Part::Unreadable, blocks]);
    }

    /// The errors so far.
    pub(crate) fn errors(&self) -> &[EngineError] {
        &self.errors
    }

    /// The number of entries that the table was written with; 0 if unknown.
    pub(crate) fn entries(&self) -> u64 {
        self.facts.as_ref().map_or(0, |facts| facts.entries)
    }

    /// Whether `key` is in the table's key range, as far as that is known.
    pub(crate) fn may_hold(&self, key: &Bytes) -> bool {
        self.facts.as_ref().is_none_or(|facts| (&facts.smallest..=&facts.largest).contains(&key))
    }

    /// Whether entries may be lost directly before the last result of `next_entry`.
    pub(crate) fn is_in_gap(&self) -> bool {
        self.is_in_gap
    }

    pub(crate) fn next_entry(&mut self) -> Option<OwnedEntry> {
        self.is_in_gap = false;
        while self.block.as_slice().is_empty()
            && let Some(part) = self.parts.pop()
        {
            self.read_part(part);
        }
        let entry = self.block.next();
        let key = entry.as_ref().map(|(key, _)| key.clone());
        let facts = self.facts.as_ref();
        self.is_in_gap &= facts.is_none_or(|it| Some(&it.largest) != self.last_key.as_ref());
        if self.is_in_gap {
            let show = |key: &Bytes| format!("\"{}\"", key.escape_ascii());
            let from = self.last_key.as_ref().or(facts.map(|it| &it.smallest)).map(show);
            let to = key.as_ref().or(facts.map(|it| &it.largest)).map(show);
            let (from, to) =
                (from.as_deref().unwrap_or("the start"), to.as_deref().unwrap_or("the end"));
            self.gaps.push(format!("    between {from} and {to}"));
        }
        self.entries_read += u64::from(entry.is_some());
        self.last_key = key;
        entry
    }

    /// Describes the damage and what is lost. *Requires* that all entries were read.
    pub(crate) fn damage(&self) -> Option<String> {
        let gaps = self.gaps.join("\n");
        let lost = match self.facts.as_ref().map(|it| it.entries.saturating_sub(self.entries_read))
        {
            Some(0) => "nothing".to_owned(),
            Some(count) => format!("{count} of the table's {} entries\n{gaps}", self.entries()),
            None => format!("any entries\n{gaps}"),
        };
        let errors: Vec<String> = self.errors.iter().map(ToString::to_string).collect();
        (!errors.is_empty()).then(|| format!("{}\n  lost: {lost}", errors.join("\n")))
    }

    fn read_part(&mut self, part: Part) {
        match (part, &self.file) {
            (Part::Unreadable, _) | (_, None) => self.is_in_gap = true,
            (Part::Partition(table, at), _) => match table.guide_from_disk(at) {
                Ok(guide) => {
                    let blocks = (0..guide.index().len()).rev();
                    self.parts.extend(blocks.map(|at| Part::Block(guide.index().place(at))));
                }
                Err(error) => {
                    self.errors.push(error);
                    let region = table.partition_begin(at)..table.top().place(at).offset;
                    self.parts.push(Part::Unindexed(region));
                }
            },
            (Part::Unindexed(region), Some(file)) => {
                let mut failure = None;
                let blocks = carve(&**file, self.number, region, |error| failure = Some(error));
                let failure = failure.filter(|it| it.kind() != ErrorKind::UnexpectedEof);
                self.errors.extend(failure.map(EngineError::io("read", &self.path)));
                let blocks = blocks.into_iter().rev();
                self.parts.extend(blocks.map(|place| place.map_or(Part::Unreadable, Part::Block)));
            }
            (Part::Block(place), Some(file)) => {
                if let Err(wrong) = self.read_block(&*file.clone(), place) {
                    self.errors.push(wrong.at(&self.path, place.offset));
                    self.is_in_gap = true;
                }
            }
        }
    }

    /// Carving also finds guides and the top index, which are skipped here.
    fn read_block(&mut self, file: &dyn VfsFile, place: Place) -> Result<(), Wrong> {
        let bytes = read(file, place.offset, place.length as usize)?;
        let payload = open_block(&bytes.into(), self.number, place.offset)?;
        let ends_here = |index: Index<'_>| {
            index.len() > 0 && index.is_sound(index.place(0).offset, place.offset, false)
        };
        if Index::new(&payload).is_some_and(|top| top.is_sound(0, place.offset, true)) {
            self.parts.clear();
        } else if !Guide::new(payload.clone()).is_some_and(|guide| ends_here(guide.index())) {
            let entries = entries_of(payload).filter(|entries| {
                self.last_key.iter().chain(entries.iter().map(|(key, _)| key)).is_sorted()
            });
            self.block = entries.ok_or(Wrong::Bytes("the block holds no entries"))?.into_iter();
        }
        Ok(())
    }
}

fn entries_of(block: Bytes) -> Option<Vec<OwnedEntry>> {
    let (mut cursor, mut entries) = (BlockCursor::default(), Vec::new());
    cursor.seek_first(block).ok()?;
    while let Some((key, _)) = cursor.entry() {
        entries.push((Bytes::copy_from_slice(key), cursor.value()));
        cursor.advance().ok()?;
    }
    Some(entries)
}
