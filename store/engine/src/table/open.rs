//! Opens a table: reads its footer, then its top index and properties.
//!
//! The footer states the lengths of the top index and the properties, which precede it. The rest of the file
//! consists of partitions, which the top index must cover without gaps. After these checks, no stored length
//! or offset points outside the file.
//!
//! If the magic, footer, top index or properties are damaged, the entries cannot be found. The table is then
//! opened with the key range that the manifest states: every read in that range fails, and the whole range is
//! in quarantine. The engine can start with such a table, because its other tables and its log are intact. It
//! does not start if a table is missing or if the file belongs to another table. That is not disk damage but
//! a mistake by an operator, and the start would go on to remove files that may be the right ones.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use vfs::{Vfs, VfsFile};

use super::format::{FOOTER_BYTES, Footer, MAGIC, Place, Properties};
use super::index::Index;
use super::{KeyRange, Shared, Table, TableFacts, Wrong, open_block, read};
use crate::interface::EngineError;

impl Table {
    /// Opens table `number` at `path`. Verifies footer, top index and properties; partitions are verified
    /// when they are read.
    pub(crate) fn open(
        vfs: &dyn Vfs,
        path: PathBuf,
        number: u64,
        shared: Arc<Shared>,
    ) -> Result<Table, EngineError> {
        let (bytes, file) = open_file(vfs, &path)?;
        let (top, facts) = Ends { file: &*file, path: &path, number, bytes }.read()?;
        Ok(Table { file, path, facts, top: Ok(top), shared })
    }

    /// Opens the table that the manifest describes by `facts`. If its footer, top index or properties are
    /// damaged, it is opened with all its keys in quarantine.
    pub(crate) fn open_named(
        vfs: &dyn Vfs,
        path: PathBuf,
        facts: &TableFacts,
        shared: Arc<Shared>,
    ) -> Result<Table, EngineError> {
        let (bytes, file) = open_file(vfs, &path)?;
        let ends = Ends { file: &*file, path: &path, number: facts.number, bytes };
        let top = match ends.read() {
            Ok((top, own)) if own == *facts => Ok(top),
            Ok(_) => return Err(ends.damaged(0, "this is not the table the manifest names")),
            Err(error @ EngineError::Damaged { .. }) if !ends.are_anothers() => Err(error),
            Err(error) => return Err(error),
        };
        let table = Table { file, path, facts: facts.clone(), top, shared };
        if let Some(EngineError::Damaged { offset, .. }) = table.damage() {
            table.report(*offset, KeyRange { after: None, to: &table.facts.largest });
        }
        Ok(table)
    }

    /// Reads the footer, top index and properties again, and reports damage to them.
    pub(super) fn verify_ends(&self) -> Result<(), EngineError> {
        let (number, bytes) = (self.facts.number, self.facts.bytes);
        let read = Ends { file: &*self.file, path: &self.path, number, bytes }.read();
        if let Err(EngineError::Damaged { offset, .. }) = &read {
            self.report(*offset, KeyRange { after: None, to: &self.facts.largest });
        }
        read.map(drop)
    }
}

/// Opens the file of a table and returns its length too.
fn open_file(vfs: &dyn Vfs, path: &Path) -> Result<(u64, Arc<dyn VfsFile>), EngineError> {
    let opened = vfs.open(path).and_then(|file| Ok((file.len()?, file)));
    opened.map_err(|error| match error.kind() {
        ErrorKind::NotFound => EngineError::damaged(path, 0, "the table is missing"),
        _ => EngineError::io("open", path)(error),
    })
}

/// A file that is being opened as a table.
struct Ends<'a> {
    file: &'a dyn VfsFile,
    path: &'a Path,
    number: u64,
    bytes: u64,
}

impl Ends<'_> {
    /// Returns the payload of the top index and the properties of the table.
    fn read(&self) -> Result<(Bytes, TableFacts), EngineError> {
        self.check_magic()?;
        let (top, properties) = self.places()?;
        let payload = self.block(top)?;
        let index = Index::new(&payload);
        if !index.is_some_and(|index| index.is_sound(MAGIC.len() as u64, top.offset, true)) {
            return Err(self.damaged(top.offset, "the table's index is wrong"));
        }
        let known = self.block(properties)?;
        let known = Properties::decode(&known);
        let known =
            known.ok_or_else(|| self.damaged(properties.offset, "the properties are wrong"))?;
        Ok((payload, self.facts(known)))
    }

    fn facts(&self, properties: Properties) -> TableFacts {
        TableFacts {
            number: self.number,
            bytes: self.bytes,
            entries: properties.entries,
            tombstones: properties.tombstones,
            smallest: Bytes::from(properties.smallest),
            largest: Bytes::from(properties.largest),
        }
    }

    /// Whether the file is an intact table with another number or of another format version.
    fn are_anothers(&self) -> bool {
        let Some(offset) = self.bytes.checked_sub(FOOTER_BYTES as u64) else { return false };
        let Ok(bytes) = self.read_at(offset, FOOTER_BYTES) else { return false };
        if let Some(footer) = Footer::decode(&bytes, offset) {
            return footer.number != self.number;
        }
        let (name, last) = (&MAGIC[..MAGIC.len() - 1], &bytes[FOOTER_BYTES - MAGIC.len()..]);
        let begins_alike = self.read_at(0, MAGIC.len()).is_ok_and(|first| first == last);
        begins_alike && last.starts_with(name) && last != MAGIC
    }

    fn check_magic(&self) -> Result<(), EngineError> {
        if self.bytes < (MAGIC.len() + FOOTER_BYTES) as u64 {
            return Err(self.damaged(0, "the table is too short"));
        }
        if self.read_at(0, MAGIC.len())? != MAGIC {
            return Err(self.damaged(0, "this is not a table of this version"));
        }
        Ok(())
    }

    /// Returns the places of top index and properties, according to the footer.
    fn places(&self) -> Result<(Place, Place), EngineError> {
        let offset = self.bytes - FOOTER_BYTES as u64;
        let footer = Footer::decode(&self.read_at(offset, FOOTER_BYTES)?, offset);
        let footer = footer.ok_or_else(|| self.damaged(offset, "the table's footer is wrong"))?;
        if footer.number != self.number {
            let message = format!("this is table {}, not {}", footer.number, self.number);
            return Err(self.damaged(offset, &message));
        }
        let room = offset - MAGIC.len() as u64;
        let (top, properties) = (footer.top_bytes, footer.properties_bytes);
        if u64::from(top) + u64::from(properties) > room {
            return Err(self.damaged(offset, "the table's footer is wrong"));
        }
        let properties = Place { offset: offset - u64::from(properties), length: properties };
        Ok((Place { offset: properties.offset - u64::from(top), length: top }, properties))
    }

    fn block(&self, place: Place) -> Result<Bytes, EngineError> {
        let bytes = Bytes::from(self.read_at(place.offset, place.length as usize)?);
        open_block(&bytes, self.number, place.offset)
            .map_err(|wrong| wrong.at(self.path, place.offset))
    }

    fn read_at(&self, offset: u64, length: usize) -> Result<Vec<u8>, EngineError> {
        read(self.file, offset, length).map_err(|wrong: Wrong| wrong.at(self.path, offset))
    }

    fn damaged(&self, offset: u64, message: &str) -> EngineError {
        EngineError::damaged(self.path, offset, message)
    }
}
