//! Hinted handoff: stores hints durably, and replays them to their owners.
//!
//! [`HintQueue`](super::hint::HintQueue) decides which hints are kept and in which order; this module stores and sends
//! them. The engine makes batches durable in order, so a hint is never removed before it was
//! stored. After a restart, the queue is loaded from disk.

mod kept;
mod replay;
mod stored;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::bug::Bug;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::placement::KeyspaceId;
use crate::cluster::ring::{NodeId, Token};
use crate::config::{Limits, Quorum};
use crate::events::Mechanism;
use crate::mark::Mark;
use crate::metrics::stats::Stats;
use crate::replication::hint::{Acknowledged, Hint, HintId};
use crate::replication::layout;
use crate::replication::version::{RECORD_BYTES, Record, SiblingLimit};
use crate::storage::engine::{Batch, Done, Engine, EngineError, Refused};
use crate::storage::lsm::KeyRanges;

use kept::Kept;
pub use replay::run;
use stored::encode;
pub(crate) use stored::hint_parts;
pub use stored::{address, readdress};

/// The number and the size of the hints that are read at once.
const ROUND: usize = 512;
const ROUND_BYTES: usize = 1 << 20;
/// The memory that a hint takes in the engine's memtable, beyond its key and record.
const MEMTABLE_ENTRY_BYTES: usize = 180;
/// Hints may take a quarter of `hint-bytes` in the memtable, and at least this.
const UNFLUSHED_BYTES_MIN: usize = 4 << 20;
/// The size limit for hints, in bytes, with the planted bug [`Bug::HintsOverflow`].
const OVERFLOW_BYTES: usize = 500;

/// Why a hint for another node is refused.
#[derive(Clone, Debug, thiserror::Error)]
pub enum HoldError {
    /// Hints have reached their size limit.
    #[error("ERR there is no room for more hints")]
    Full,
    /// The siblings of the key exceed a limit, because no client merges them.
    #[error("TOOBIG {0}")]
    Crowded(#[from] SiblingLimit),
    /// The engine failed.
    #[error("ERR the engine failed: {0}")]
    Engine(#[from] EngineError),
}

/// The hints that this node holds for others, stored durably.
pub struct Hints {
    engine: Arc<dyn Engine>,
    stats: Arc<Stats>,
    leaving: Arc<Mutex<Leaving>>,
    start: Instant,
    /// The age at which a hint is dropped.
    age: Duration,
    placement: CurrentPlacement,
    /// The memory of the hints that were stored since the engine was last asked to flush, and its limit.
    unflushed_bytes: AtomicUsize,
    unflushed_bytes_max: usize,
    // A blocking lock, held for a decision and a hand-over to the engine, never across an await.
    // The engine's completion callbacks take it too.
    kept: Arc<Mutex<Kept>>,
}

/// Hints that are removed from the queue but perhaps not yet from disk: after a crash they would be
/// loaded again.
#[derive(Default)]
struct Leaving {
    /// The number of removals queued in the engine.
    under_way: usize,
    /// Hints whose removal failed and must be retried.
    refused: Vec<Bytes>,
}

impl Hints {
    /// Loads the hints stored in `engine`, in the order in which they were taken. `is_settled`:
    /// every acknowledged write has its copies on current replicas.
    pub fn open(
        engine: Arc<dyn Engine>,
        stats: Arc<Stats>,
        placement: impl Into<CurrentPlacement>,
        limits: &Limits,
        is_settled: bool,
    ) -> Result<Hints, EngineError> {
        let placement = placement.into();
        let room = if Bug::HintsOverflow.is_planted() { OVERFLOW_BYTES } else { limits.hint_bytes };
        let (kept, refused) = Kept::load(&*engine, &placement.get(), room, is_settled)?;
        Ok(Hints {
            engine,
            stats,
            leaving: Arc::new(Mutex::new(Leaving { under_way: 0, refused })),
            start: Instant::now(),
            age: Duration::from_millis(limits.hint_age_ms),
            placement,
            unflushed_bytes: AtomicUsize::new(0),
            unflushed_bytes_max: (room / 4).max(UNFLUSHED_BYTES_MIN),
            kept: Arc::new(Mutex::new(kept)),
        })
    }

    /// Stores `record` as a hint for `owner`, if there is room.
    pub fn take(&self, owner: &NodeId, key: &Bytes, record: &Record) {
        let told = Box::new(|result: Result<(), EngineError>| {
            if let Err(error) = result {
                tracing::error!("failed to store hints: {error}");
            }
        });
        self.put(owner, key, record, told);
    }

    /// Stores `record` as a hint for `owner`, as its stand-in; returns when it is durable. The
    /// joined siblings of a key are limited as they are on a primary, because no primary may be
    /// reachable to refuse the write.
    pub async fn hold(
        &self,
        owner: &NodeId,
        key: &Bytes,
        record: &Record,
        allowed: usize,
    ) -> Result<(), HoldError> {
        if matches!(record, Record::Siblings(_) | Record::Branches(_)) {
            let held = self.held(owner, key);
            let before = held.as_ref().map_or(0, Record::siblings);
            let joined = held.map_or_else(|| record.clone(), |held| held.join(record.clone()));
            SiblingLimit::look(&joined, before, allowed, RECORD_BYTES)?;
        }
        let (tell, told) = oneshot::channel();
        let tell = Box::new(move |result| {
            let _ = tell.send(result);
        });
        if !self.put(owner, key, record, tell) {
            return if Bug::FullStandInAcks.is_planted() { Ok(()) } else { Err(HoldError::Full) };
        }
        let closed = |_| EngineError::Closed("it stopped while storing a hint".to_owned());
        Ok(told.await.map_err(closed).flatten()?)
    }

    /// The join of the durable hints of `key` for `owner`; `None` if there are none.
    pub fn held(&self, owner: &NodeId, key: &Bytes) -> Option<Record> {
        self.try_held(owner, key).inspect_err(|why| tracing::error!("{why}")).ok()?
    }

    /// [`Hints::held`] for a read that a quorum counts, which must not miss an unreadable hint.
    pub(crate) fn try_held(&self, owner: &NodeId, key: &[u8]) -> Result<Option<Record>, String> {
        let held = self.lock().held(&*self.engine, owner, key);
        held.map_err(|why| format!("ERR failed to read a hint for {owner}: {why}"))
    }

    /// Returns whether there was room, or no need for the hint; only then is `told` called.
    fn put(&self, owner: &NodeId, key: &Bytes, record: &Record, told: Done) -> bool {
        let placement = self.placement.get();
        let hint = Hint { owner: owner.clone(), key: key.clone(), record: record.clone() };
        let Some((hint, heirs)) = address(&placement, hint) else {
            told(Ok(()));
            return true;
        };
        let value = encode(&hint);
        let Hint { owner, .. } = hint;
        let mut kept = self.lock();
        let taken = kept.take((&owner, heirs), placement.locate(key), &value, self.start.elapsed());
        let Some((id, sequence)) = taken else {
            Mark::HintOverflow.hit();
            self.stats.hints_dropped.add();
            return false;
        };
        Mark::HintTaken.hit();
        Mechanism::HintStored.record(key, Some(&owner));
        self.stats.hints_taken.add();
        self.limit_unflushed(value.len());
        let entries = vec![(layout::hint(owner.as_str(), sequence), Some(value))];
        let (shared, stats) = (self.kept.clone(), self.stats.clone());
        let landed = Box::new(move |result: Result<(), EngineError>| {
            let mut kept = lock(&shared);
            kept.in_flight.remove(&sequence);
            if result.is_ok() {
                kept.queue.confirm(&owner, id);
            } else {
                kept.queue.discard_one(&owner, id);
                stats.hints_dropped.add();
            }
            drop(kept);
            told(result);
        });
        let queued = self.engine.leave(Batch { entries }, landed);
        drop(kept);
        match queued {
            Ok(()) => self.engine.wake(),
            Err(Refused { why, done }) => done(Err(why)),
        }
        true
    }

    /// Keeps hints from filling the memtable: they are not read before their owner returns.
    fn limit_unflushed(&self, stored_bytes: usize) {
        let bytes = stored_bytes + MEMTABLE_ENTRY_BYTES;
        if self.unflushed_bytes.fetch_add(bytes, Relaxed) >= self.unflushed_bytes_max {
            self.unflushed_bytes.store(0, Relaxed);
            self.engine.flush_soon();
        }
    }

    /// Addresses all hints anew after the replicas of keys have changed.
    pub fn readdress(&self) {
        self.lock().readdress(&self.placement.get());
    }

    /// Drops the hints that are `unwanted`.
    pub(crate) fn discard(&self, unwanted: impl Fn(&Hint) -> bool) {
        let mut kept = self.lock();
        for place in kept.discard(&*self.engine, unwanted) {
            self.remove(place);
        }
    }

    /// Drops the hints that corruption has taken from the `lost` ranges.
    pub(crate) fn discard_lost(&self, lost: &KeyRanges) {
        let keyspaces = self.lock().discard_lost(&*self.engine, lost);
        if !keyspaces.is_empty() {
            tracing::warn!(hints = keyspaces.len(), "dropped hints that were corrupt");
            self.stats.hints_dropped.add_all(keyspaces.len() as u64);
            self.report_loss(|keyspace| keyspaces.contains(&keyspace));
        }
    }

    /// Reports a possible loss of writes if one of the keyspaces that `may_have_lost` hints has sloppy quorums.
    pub(crate) fn report_loss(&self, may_have_lost: impl Fn(KeyspaceId) -> bool) {
        let placement = self.placement.now();
        let sloppy = placement.homes_at(Token(0)).filter(|it| it.settings.quorum == Quorum::Sloppy);
        let names: Vec<&str> =
            sloppy.filter(|it| may_have_lost(it.keyspace_id)).map(|it| &*it.keyspace).collect();
        if !names.is_empty() {
            self.stats.hint_losses.add();
            tracing::error!(
                keyspaces = names.join(", "),
                "possible loss of writes: corruption has taken hints that a sloppy quorum may have counted"
            );
        }
    }

    /// Drops hints that are too old.
    pub fn expire(&self) {
        let Some(then) = self.start.elapsed().checked_sub(self.age) else { return };
        let mut kept = self.lock();
        let expired = kept.queue.take_expired(then);
        if !expired.is_empty() {
            tracing::warn!(
                hints = expired.len(),
                "dropped hints whose owners did not return in time"
            );
        }
        for (_, stored) in expired {
            Mark::HintExpired.hit();
            self.remove(kept.place(stored));
            self.stats.hints_dropped.add();
        }
    }

    /// The number of hints that are queued, or would be again after a crash.
    pub fn pending(&self) -> usize {
        // In this order, a hint that is removed meanwhile is counted twice, but never missed.
        let kept = self.lock().queue.len();
        let leaving = self.leaving.lock().unwrap_or_else(PoisonError::into_inner);
        kept + leaving.under_way + leaving.refused.len()
    }

    /// The number of hints of each owner, and the total size in bytes.
    pub fn kept(&self) -> (BTreeMap<NodeId, usize>, usize) {
        let kept = self.lock();
        (kept.queue.count_by_owner(), kept.queue.bytes())
    }

    /// The nodes that have hints, in ascending order.
    pub fn owners(&self) -> Vec<NodeId> {
        self.lock().queue.owners().cloned().collect()
    }

    /// The first hints of `owner`, in order. One that cannot be read goes to the end of the queue.
    fn first(&self, owner: &NodeId) -> Vec<(HintId, Hint)> {
        let mut kept = self.lock();
        let first: Vec<_> = kept.queue.of(owner).take(ROUND).map(|(id, it)| (id, *it)).collect();
        let mut hints = Vec::new();
        let mut bytes = 0;
        for (id, stored) in first {
            match kept.read(&*self.engine, owner, stored) {
                Ok(hint) => {
                    bytes += hint.record.values().iter().map(Bytes::len).sum::<usize>();
                    hints.push((id, hint));
                }
                Err(why) => {
                    tracing::debug!("failed to read a hint for {owner}: {why}");
                    kept.queue.postpone(owner, id);
                }
            }
            if bytes >= ROUND_BYTES {
                break;
            }
        }
        hints
    }

    fn acknowledge(&self, owner: &NodeId, id: HintId, key: &[u8]) {
        let mut kept = self.lock();
        // A hint that is passed on stays on disk unchanged: after a restart it is sent to all replicas again.
        let mut removed = None;
        if kept.queue.acknowledge_with(owner, id, |it| removed = Some(it)) == Acknowledged::Unknown
        {
            return;
        }
        Mark::HintReplayed.hit();
        Mechanism::HintHandedOff.record(key, Some(owner));
        self.stats.hints_replayed.add();
        if let Some(stored) = removed {
            self.remove(kept.place(stored));
        }
    }

    /// The age of the oldest hint that a sloppy quorum may have counted as a copy.
    pub fn oldest_copy(&self) -> Option<Duration> {
        self.lock().queue.oldest_copy(self.start.elapsed())
    }

    fn postpone(&self, owner: &NodeId, id: HintId) {
        self.lock().queue.postpone(owner, id);
    }

    fn remove(&self, stored: Bytes) {
        let leaving = self.leaving.clone();
        leaving.lock().unwrap_or_else(PoisonError::into_inner).under_way += 1;
        let entries = vec![(stored.clone(), None)];
        let told = Box::new(move |result: Result<(), EngineError>| {
            let mut leaving = leaving.lock().unwrap_or_else(PoisonError::into_inner);
            leaving.under_way -= 1;
            if let Err(error) = result {
                tracing::error!("failed to remove a hint from disk, will retry: {error}");
                leaving.refused.push(stored);
            }
        });
        self.engine.write(Batch { entries }, told);
    }

    /// Retries removals that failed.
    fn retry_removals(&self) {
        let refused = {
            let mut leaving = self.leaving.lock().unwrap_or_else(PoisonError::into_inner);
            std::mem::take(&mut leaving.refused)
        };
        for stored in refused {
            self.remove(stored);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Kept> {
        lock(&self.kept)
    }
}

fn lock(kept: &Mutex<Kept>) -> MutexGuard<'_, Kept> {
    kept.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio_util::sync::CancellationToken;

    use super::replay::replay;
    use super::*;
    use crate::cluster::placement::Placement;
    use crate::peer::frame::Hello;
    use crate::peer::message::{Answer, Ask, Done};
    use crate::peer::{Handler, Peers, Timing, listen};
    use crate::replication::version::{Actor, Context, Nonce, Siblings, Stamp};
    use crate::storage::lsm::{Lsm, Options};

    fn record(wall_micros: u64) -> Record {
        let (node, nonce) = (owner(), Nonce { epoch: 1, sequence: 1 });
        let stamp = Stamp { wall_micros, node, nonce };
        Record::Lww { stamp, value: Some("v".into()) }
    }

    fn owner() -> NodeId {
        NodeId::new("n2").unwrap()
    }

    /// Two members, both replicas of every key.
    fn placement() -> Arc<Placement> {
        let config = "{cluster: demo, node: n1, data: /nowhere, members: [\
                      {node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}, \
                      {node: n2, client: '127.0.0.1:3', peer: '127.0.0.1:4'}], \
                      default: {policy: lww, n: 2, r: 1, w: 1}}";
        Arc::new(Placement::new(&serde_yaml::from_str(config).unwrap()).unwrap())
    }

    fn open(engine: &Arc<Lsm>, limit_bytes: usize) -> Hints {
        open_with(engine, &Limits { hint_bytes: limit_bytes, ..Limits::default() })
    }

    fn open_with(engine: &Arc<Lsm>, limits: &Limits) -> Hints {
        Hints::open(engine.clone(), Arc::default(), placement(), limits, true).unwrap()
    }

    /// Takes a hint, and returns when it is durable.
    fn take(engine: &Lsm, hints: &Hints, key: &'static str, wall_micros: u64) {
        hints.take(&owner(), &Bytes::from(key), &record(wall_micros));
        // Batches complete in order, so this one completes after the hint.
        engine.commit(Batch { entries: vec![(layout::meta("barrier"), None)] }).unwrap();
    }

    fn keys(hints: &Hints) -> Vec<Bytes> {
        hints.first(&owner()).into_iter().map(|(_, hint)| hint.key).collect()
    }

    #[test]
    fn hints_come_back_in_order_after_a_restart_without_those_acknowledged() {
        let directory = tempfile::tempdir().unwrap();
        let start = || Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let engine = start();
        let hints = open(&engine, 1 << 20);
        for key in ["c", "a", "b"] {
            take(&engine, &hints, key, 1);
        }
        let (first, _) = hints.first(&owner())[0];
        hints.acknowledge(&owner(), first, b"");
        hints.acknowledge(&owner(), first, b"");
        engine.close().unwrap();
        assert_eq!((hints.pending(), hints.stats.hints_replayed.get()), (2, 1));
        drop((engine, hints));

        let engine = start();
        let hints = open(&engine, 1 << 20);
        take(&engine, &hints, "0", 2);
        assert_eq!(keys(&hints), ["a", "b", "0"]);
        assert_eq!(hints.first(&owner())[2].1.record, record(2));
        engine.close().unwrap();
    }

    #[tokio::test]
    async fn siblings_held_in_the_stead_of_another_are_bounded_as_its_own_are() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let hints = open(&engine, 1 << 20);
        let written = |context: &Context, epoch: u64| {
            let mut siblings = Siblings::default();
            siblings.update(context, Actor::new(owner(), epoch), Some("v".into()));
            Record::Siblings(siblings)
        };
        let (key, blind) = (Bytes::from("k"), Context::default());
        let (owner, allowed) = (owner(), 2);
        for epoch in [1, 2] {
            hints.hold(&owner, &key, &written(&blind, epoch), allowed).await.unwrap();
        }
        let refused = hints.hold(&owner, &key, &written(&blind, 3), allowed).await;
        let refused = refused.expect_err("one too many").to_string();
        assert!(refused.starts_with("TOOBIG this key has 2 siblings"), "{refused}");
        let seen = hints.held(&owner, &key).unwrap().context();
        hints.hold(&owner, &key, &written(&seen, 4), allowed).await.unwrap();
        assert_eq!(hints.held(&owner, &key).unwrap().siblings(), 1, "a merge must be accepted");
        engine.close().unwrap();
    }

    #[test]
    fn the_cached_join_of_a_key_follows_its_hints() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let hints = open(&engine, 1 << 20);
        let held = || hints.held(&owner(), &"k".into());
        for wall_micros in 10..20 {
            take(&engine, &hints, "k", wall_micros);
            assert_eq!(held(), Some(record(wall_micros)));
        }
        for (id, _) in hints.first(&owner()) {
            hints.acknowledge(&owner(), id, b"k");
        }
        take(&engine, &hints, "k", 1);
        assert_eq!(held(), Some(record(1)), "delivered values may have been deleted since");
        engine.close().unwrap();
    }

    #[test]
    fn a_hint_without_room_is_dropped_and_counted() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let hints = open(&engine, 0);
        take(&engine, &hints, "a", 1);
        assert_eq!((hints.pending(), hints.stats.hints_dropped.get()), (0, 1));
        engine.close().unwrap();
        assert_eq!(engine.scan(b"", 1).unwrap(), []);
    }

    #[test]
    fn a_hint_nobody_came_for_is_dropped_also_on_disk_and_counted() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let limits = Limits { hint_age_ms: 0, ..Limits::default() };
        let hints = open_with(&engine, &limits);
        take(&engine, &hints, "a", 1);
        hints.expire();
        engine.close().unwrap();
        assert_eq!((hints.pending(), hints.stats.hints_dropped.get()), (0, 1));
        assert_eq!(engine.scan(b"", 1).unwrap(), []);
    }

    #[test]
    fn a_hint_is_gone_when_its_removal_is_durable_and_not_before() {
        let directory = tempfile::tempdir().unwrap();
        let start = || Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let engine = start();
        let hints = open(&engine, 1 << 20);
        take(&engine, &hints, "a", 1);
        let (id, _) = hints.first(&owner())[0];
        engine.close().unwrap();
        hints.acknowledge(&owner(), id, b"");
        hints.retry_removals();
        assert_eq!((hints.pending(), hints.owners().len()), (1, 0), "the hint is still on disk");
        drop((engine, hints));

        let engine = start();
        assert_eq!(open(&engine, 1 << 20).pending(), 1, "a restart loads the hint again");
        let cramped = open(&engine, 0);
        assert_eq!(
            (cramped.pending(), cramped.owners().len()),
            (1, 0),
            "the hint does not fit, but is on disk"
        );
        cramped.retry_removals();
        engine.close().unwrap();
        assert_eq!((cramped.pending(), engine.scan(b"h", 1).unwrap().len()), (0, 0));
    }

    /// An owner that refuses hints until `is_willing` is set, and the key `poison` always. Records
    /// the keys it accepted.
    #[derive(Default)]
    struct Owner {
        is_willing: AtomicBool,
        taken: Mutex<Vec<Bytes>>,
    }

    impl Handler for Owner {
        fn judge(&self, _: &Hello) -> Option<String> {
            None
        }

        async fn handle(&self, _: &str, ask: Ask) -> Answer {
            let Ask::Write(write) = ask else { return Answer::refused("ERR only hints") };
            if !self.is_willing.load(Ordering::Relaxed) || write.key == "poison" {
                return Answer::refused("ERR the disk is full");
            }
            self.taken.lock().unwrap().push(write.key);
            Answer::Done(Done {})
        }
    }

    /// Connects to an owner.
    async fn reach_owner() -> (Arc<Owner>, Peers) {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = format!(
            "{{cluster: demo, node: n1, data: /nowhere, members: [\
             {{node: n1, client: '127.0.0.1:1', peer: '127.0.0.1:2'}}, \
             {{node: n2, client: '127.0.0.1:3', peer: '{}'}}]}}",
            listener.local_addr().unwrap()
        );
        let far = Arc::new(Owner::default());
        tokio::spawn(listen(listener, far.clone(), CancellationToken::new()));
        let peers =
            Peers::dial(&serde_yaml::from_str(&config).unwrap(), Timing::default()).unwrap();
        let connected = async {
            while !peers.is_connected(&owner()) {
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), connected)
            .await
            .expect("connecting takes less than 10 s");
        (far, peers)
    }

    #[tokio::test]
    async fn a_hint_is_dropped_only_after_its_owner_has_acked() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let hints = open(&engine, 1 << 20);
        take(&engine, &hints, "a", 1);
        let (far, peers) = reach_owner().await;
        replay(&hints, &peers, &owner()).await;
        assert_eq!(hints.pending(), 1, "the owner refused the hint");
        far.is_willing.store(true, Ordering::Relaxed);
        for key in ["c", "b"] {
            take(&engine, &hints, key, 1);
        }
        replay(&hints, &peers, &owner()).await;
        assert_eq!(
            *far.taken.lock().unwrap(),
            ["a", "c", "b"],
            "hints must arrive in order, refused ones last"
        );
        engine.close().unwrap();
        assert_eq!(hints.pending(), 0);
        assert!(engine.scan(b"h", 1).unwrap().is_empty(), "no hint may be left on disk");
    }

    #[tokio::test]
    async fn a_hint_its_owner_never_takes_does_not_hold_up_those_behind_it() {
        let directory = tempfile::tempdir().unwrap();
        let engine = Arc::new(Lsm::open(directory.path(), Options::default()).unwrap());
        let hints = open(&engine, 1 << 20);
        for key in ["poison", "a", "b"] {
            take(&engine, &hints, key, 1);
        }
        let (far, peers) = reach_owner().await;
        far.is_willing.store(true, Ordering::Relaxed);
        for _ in 0..3 {
            replay(&hints, &peers, &owner()).await;
        }
        assert_eq!(keys(&hints), ["poison"]);
        take(&engine, &hints, "c", 1);
        for _ in 0..2 {
            replay(&hints, &peers, &owner()).await;
        }
        assert_eq!(keys(&hints), ["poison"], "a refused hint must be kept, also on disk");
        engine.close().unwrap();
        assert_eq!(engine.scan(b"h", 9).unwrap().len(), 1);
    }
}
