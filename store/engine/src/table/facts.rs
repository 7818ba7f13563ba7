//! Description of a table that is available without reading it.

use bytes::Bytes;

/// Description of a table, as kept in the levels and the manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TableFacts {
    /// Number of the table, unique in its directory.
    pub(crate) number: u64,
    /// Size of the file in bytes.
    pub(crate) bytes: u64,
    /// Number of entries, including tombstones.
    pub(crate) entries: u64,
    /// Number of tombstones.
    pub(crate) tombstones: u64,
    /// The smallest key.
    pub(crate) smallest: Bytes,
    /// The largest key.
    pub(crate) largest: Bytes,
}

impl TableFacts {
    /// Whether the table may contain a key between `from` and `to`, both included.
    pub(crate) fn overlaps(&self, from: &[u8], to: &[u8]) -> bool {
        self.smallest <= to && from <= self.largest
    }
}
