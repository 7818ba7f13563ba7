//! The writes in flight, and the trees and counters of durable records. Callers and the engine's
//! completion callbacks share them.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;

use super::backlog::DiskBacklog;
use super::buckets::Buckets;
use super::forgetting::Floor;
use super::step::Step;
use super::trees::Trees;
use super::{ReplicaError, STRIPES};
use crate::bug::Bug;
use crate::cluster::ring::Token;
use crate::replication::layout;
use crate::replication::layout::Place;
use crate::replication::version::Encoded;
use crate::storage::engine::Engine;

/// State that the engine's completion callbacks use too.
pub(super) struct Shared {
    pub(super) engine: Arc<dyn Engine>,
    // Blocking locks, held for a lookup and a hand-over, never across an await. Lists, because few
    // keys of a stripe are in flight at once.
    pub(super) stripes: Vec<Mutex<Vec<Flight>>>,
    pub(super) trees: ArcSwap<Trees>,
    pub(super) live: AtomicI64,
    pub(super) tombstones: AtomicI64,
    pub(super) expiring: AtomicI64,
    /// The number of records whose keys this node is no replica of.
    pub(super) misplaced: AtomicI64,
    pub(super) floor: Floor,
    pub(super) tickets: AtomicU64,
    /// The number of records that were removed since the start.
    pub(super) removals: AtomicU64,
    pub(super) backlog: DiskBacklog,
    /// Its lock is taken after that of a stripe.
    pub(super) buckets: Mutex<Buckets>,
    /// Whether the engine has a [summary](super::summary), which a load would outdate.
    pub(super) is_summarized: AtomicBool,
}

/// The newest record of a key that is queued in the engine and not yet durable.
pub(super) struct Flight {
    pub(super) place: Place,
    pub(super) token: Token,
    pub(super) ticket: u64,
    /// The record; `None` if the key is to be removed.
    pub(super) held: Option<Encoded>,
    /// The digest of the key's record that the Merkle trees include.
    pub(super) noted: Option<u64>,
    /// Whether it arrives in a load and not in a write.
    pub(super) is_loaded: bool,
}

impl Flight {
    /// The record that trees and counters include once this flight has landed, if a later write replaces it.
    /// A load does not count records that were replaced.
    pub(super) fn counted(&self) -> Option<&Encoded> {
        self.held.as_ref().filter(|_| !self.is_loaded || Bug::MerkleCountsLoad.is_planted())
    }
}

impl Shared {
    pub(super) fn stripe(&self, number: usize) -> MutexGuard<'_, Vec<Flight>> {
        self.stripes[number].lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn buckets(&self) -> MutexGuard<'_, Buckets> {
        self.buckets.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn durable_copy(&self, place: &[u8]) -> Result<Option<Encoded>, ReplicaError> {
        Ok(self.engine.get(place)?.map(Encoded::read).transpose()?)
    }

    /// Whether a write of the key is not yet durable, and so missing in its Merkle tree.
    pub(super) fn is_flying(&self, keyspace: &str, key: &[u8]) -> bool {
        let token = Token::of(key);
        let place = layout::place(keyspace, token, key);
        self.stripe(stripe_of(token)).iter().any(|flight| flight.place == place)
    }

    /// Notes a write that has become durable, or has failed, and removes it from those in flight
    /// unless a later one of its key has replaced it. Both happen under the lock of its stripe, so
    /// that a [change of the placement](Replica::replace_placement) finds the trees as the flights
    /// say.
    pub(super) fn land(&self, stripe: usize, ticket: u64, step: &Step, is_durable: bool) {
        let mut stripe = self.stripe(stripe);
        if is_durable {
            self.note(step);
        }
        // Two keys with one token would only make the trees of both differ until the next start.
        let Some(at) = stripe.iter().position(|flight| flight.token == step.token) else { return };
        if stripe[at].ticket == ticket {
            stripe.swap_remove(at);
        } else if is_durable {
            stripe[at].noted = step.after;
        }
    }

    /// Notes a record that was loaded, or could not be, unless a write of its key has replaced it.
    pub(super) fn land_loaded(&self, stripe: usize, ticket: u64, step: &Step, is_durable: bool) {
        let mut stripe = self.stripe(stripe);
        let is_it = |flight: &Flight| flight.ticket == ticket && flight.token == step.token;
        let Some(at) = stripe.iter().position(is_it) else { return };
        stripe.swap_remove(at);
        if is_durable {
            self.note(step);
        }
    }

    pub(super) fn note(&self, step: &Step) {
        let is_mine = self.trees.load().note(step);
        self.buckets().note(step);
        self.live.fetch_add(step.live, Ordering::Relaxed);
        self.tombstones.fetch_add(step.tombstones, Ordering::Relaxed);
        self.expiring.fetch_add(step.expiring, Ordering::Relaxed);
        if step.after.is_none() {
            self.removals.fetch_add(1, Ordering::Relaxed);
        }
        if !is_mine {
            let records = i64::from(step.after.is_some()) - i64::from(step.before.is_some());
            self.misplaced.fetch_add(records, Ordering::Release);
        }
    }
}

/// The stripe of keys at `token`.
pub(super) fn stripe_of(token: Token) -> usize {
    token.0 as usize % STRIPES
}
