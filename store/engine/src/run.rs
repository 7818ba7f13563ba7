//! Cursor over tables that do not overlap: a level, or the part of it that is merged.

use std::sync::Arc;

use bytes::Bytes;

use super::cursor::{Cursor, EntryRef};
use super::table::{Access, Table, TableCursor};
use crate::interface::EngineError;

/// Cursor over a sorted run of tables that do not overlap.
pub(super) struct RunCursor {
    tables: Vec<Arc<Table>>,
    access: Access,
    /// Index of the table after the current one.
    next: usize,
    /// Cursor over the current table. Opened when the table is reached, so that a run of thousands of tables
    /// needs no more memory than one.
    cursor: Option<TableCursor>,
}

impl RunCursor {
    /// Creates a cursor. *Requires* that the tables are ordered by key and do not overlap.
    pub(super) fn new(tables: Vec<Arc<Table>>, access: Access) -> RunCursor {
        RunCursor { tables, access, next: 0, cursor: None }
    }

    /// Moves to the first entry at or after `from` in the next tables, skipping tables without one.
    fn enter(&mut self, from: &[u8]) -> Result<(), EngineError> {
        self.cursor = None;
        while let Some(table) = self.tables.get(self.next) {
            let mut cursor = table.cursor(self.access);
            self.next += 1;
            cursor.seek(from)?;
            if cursor.entry().is_some() {
                self.cursor = Some(cursor);
                return Ok(());
            }
        }
        Ok(())
    }
}

impl Cursor for RunCursor {
    fn seek(&mut self, from: &[u8]) -> Result<(), EngineError> {
        self.next = self.tables.partition_point(|table| table.facts().largest < from);
        self.enter(from)
    }

    fn advance(&mut self) -> Result<(), EngineError> {
        let cursor = self.cursor.as_mut().expect("advance requires a current entry");
        if let Err(error) = cursor.advance() {
            self.cursor = None;
            return Err(error);
        }
        if cursor.entry().is_none() { self.enter(b"") } else { Ok(()) }
    }

    fn entry(&self) -> Option<EntryRef<'_>> {
        self.cursor.as_ref().and_then(Cursor::entry)
    }

    fn value(&self) -> Option<Bytes> {
        self.cursor.as_ref().and_then(Cursor::value)
    }
}
