//! The `Cursor` trait: ordered iteration over memtables, tables and merges of them.

use bytes::Bytes;

use crate::interface::EngineError;

/// A key with its value, or `None` for a tombstone; borrowed from the cursor.
pub(super) type EntryRef<'a> = (&'a [u8], Option<&'a [u8]>);

/// Iterator over entries in ascending order of keys. It has no position before the first `seek` or after an
/// error.
pub(super) trait Cursor {
    /// Moves to the first entry with a key at or after `from`.
    fn seek(&mut self, from: &[u8]) -> Result<(), EngineError>;
    /// Moves to the next entry. *Requires* a current entry.
    fn advance(&mut self) -> Result<(), EngineError>;
    /// Returns the current entry, or `None` past the last one.
    fn entry(&self) -> Option<EntryRef<'_>>;
    /// Returns the current value as an owned handle. Implementations share the underlying buffer where that
    /// is cheap.
    fn value(&self) -> Option<Bytes> {
        self.entry().and_then(|(_, value)| value).map(Bytes::copy_from_slice)
    }
}
