//! Opens a replica, and builds its Merkle trees and counters by reading records: all of them, or
//! those that its [summary](super::summary) does not cover.
//!
//! No record is skipped: one that cannot be read, or a damaged block, ends the attempt with an error that
//! names it.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwap;
use bytes::Bytes;

use super::backlog::DiskBacklog;
use super::forgetting::Floor;
use super::losses::LossState;
use super::walk::Walk;
use super::{
    CatchUpState, Replica, ReplicaError, STRIPES, Shared, Step, StoredSummary, Trees, own_kind,
};
use crate::bug::Bug;
use crate::clock::WallClock;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::placement::KeyLocation;
use crate::replication::catch_up::CatchUp;
use crate::replication::consensus::Queues;
use crate::replication::layout;
use crate::replication::version::{Actor, Encoded};
use crate::storage::engine::Engine;

impl Replica {
    /// Opens the records in `engine`; `actor` numbers new writes. Reads every record once, to build
    /// the trees and count misplaced records.
    pub fn open(
        engine: Arc<dyn Engine>,
        placement: impl Into<CurrentPlacement>,
        actor: Actor,
        record_bytes: usize,
    ) -> Result<Replica, ReplicaError> {
        let summary = &mut StoredSummary::default();
        Replica::open_with(engine, placement.into(), actor, record_bytes, summary)
    }

    /// [`Replica::open`], which reads only the records that `summary` does not cover.
    pub(crate) fn open_with(
        engine: Arc<dyn Engine>,
        placement: CurrentPlacement,
        actor: Actor,
        record_bytes: usize,
        summary: &mut StoredSummary,
    ) -> Result<Replica, ReplicaError> {
        let shared = Arc::new(Shared {
            floor: Floor::load(&*engine)?,
            engine,
            stripes: (0..STRIPES).map(|_| Mutex::default()).collect(),
            trees: ArcSwap::from_pointee(Trees::new(placement.now())),
            live: AtomicI64::new(0),
            tombstones: AtomicI64::new(0),
            expiring: AtomicI64::new(0),
            misplaced: AtomicI64::new(0),
            tickets: AtomicU64::new(0),
            removals: AtomicU64::new(0),
            backlog: DiskBacklog::default(),
            buckets: Mutex::default(),
            is_summarized: AtomicBool::new(false),
        });
        let clock = Arc::new(WallClock);
        let standing = CatchUpState::new(CatchUp::default());
        let proposals = Queues::default();
        let replica = Replica {
            actor: ArcSwap::from_pointee(actor),
            record_bytes,
            placement,
            clock,
            standing,
            losses: LossState::default(),
            proposals,
            fallback_actors: ArcSwap::default(),
            intake: Mutex::default(),
            shared,
        };
        if !Bug::MerkleStale.is_planted() {
            replica.restore(summary)?;
        }
        Ok(replica)
    }

    /// Reads every record once to build the trees and counters.
    pub(super) fn plant(&self) -> Result<(), ReplicaError> {
        // Uses the keyspaces found on disk, not those in the configuration, so that records of a
        // removed keyspace are not skipped.
        let mut from = layout::data_start();
        while let Some(keyspace) = self.keyspace_at(&from)? {
            self.count_records(&keyspace, Walk::everywhere(&*self.shared.engine, &keyspace, None))?;
            from = layout::keyspace_end(&keyspace);
        }
        Ok(())
    }

    /// Adds the records of `walk` to the trees and counters.
    pub(super) fn count_records(
        &self,
        keyspace: &str,
        mut walk: Walk<'_>,
    ) -> Result<(), ReplicaError> {
        while let Some(page) = walk.next()? {
            for (key, encoded) in page {
                self.shared.note(&self.judge(keyspace, &key, None, Some(&encoded))?);
            }
        }
        Ok(())
    }

    /// The keyspace of the first record at or after `from`.
    fn keyspace_at(&self, from: &[u8]) -> Result<Option<String>, ReplicaError> {
        let first = self.shared.engine.scan(from, 1)?.pop();
        let Some((stored, _)) = first.filter(|(stored, _)| *stored < layout::data_end()) else {
            return Ok(None);
        };
        let place = || ReplicaError::Misplaced { place: stored.escape_ascii().to_string() };
        let keyspace = layout::keyspace_of(&stored).ok_or_else(place)?;
        Ok(Some(keyspace.to_owned()))
    }

    /// Checks that a stored record is valid and belongs where it was found, and returns what it
    /// changes in trees and counters that have the `old` one.
    pub(super) fn judge(
        &self,
        keyspace: &str,
        key: &Bytes,
        old: Option<&Bytes>,
        new: Option<&Bytes>,
    ) -> Result<Step, ReplicaError> {
        let name = || String::from_utf8_lossy(key).into_owned();
        let read = |encoded: Option<&Bytes>| {
            let read = encoded.cloned().map(Encoded::read).transpose();
            read.map_err(|why| ReplicaError::Unreadable { key: name(), why })
        };
        let held = read(new)?;
        let placement = self.placement.get();
        let KeyLocation { home, token } = placement.locate(key);
        if *home.keyspace != *keyspace {
            let (keyspace, asked) = (keyspace.to_owned(), home.keyspace.to_string());
            return Err(ReplicaError::Moved { key: name(), keyspace, asked });
        }
        held.iter().try_for_each(|held| own_kind(home, held.kind()))?;
        Ok(Step::between(home, token, read(old)?.as_ref(), held.as_ref()))
    }
}
