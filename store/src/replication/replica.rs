//! The records that this node holds as a primary, stored in the storage engine.
//!
//! A write joins the incoming record with the stored one, and completes only when the result is
//! durable. Two writes to one key must not read the same old record, but the second should not wait
//! for the first one's fsync either. So records that are queued in the engine and not yet durable
//! are kept *in flight*, and the next write joins with those. The engine makes batches durable in
//! order, so many writes to one key can share an fsync. Readers use the engine alone, and so never
//! see a write that a crash could undo.
//!
//! ```text
//! lock stripe -> record in flight, or engine.get -> join -> engine.leave -> unlock  … durable -> trees, reply
//! ```
//!
//! After beginning one or more changes, a caller commits them all with [`Replica::lead`].
//!
//! A tombstone is forgotten once no node can need it ([`Replica::forget`]). What remains is the
//! *floor*, the highest counter of all forgotten tombstones, which every new write must exceed.
//!
//! Dots of siblings and counters of server vectors are assigned only here: [`Write`] decides under
//! the lock how a client's write changes the stored record.
//!
//! Invariants: a dot is durable here before any other node sees it, so it is never assigned twice;
//! each of the [`Trees`] covers exactly the records that are durable here.

mod atomic;
mod backlog;
mod buckets;
mod error;
mod extent;
mod forgetting;
mod intake;
mod listing;
mod loading;
mod losses;
mod misplaced;
mod overwriting;
mod plant;
mod purging;
mod recount;
mod replacing;
mod scanning;
mod serving;
mod shared;
mod standing;
mod step;
mod summary;
mod tombstones;
mod trees;
mod walk;

pub use error::ReplicaError;
pub(crate) use intake::Source;
pub use listing::{Listed, Page};
pub(crate) use losses::Dismissal;
pub(crate) use overwriting::{Overwrite, WriteReceiver};
pub use recount::next_rewrite;
pub use replacing::ReadAhead;
pub(crate) use summary::{StoredSummary, Summarizer};
pub use trees::Trees;

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use smallvec::SmallVec;
use tokio::sync::oneshot;

use crate::bug::Bug;
use crate::clock::Clock;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::placement::{Home, KeyLocation};
use crate::cluster::ring::Token;
use crate::replication::consensus::Queues;
use crate::replication::layout;
use crate::replication::layout::Place;
use crate::replication::version::{
    Actor, Context, Encoded, FallbackActors, Kind, Record, Write, Written,
};
use crate::storage::engine::{Batch, EngineError};

use intake::Intake;
use losses::LossState;
use shared::{Flight, Shared, stripe_of};
use standing::CatchUpState;
use step::Step;

/// The number of locks over the keys. Keys that share a lock by chance block each other only for a
/// lookup.
const STRIPES: usize = 1024;

/// The records that this node holds.
pub struct Replica {
    actor: arc_swap::ArcSwap<Actor>,
    /// The longest record a sibling update may make, in bytes.
    record_bytes: usize,
    placement: CurrentPlacement,
    /// For the times in server vectors; dots need no clock.
    clock: Arc<dyn Clock>,
    standing: CatchUpState,
    losses: LossState,
    pub(super) proposals: Queues,
    pub(super) fallback_actors: arc_swap::ArcSwap<FallbackActors>,
    intake: Mutex<Intake>,
    shared: Arc<Shared>,
}

impl Replica {
    /// Replaces the wall clock.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> Replica {
        Replica { clock, ..self }
    }

    /// The stored record of `key` for a quorum, in encoded form: an error if it may be lost to corruption.
    pub fn get_encoded(&self, home: &Home, key: &[u8]) -> Result<Option<Bytes>, ReplicaError> {
        let stored = self.read_intact(&layout::place(&home.keyspace, Token::of(key), key))?;
        Ok(self.unless_uncovered(stored))
    }

    /// [`Replica::get_encoded`], decoded and with its encoding.
    pub fn copy(&self, home: &Home, key: &[u8]) -> Result<Option<Encoded>, ReplicaError> {
        Ok(self.get_encoded(home, key)?.map(Encoded::read).transpose()?)
    }

    /// Returns the stored record of `key`. In a lost range, it may lack writes that this node has acknowledged.
    pub fn get(&self, home: &Home, key: &[u8]) -> Result<Option<Record>, ReplicaError> {
        Ok(self.stored(home, key)?.map(Encoded::read).transpose()?.map(Encoded::into_record))
    }

    fn stored(&self, home: &Home, key: &[u8]) -> Result<Option<Bytes>, ReplicaError> {
        let stored = self.shared.engine.get(&layout::place(&home.keyspace, Token::of(key), key))?;
        Ok(self.unless_uncovered(stored))
    }

    /// Implements [`Bug::ExpiryUncoversValue`].
    fn unless_uncovered(&self, stored: Option<Bytes>) -> Option<Bytes> {
        let is_expired = |stored: &Bytes| {
            Record::decode(stored).is_ok_and(|it| it.has_value() && it.is_reapable(self.now_ms()))
        };
        stored.filter(|it| !(Bug::ExpiryUncoversValue.is_planted() && is_expired(it)))
    }

    /// Prefetches keys that are about to be read or written; worthwhile only for several.
    pub fn expect<'a>(&self, keys: impl IntoIterator<Item = &'a [u8]>) {
        let placement = self.placement.get();
        let place = |key| {
            let KeyLocation { home, token } = placement.locate(key);
            layout::place(&home.keyspace, token, key)
        };
        let places: SmallVec<Place, 16> = keys.into_iter().map(place).collect();
        self.expect_at(places.iter());
    }

    /// Prefetches keys whose storage keys are known.
    pub(crate) fn expect_at<'a>(&self, places: impl ExactSizeIterator<Item = &'a Place>) {
        if places.len() > 1 {
            let places: SmallVec<&[u8], 16> = places.map(|place| &place[..]).collect();
            self.shared.engine.expect(&places);
        }
    }

    /// Commits the changes that have begun, on this thread if that is possible without waiting.
    pub fn lead(&self) {
        self.shared.engine.lead();
    }

    /// Wakes a thread of the engine to commit the changes that have begun.
    pub fn wake(&self) {
        self.shared.engine.wake();
    }

    /// Joins `record` with the stored one; returns when the result is durable.
    pub async fn join(&self, home: &Home, key: &Bytes, record: Record) -> Result<(), ReplicaError> {
        let (tell, told) = oneshot::channel();
        self.begin_join(home, key, Encoded::of(record), |result| drop(tell.send(result)));
        self.landed(told).await
    }

    /// Begins to join `record` with the stored one; calls `done`, perhaps at once, when the result
    /// is durable or has failed.
    pub fn begin_join(
        &self,
        home: &Home,
        key: &Bytes,
        record: Encoded,
        done: impl FnOnce(Result<(), ReplicaError>) + Send + 'static,
    ) {
        let next = |own: Option<Encoded>| {
            // A join would silently drop a record of a weaker kind.
            own_kind(home, record.kind())?;
            let joined = match own {
                Some(own) => own.join(record),
                None => record,
            };
            Ok((Some(joined), ()))
        };
        self.change(home, key, next, done);
    }

    /// Writes `value` (`None` deletes) over the siblings that `context` covers, with a new dot of
    /// this node. Returns the record once it is durable, and the context for the client's next
    /// write.
    pub async fn update(
        &self,
        home: &Home,
        key: &Bytes,
        context: &Context,
        value: Option<Bytes>,
    ) -> Result<(Record, Context), ReplicaError> {
        let (tell, told) = oneshot::channel();
        self.begin_update(home, key, context, value, |result| drop(tell.send(result)));
        let (record, context) = self.landed(told).await?;
        Ok((record.into_record(), context))
    }

    /// Begins an [update](Replica::update); calls `done`, perhaps at once, when it is durable or
    /// has failed.
    pub fn begin_update(
        &self,
        home: &Home,
        key: &Bytes,
        context: &Context,
        value: Option<Bytes>,
        done: impl FnOnce(Result<(Encoded, Context), ReplicaError>) + Send + 'static,
    ) {
        let next = |own: Option<Encoded>| {
            let own = own.map(Encoded::into_record);
            own.as_ref().map_or(Ok(()), |own| own_kind(home, own.kind()))?;
            let (actor, wall_micros) = (&self.actor(), self.clock.micros());
            let floor = self.floor();
            let write = Write { context, actor, floor, wall_micros, value };
            let written = write.over(own, &home.settings, self.record_bytes);
            let Written { record, context } = written.map_err(ReplicaError::Crowded)?;
            let record = Encoded::of(record);
            Ok((Some(record.clone()), (record, context)))
        };
        self.change(home, key, next, done);
    }

    /// The actor that numbers new writes.
    fn actor(&self) -> Actor {
        Actor::clone(&self.actor.load())
    }

    /// The wall-clock time in microseconds.
    pub fn wall_micros(&self) -> u64 {
        self.clock.micros()
    }

    /// The wall-clock time in milliseconds, by which values expire.
    pub(crate) fn now_ms(&self) -> u64 {
        self.clock.micros() / 1000
    }

    /// The number of values with an expiry time, which may have passed.
    pub(crate) fn expiring(&self) -> u64 {
        self.shared.expiring.load(Ordering::Relaxed).try_into().unwrap_or(0)
    }

    /// The Merkle trees of the records, by the current placement.
    pub fn trees(&self) -> Arc<Trees> {
        self.shared.trees.load_full()
    }

    /// The number of keys with a value, without tombstones.
    pub fn live_keys(&self) -> u64 {
        self.shared.live.load(Ordering::Relaxed).try_into().unwrap_or(0)
    }

    /// The number of tombstones that may be forgotten some day.
    pub fn tombstones(&self) -> u64 {
        self.shared.tombstones.load(Ordering::Relaxed).try_into().unwrap_or(0)
    }

    /// The number of records that were reaped, handed over or purged since the start.
    pub(crate) fn removals(&self) -> u64 {
        self.shared.removals.load(Ordering::Relaxed)
    }

    /// Commits a change and waits for its completion.
    async fn landed<T>(
        &self,
        told: oneshot::Receiver<Result<T, ReplicaError>>,
    ) -> Result<T, ReplicaError> {
        self.lead();
        let closed = |_| EngineError::Closed("it stopped during a write".to_owned());
        told.await.map_err(closed)?
    }

    /// Queues in the engine the record that `next` makes of the stored one, or a removal for
    /// `None`. When it is durable, `done` gets the other value that `next` returned.
    fn change<T: Send + 'static>(
        &self,
        home: &Home,
        key: &Bytes,
        next: impl FnOnce(Option<Encoded>) -> Result<(Option<Encoded>, T), ReplicaError>,
        done: impl FnOnce(Result<T, ReplicaError>) + Send + 'static,
    ) {
        if let Err((done, told)) = self.hand_over(home, key, next, done) {
            done(told);
        }
    }

    /// Like [`Replica::change`], but returns a result that is known without the engine instead of
    /// calling `done`, because a lock is held here.
    fn hand_over<T: Send + 'static, D: FnOnce(Result<T, ReplicaError>) + Send + 'static>(
        &self,
        home: &Home,
        key: &Bytes,
        next: impl FnOnce(Option<Encoded>) -> Result<(Option<Encoded>, T), ReplicaError>,
        done: D,
    ) -> Result<(), (D, Result<T, ReplicaError>)> {
        let token = Token::of(key);
        let place = layout::place(&home.keyspace, token, key);
        let number = stripe_of(token);
        let mut stripe = self.shared.stripe(number);
        let flying = stripe.iter().position(|it| it.token == token && it.place == place);
        let own = match flying {
            Some(at) => Ok(stripe[at].held.clone()),
            None => self.shared.durable_copy(&place),
        };
        let own = self.losses.check_writable(&place).and(own);
        let made = own.and_then(|own| Ok((next(own.clone())?, own)));
        let ((held, beside), own) = match made {
            Ok(made) => made,
            Err(error) => return Err((done, Err(error))),
        };
        if let Some(Err(error)) = held.as_ref().map(|held| self.admit(home, key, held)) {
            return Err((done, Err(error)));
        }
        let is_durable = flying.is_none() || Bug::DuplicateAckedEarly.is_planted();
        if is_durable && own == held {
            return Err((done, Ok(beside)));
        }
        step::record_new_sibling(key, own.as_ref(), held.as_ref());
        let counted = flying.map_or(own.as_ref(), |at| stripe[at].counted());
        let step = Step::between(home, token, counted, held.as_ref());
        let noted = flying.map_or(step.before, |at| stripe[at].noted);
        let ticket = self.shared.tickets.fetch_add(1, Ordering::Relaxed);
        let shared = self.shared.clone();
        let queued = shared.backlog.enter(held.as_ref().map_or(0, |held| held.bytes().len()));
        let landed = move |result: Result<(), EngineError>| {
            shared.backlog.finish(queued);
            // After a failed write the engine accepts no more, so no later record builds on this
            // one.
            shared.land(number, ticket, &step, result.is_ok());
            done(result.map(|()| beside).map_err(ReplicaError::from));
        };
        let stored = Bytes::copy_from_slice(&place);
        let mut entries = vec![(stored, held.as_ref().map(|held| held.bytes().clone()))];
        let gone = own.filter(|_| held.is_none()).and_then(|own| own.counter());
        let turn = gone.map(|counter| {
            let (turn, floor) = self.shared.floor.raise(counter);
            entries.push(floor);
            turn
        });
        let batch = Batch { entries };
        // Queued under the lock, so that the engine gets the records of a key in the order in which
        // they were made.
        if let Err(refused) = self.shared.engine.leave(batch, Box::new(landed)) {
            // The engine refused, for example because it is overloaded. The record was never in
            // flight, so no write has joined with it.
            drop((stripe, turn));
            (refused.done)(Err(refused.why));
            return Ok(());
        }
        // If an earlier record of the key is in flight, this one replaces it: it includes the
        // earlier record, and becomes durable after it.
        let flight = Flight { place, token, ticket, held, noted, is_loaded: false };
        match flying {
            Some(at) => stripe[at] = flight,
            None => stripe.push(flight),
        }
        Ok(())
    }
}

/// Refuses a record whose kind is not the one that its keyspace is configured for.
fn own_kind(home: &Home, kept: Kind) -> Result<(), ReplicaError> {
    let asked = Kind::of(&home.settings);
    if kept == asked {
        return Ok(());
    }
    Err(ReplicaError::Kind { keyspace: home.keyspace.to_string(), kept, asked })
}

#[cfg(test)]
mod tests;
