//! Iterates over the records of adjacent buckets, page by page.
//!
//! Pages begin small and double, unless the caller says what it [expects](Walk::expect). They stay small,
//! because requests wait for each. Removed keys count against a page, so it can be empty before the end.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;

use super::ReplicaError;
use crate::replication::layout;
use crate::replication::merkle::Bucket;
use crate::storage::engine::{Engine, RangePage};

/// The number of records in the first page, and the maximum.
const PAGE: RangeInclusive<usize> = 32..=128;
/// The number of records in each page of a whole keyspace.
const LONG_PAGE: usize = 512;

/// An iterator over the records of some adjacent buckets of one keyspace.
pub(super) struct Walk<'a> {
    engine: &'a dyn Engine,
    keyspace: &'a str,
    /// Where the next page begins; `None` at the end.
    from: Option<Bytes>,
    /// The first storage key beyond the last bucket.
    end: Bytes,
    page: usize,
    /// The number of removed keys so far.
    pub(super) skipped: usize,
}

impl<'a> Walk<'a> {
    /// Iterates over a whole keyspace, from the first key after `after`.
    pub(super) fn everywhere(
        engine: &'a dyn Engine,
        keyspace: &'a str,
        after: Option<&Bytes>,
    ) -> Walk<'a> {
        let all = Bucket(0)..=Bucket(u16::MAX);
        Walk { page: LONG_PAGE, ..Walk::over(engine, keyspace, &all, after) }
    }

    /// Iterates over these buckets, from the first key after `after`.
    pub(super) fn over(
        engine: &'a dyn Engine,
        keyspace: &'a str,
        buckets: &RangeInclusive<Bucket>,
        after: Option<&Bytes>,
    ) -> Walk<'a> {
        let Range { start, end } = layout::bucket_range(keyspace, buckets);
        let after = after.map(|key| layout::key_after(&layout::data(keyspace, key)));
        let from = Some(after.map_or(start.clone(), |after| after.max(start)));
        Walk { engine, keyspace, from, end, page: *PAGE.start(), skipped: 0 }
    }

    /// Ends the iteration early, after this bucket.
    pub(super) fn end_with(&mut self, bucket: Bucket) {
        self.end = layout::bucket_range(self.keyspace, &(bucket..=bucket)).end;
        self.from.take_if(|from| *from >= self.end);
    }

    /// The bucket in which the next page begins; `None` at the end.
    pub(super) fn position(&self) -> Option<Bucket> {
        layout::data_key(self.keyspace, self.from.as_ref()?).map(|(bucket, _)| bucket)
    }

    /// Reads this many records next, or as many as a page may have.
    pub(super) fn expect(&mut self, records: usize) {
        self.page = records.clamp(1, LONG_PAGE);
    }

    /// The next keys and their records, as stored; `None` when there are no more.
    pub(super) fn next(&mut self) -> Result<Option<Vec<(Bytes, Bytes)>>, ReplicaError> {
        let Some(from) = self.from.take() else { return Ok(None) };
        let RangePage { pairs, skipped, resume_after, .. } =
            self.engine.scan_range(&from, &self.end, self.page)?;
        self.from = resume_after.map(|last| layout::key_after(&last));
        self.skipped += skipped;
        self.page = (self.page * 2).min(*PAGE.end()).max(self.page);
        let page = pairs.into_iter().map(|(stored, record)| Ok((self.key(&stored)?, record)));
        page.collect::<Result<_, _>>().map(Some)
    }

    /// The client's key. A storage key that is invalid, or in the wrong bucket, is an error and
    /// ends the iteration.
    fn key(&self, stored: &Bytes) -> Result<Bytes, ReplicaError> {
        match layout::data_key(self.keyspace, stored) {
            Some((bucket, key)) if Bucket::of(&key) == bucket => Ok(key),
            _ => Err(ReplicaError::Misplaced { place: stored.escape_ascii().to_string() }),
        }
    }
}
