//! The engine snapshots that backups hold on this node.
//!
//! [`ClusterSnapshot`](crate::backup::ClusterSnapshot) takes two on each node. They keep memtables
//! and merged tables alive, so their number is limited, and those of a vanished client expire.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use prost::Message;

use super::refused;
use crate::backup::protocol::{PAGE_BYTES, Page, Scan, StoredRecord};
use crate::cluster::placement::Placement;
use crate::cluster::topology::Fence;
use crate::peer::grace::Entered;
use crate::peer::message::KeyRange;
use crate::replication::coordinator::Coordinator;
use crate::replication::handoff::hint_parts;
use crate::replication::layout;
use crate::replication::request::Failure;
use crate::storage::lsm::{Lsm, Snapshot};

/// One more session evicts the one that expires first.
const SESSIONS_MAX: usize = 4;
/// How long a session may pause tombstone reaping.
const SETUP_TIMEOUT: Duration = Duration::from_mins(1);
const IDLE_TIMEOUT: Duration = Duration::from_mins(15);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);

type ById = BTreeMap<u64, Session>;

/// The sessions of all backups that read this node.
pub(in crate::node) struct Sessions {
    engine: Arc<Lsm>,
    open: Arc<Mutex<ById>>,
}

struct Session {
    snapshots: Vec<Arc<Snapshot>>,
    placement: Arc<Placement>,
    /// Reaping waits for this, as for any request that may hold an old copy of a record.
    pause: Option<Entered>,
    expires: Instant,
}

impl Sessions {
    pub(in crate::node) fn new(engine: Arc<Lsm>) -> Sessions {
        let open = Arc::default();
        tokio::spawn(expire(Arc::downgrade(&open)));
        Sessions { engine, open }
    }

    /// Returns the number of a new session, which no later start of the node accepts.
    pub(super) fn begin(&self, coordinator: &Coordinator) -> u64 {
        let pause = Some(coordinator.grace.enter());
        let snapshots = vec![Arc::new(self.engine.snapshot())];
        let (placement, expires) = (coordinator.placement.now(), Instant::now() + SETUP_TIMEOUT);
        let id = coordinator.nonces.next().single_write_epoch();
        let mut open = lock(&self.open);
        if open.len() >= SESSIONS_MAX {
            let oldest = open.iter().min_by_key(|(_, it)| it.expires).map(|(id, _)| *id);
            open.retain(|id, _| Some(*id) != oldest);
        }
        open.insert(id, Session { snapshots, placement, pause, expires });
        id
    }

    pub(super) fn freeze(&self, id: u64) -> Result<(), Failure> {
        self.with(id, |session| {
            session.snapshots.truncate(1);
            session.snapshots.push(Arc::new(self.engine.snapshot()));
        })
    }

    pub(super) fn confirm(&self, id: u64) -> Result<(), Failure> {
        self.with(id, |session| session.pause = None)
    }

    /// Returns a blocking job that reads and encodes a page.
    pub(super) fn scan(
        &self,
        scan: Scan,
    ) -> Result<impl FnOnce() -> Result<Vec<u8>, Failure> + use<>, Failure> {
        let (snapshot, placement) = self.with(scan.session, |session| {
            (session.snapshots.get(scan.snapshot as usize).cloned(), session.placement.clone())
        })?;
        let snapshot = snapshot.ok_or_else(|| refused("there is no such snapshot"))?;
        Ok(move || Ok(read_page(&snapshot, &placement, &scan.from)?.encode_to_vec()))
    }

    pub(super) fn end(&self, id: u64) {
        lock(&self.open).remove(&id);
    }

    fn with<T>(&self, id: u64, action: impl FnOnce(&mut Session) -> T) -> Result<T, Failure> {
        let gone = "the snapshot is gone: the node restarted, the backup stalled, or too many run";
        let mut open = lock(&self.open);
        let session = open.get_mut(&id).ok_or_else(|| refused(gone))?;
        let result = action(session);
        if session.pause.is_none() {
            session.expires = Instant::now() + IDLE_TIMEOUT;
        }
        Ok(result)
    }
}

fn lock(open: &Mutex<ById>) -> MutexGuard<'_, ById> {
    open.lock().unwrap_or_else(PoisonError::into_inner)
}

async fn expire(open: Weak<Mutex<ById>>) {
    loop {
        tokio::time::sleep(EXPIRY_INTERVAL).await;
        let Some(open) = open.upgrade() else { return };
        lock(&open).retain(|_, session| session.expires > Instant::now());
    }
}

/// Leaves out records of keyspaces that were dropped or are being purged, and ranges that are corrupt.
fn read_page(snapshot: &Snapshot, placement: &Placement, from: &[u8]) -> Result<Page, Failure> {
    let is_hints = from.starts_with(&layout::hints_start());
    let end = if is_hints { layout::hints_end() } else { layout::data_end() };
    let mut range = snapshot.tolerant_range(from).map_err(refused)?;
    let (mut records, mut bytes, mut next) = (Vec::new(), 0, None);
    while let Some((stored, value)) = range.pair().filter(|(stored, _)| **stored < *end) {
        let stored = Bytes::copy_from_slice(stored);
        if bytes >= PAGE_BYTES {
            next = Some(stored);
            break;
        }
        bytes += stored.len() + value.len();
        let value = Bytes::copy_from_slice(value);
        let invalid = || refused(format!("the record at \"{}\" is invalid", stored.escape_ascii()));
        let keyspace = layout::keyspace_of(&stored);
        let parts = match keyspace {
            Some(keyspace) => layout::data_key(keyspace, &stored).map(|(_, key)| (key, value)),
            None => hint_parts(value),
        };
        let (key, record) = parts.ok_or_else(invalid)?;
        let home = placement.home(&key);
        let is_purged = matches!(placement.fence(&key), Some((_, Fence::Purging)));
        if !is_purged && keyspace.is_none_or(|name| *name == *home.keyspace) {
            let place = if is_hints { layout::data(&home.keyspace, &key) } else { stored.clone() };
            records.push((stored, StoredRecord { place, record }));
        }
        range.advance().map_err(refused)?;
    }
    let unknown = snapshot.unknown();
    let records = records.into_iter().filter(|(stored, _)| !unknown.contains(stored));
    let lost = next.is_none().then(|| KeyRange::list(&(&unknown | &snapshot.losses().ranges)));
    Ok(Page { records: records.map(|(_, it)| it).collect(), next, lost: lost.unwrap_or_default() })
}
