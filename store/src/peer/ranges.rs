//! Ranges of storage keys in messages.

use bytes::Bytes;

use crate::storage::lsm::KeyRanges;

/// The storage keys from `start` to before `end`.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeyRange {
    /// The first key.
    #[prost(bytes = "bytes", tag = "1")]
    pub start: Bytes,
    /// The first key behind the range.
    #[prost(bytes = "bytes", tag = "2")]
    pub end: Bytes,
}

impl KeyRange {
    /// Returns `ranges` as a message lists them.
    pub fn list(ranges: &KeyRanges) -> Vec<KeyRange> {
        ranges.iter().map(|it| KeyRange { start: it.start.clone(), end: it.end.clone() }).collect()
    }

    /// Returns the ranges that a message lists.
    pub fn union(listed: &[KeyRange]) -> KeyRanges {
        let ranges = listed.iter().map(|it| it.start.clone()..it.end.clone());
        ranges.filter(|range| !range.is_empty()).collect()
    }
}
