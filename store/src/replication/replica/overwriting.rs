//! Writes to keys whose only replica is this node: reads, versions and stores several of them in
//! one step.
//!
//! If other nodes hold copies too, a write first gets its version, from the tags of a quorum or
//! from a clock, and is joined with the copies later. With one replica both happen in one step
//! under the locks of the keys, and all writes that a client sent together are one batch with one
//! completion.
//!
//! [`LocalWrite`] decides which record is stored.

use std::sync::MutexGuard;
use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};
use smallvec::SmallVec;
use tokio::sync::oneshot;

use super::{Flight, Replica, ReplicaError, Step, stripe_of};
use crate::cluster::placement::Home;
use crate::cluster::ring::Token;
use crate::mark::Mark;
use crate::replication::layout::Place;
use crate::replication::shortcut::LocalWrite;
use crate::replication::version::{Encoded, Kind, Nonce, Plain};
use crate::storage::engine::{Batch, EngineError};

/// One write is stored inline, because many clients send one at a time; longer lists go on the
/// heap, so that they are cheap to move.
const IN_PLACE: usize = 1;

/// A new value for a key whose only replica is this node.
pub(crate) struct Overwrite<'a> {
    /// The replicas and settings of the key; [`Home::is_only_replica`] must hold.
    pub(crate) home: &'a Home,
    /// The key's position on the ring.
    pub(crate) token: Token,
    /// The storage key of its record.
    pub(crate) place: &'a Place,
    /// The value.
    pub(crate) value: &'a [u8],
    /// Tells this write from all others of the node.
    pub(crate) nonce: Nonce,
}

/// Receives the result when the writes are durable or have failed.
pub(crate) type WriteReceiver = oneshot::Receiver<Result<(), ReplicaError>>;

/// The number of a stripe, and its locked list of records in flight.
type Stripe<'a> = (usize, MutexGuard<'a, Vec<Flight>>);

impl Replica {
    /// The greatest value of the key stored at `place`, if any. *Requires* that this node
    /// [answers](Replica::answers) reads of the key.
    pub(crate) fn greatest_at(
        &self,
        place: &Place,
        now_ms: u64,
    ) -> Result<Option<Bytes>, ReplicaError> {
        let Some(own) = self.read_intact(place)? else { return Ok(None) };
        Ok(Encoded::read_visible(&own, now_ms)?)
    }

    /// Begins to write all of these, or none. The receiver gets the result when they are durable or
    /// have failed.
    ///
    /// *Requires* that no key appears twice, and that this node [answers](Replica::answers) reads of
    /// them. *Returns* `None`, and writes nothing, if a record cannot be read or is of another kind
    /// than its keyspace's, or if the engine refuses. The caller then joins record by record, which
    /// yields the right error messages.
    pub(crate) fn begin_overwrites(
        &self,
        writes: &[Overwrite<'_>],
        wall_micros: u64,
    ) -> Option<WriteReceiver> {
        let mut stripes = self.hold(writes);
        // Read under the locks: it rises before a tombstone of these keys is removed.
        let floor = self.floor();
        let me = self.placement.me().as_bytes();
        let ticket = self.shared.tickets.fetch_add(1, Ordering::Relaxed);
        let mut encodings =
            BytesMut::with_capacity(writes.iter().map(|write| self.room(write)).sum());
        let mut entries = Vec::with_capacity(writes.len());
        let mut steps = Vec::with_capacity(writes.len());
        let mut flights = SmallVec::<_, IN_PLACE>::with_capacity(writes.len());
        for write in writes {
            self.losses.check(write.place).and(self.losses.check_writable(write.place)).ok()?;
            let stripe = rank_of(&stripes, write);
            let flying = stripes[stripe].1.iter().position(|flight| flight.place == *write.place);
            Mark::LocalOverwriteInFlight.hit_if(|| flying.is_some());
            let own = match flying {
                Some(at) => stripes[stripe].1[at].held.clone(),
                None => self.shared.durable_copy(write.place).ok()?,
            };
            assert!(write.home.is_only_replica, "a key with other replicas needs a quorum");
            let Overwrite { value, nonce, .. } = *write;
            let next = LocalWrite { me, value, nonce, wall_micros };
            next.put_over(Kind::of(&write.home.settings), own.as_ref(), floor, &mut encodings)?;
            let held = Encoded::read(encodings.split().freeze()).ok()?;
            let counted = match flying {
                Some(at) => stripes[stripe].1[at].counted(),
                None => own.as_ref(),
            };
            let step = Step::between(write.home, write.token, counted, Some(&held));
            let noted = flying.map_or(step.before, |at| stripes[stripe].1[at].noted);
            steps.push((step, stripes[stripe].0));
            encodings.extend_from_slice(write.place);
            entries.push((encodings.split().freeze(), Some(held.bytes().clone())));
            flights.push((stripe, flying, held, noted));
        }
        let (tell, told) = oneshot::channel();
        let shared = self.shared.clone();
        let queued = shared.backlog.enter(writes.iter().map(|write| write.value.len()).sum());
        let landed = move |result: Result<(), EngineError>| {
            shared.backlog.finish(queued);
            for (step, stripe) in &steps {
                shared.land(*stripe, ticket, step, result.is_ok());
            }
            drop(tell.send(result.map_err(ReplicaError::from)));
        };
        if self.shared.engine.leave(Batch { entries }, Box::new(landed)).is_err() {
            self.shared.backlog.finish(queued);
            return None;
        }
        for (write, (stripe, flying, held, noted)) in writes.iter().zip(flights) {
            let (place, token) = (write.place.clone(), write.token);
            let flight = Flight { place, token, ticket, held: Some(held), noted, is_loaded: false };
            let stripe = &mut stripes[stripe].1;
            match flying {
                Some(at) => stripe[at] = flight,
                None => stripe.push(flight),
            }
        }
        Some(told)
    }

    /// Locks the stripes of these keys in ascending order, so that callers with several stripes
    /// cannot deadlock.
    fn hold(&self, writes: &[Overwrite<'_>]) -> SmallVec<Stripe<'_>, IN_PLACE> {
        let numbers = writes.iter().map(|write| stripe_of(write.token));
        let mut numbers: SmallVec<usize, IN_PLACE> = numbers.collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers.into_iter().map(|number| (number, self.shared.stripe(number))).collect()
    }

    /// The usual size of a write's encoded record and storage key.
    fn room(&self, write: &Overwrite<'_>) -> usize {
        let me = self.placement.me().as_bytes();
        let record = Plain::lww(0, me, write.nonce, Some(write.value));
        record.encoded_bytes() + write.place.len()
    }
}

/// The index among `stripes` of the one that holds the key of `write`.
fn rank_of(stripes: &[Stripe<'_>], write: &Overwrite<'_>) -> usize {
    let number = stripe_of(write.token);
    stripes.partition_point(|(held, _)| *held < number)
}
