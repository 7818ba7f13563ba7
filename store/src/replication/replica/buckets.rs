//! Counts the records of each bucket, so that reaping reads only where something is due, and the
//! [summary](super::summary) stores only what has changed.

use super::Step;
use crate::cluster::placement::KeyspaceId;
use crate::replication::merkle::Bucket;

/// The buckets whose counts are allocated together.
const PAGE: usize = 256;
/// The expiry time of a bucket in which nothing expires.
const NEVER: u32 = u32::MAX;

/// The records of one bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) live: i32,
    pub(super) tombstones: i32,
    pub(super) expiring: i32,
    /// No value expires before this time, in seconds since 1970.
    pub(super) earliest_secs: u32,
}

impl Counts {
    pub(super) const EMPTY: Counts =
        Counts { live: 0, tombstones: 0, expiring: 0, earliest_secs: NEVER };

    /// Whether the bucket has tombstones, or may have values that have expired by `now_ms`.
    fn is_due(&self, now_ms: u64) -> bool {
        self.tombstones > 0 || (self.expiring > 0 && self.earliest_secs <= seconds(Some(now_ms)))
    }
}

#[derive(Clone, Copy)]
struct Slot {
    counts: Counts,
    /// The earliest expiry time that was written since reaping began to read the bucket.
    written_secs: u32,
    is_changed: bool,
}

/// The counts of all buckets.
#[derive(Default)]
pub(super) struct Buckets {
    /// By keyspace and page. A page is empty until it is first used.
    keyspaces: Vec<Vec<Vec<Slot>>>,
    changed: Vec<(KeyspaceId, Bucket)>,
}

impl Buckets {
    pub(super) fn note(&mut self, step: &Step) {
        let Slot { counts, written_secs, .. } = self.change(step.keyspace, Bucket::at(step.token));
        counts.live += step.live as i32;
        counts.tombstones += step.tombstones as i32;
        counts.expiring += step.expiring as i32;
        let expires_secs = seconds(step.expires_ms);
        *written_secs = expires_secs.min(*written_secs);
        let others = if counts.expiring == 0 { NEVER } else { counts.earliest_secs };
        counts.earliest_secs = others.min(expires_secs);
    }

    /// Sets counts that are stored already.
    pub(super) fn restore(&mut self, keyspace: KeyspaceId, bucket: Bucket, counts: Counts) {
        self.slot(keyspace, bucket).counts = counts;
    }

    /// Empties a bucket, and returns what it had.
    pub(super) fn clear(&mut self, keyspace: KeyspaceId, bucket: Bucket) -> Counts {
        std::mem::replace(&mut self.change(keyspace, bucket).counts, Counts::EMPTY)
    }

    pub(super) fn mark_changed(&mut self, keyspace: KeyspaceId, bucket: Bucket) {
        self.change(keyspace, bucket);
    }

    pub(super) fn changed(&self) -> usize {
        self.changed.len()
    }

    /// The buckets that have changed since the last call.
    pub(super) fn take_changed(&mut self) -> Vec<(KeyspaceId, Bucket, Counts)> {
        let changed = std::mem::take(&mut self.changed);
        let with_counts = |(keyspace, bucket)| {
            let slot = self.slot(keyspace, bucket);
            slot.is_changed = false;
            (keyspace, bucket, slot.counts)
        };
        changed.into_iter().map(with_counts).collect()
    }

    /// Marks all buckets as changed that may have had a record.
    pub(super) fn mark_all_changed(&mut self) {
        for keyspace in 0..self.keyspaces.len() as KeyspaceId {
            for bucket in self.select(keyspace, |_| true) {
                self.mark_changed(keyspace, bucket);
            }
        }
    }

    /// The buckets of a keyspace in which something may be reaped, in ascending order.
    pub(super) fn due(&self, keyspace: KeyspaceId, now_ms: u64) -> Vec<Bucket> {
        self.select(keyspace, |counts| counts.is_due(now_ms))
    }

    /// Notes that the records of a bucket are about to be read, for [`Buckets::end_reading`].
    pub(super) fn begin_reading(&mut self, keyspace: KeyspaceId, bucket: Bucket) {
        self.slot(keyspace, bucket).written_secs = NEVER;
    }

    /// Takes the earliest expiry time of all records of a bucket. Overwritten values leave it too low.
    pub(super) fn end_reading(&mut self, keyspace: KeyspaceId, bucket: Bucket, ms: Option<u64>) {
        let slot = self.slot(keyspace, bucket);
        let earliest_secs = seconds(ms).min(slot.written_secs);
        if std::mem::replace(&mut slot.counts.earliest_secs, earliest_secs) != earliest_secs {
            self.mark_changed(keyspace, bucket);
        }
    }

    fn select(&self, keyspace: KeyspaceId, wanted: impl Fn(&Counts) -> bool) -> Vec<Bucket> {
        let pages = self.keyspaces.get(usize::from(keyspace)).into_iter().flatten();
        let slots = pages.enumerate().flat_map(|(page, slots)| (page * PAGE..).zip(slots));
        slots.filter(|(_, slot)| wanted(&slot.counts)).map(|(at, _)| Bucket(at as u16)).collect()
    }

    fn change(&mut self, keyspace: KeyspaceId, bucket: Bucket) -> &mut Slot {
        if !std::mem::replace(&mut self.slot(keyspace, bucket).is_changed, true) {
            self.changed.push((keyspace, bucket));
        }
        self.slot(keyspace, bucket)
    }

    fn slot(&mut self, keyspace: KeyspaceId, Bucket(bucket): Bucket) -> &mut Slot {
        let (keyspace, bucket) = (usize::from(keyspace), usize::from(bucket));
        if self.keyspaces.len() <= keyspace {
            self.keyspaces.resize(keyspace + 1, vec![Vec::new(); Bucket::COUNT / PAGE]);
        }
        let page = &mut self.keyspaces[keyspace][bucket / PAGE];
        if page.is_empty() {
            *page =
                vec![Slot { counts: Counts::EMPTY, written_secs: NEVER, is_changed: false }; PAGE];
        }
        &mut page[bucket % PAGE]
    }
}

fn seconds(ms: Option<u64>) -> u32 {
    ms.and_then(|ms| u32::try_from(ms / 1000).ok()).unwrap_or(NEVER)
}
