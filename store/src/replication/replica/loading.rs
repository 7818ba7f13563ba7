//! Stores many records of another replica at once. Most of their keys are new to this node, and the engine
//! [loads](Load) those, which takes a fraction of the work of writing them.
//!
//! A key that is loaded is in flight until that is done. A write of it meanwhile joins with the loaded record,
//! and replaces it.

use std::sync::atomic::Ordering;
use std::sync::mpsc;

use bytes::Bytes;

use super::{Flight, Replica, ReplicaError, Step, stripe_of};
use crate::background::give_way;
use crate::cluster::placement::{Home, KeyLocation};
use crate::cluster::ring::Token;
use crate::replication::layout::{self, Place};
use crate::replication::version::Encoded;
use crate::storage::engine::Load;

/// The maximum number and size of records that are joined in one commit, so that writes of clients need not wait
/// long.
const JOINED: usize = 256;
const JOINED_BYTES: usize = 1 << 20;

/// A record of another replica, and where it belongs.
struct Arrived<'a> {
    place: Place,
    home: &'a Home,
    token: Token,
    key: Bytes,
    record: Bytes,
}

impl Replica {
    /// Joins the records of these keys with the ones stored here; returns when the results are durable.
    /// Blocks meanwhile.
    ///
    /// # Errors
    ///
    /// If the engine fails, or a record cannot be read; some records may be stored then.
    pub fn load(&self, records: Vec<(Bytes, Bytes)>) -> Result<(), ReplicaError> {
        let bytes = records.iter().map(|(key, record)| (key.len() + record.len()) as u64).sum();
        let placement = self.placement.now();
        let arrived = records.into_iter().map(|(key, record)| {
            give_way();
            let KeyLocation { home, token } = placement.locate(&key);
            let place = layout::place(&home.keyspace, token, &key);
            Arrived { place, home, token, key, record }
        });
        let mut arrived: Vec<Arrived<'_>> = arrived.collect();
        arrived.sort_unstable_by(|one, other| {
            give_way();
            one.place.cmp(&other.place)
        });

        if let Some(mut load) = self.shared.engine.begin_load(bytes)? {
            let ticket = self.shared.tickets.fetch_add(1, Ordering::Relaxed);
            let (mut loaded, mut known) = (Vec::with_capacity(arrived.len()), Vec::new());
            let mut add = |arrived| -> Result<(), ReplicaError> {
                give_way();
                match self.register(&*load, &arrived, ticket)? {
                    Some(step) => {
                        loaded.push(step);
                        load.add(&arrived.place, &arrived.record)?;
                    }
                    None => known.push(arrived),
                }
                Ok(())
            };
            let added = arrived.into_iter().try_for_each(&mut add);
            let finished =
                added.and_then(|()| self.announce_load()).and_then(|()| Ok(load.finish()?));
            for step in &loaded {
                give_way();
                self.shared.land_loaded(stripe_of(step.token), ticket, step, finished.is_ok());
            }
            finished?;
            arrived = known;
        }
        let mut rest = &arrived[..];
        while !rest.is_empty() {
            let mut bytes = 0;
            let fits = |arrived: &&Arrived<'_>| {
                bytes += arrived.record.len();
                bytes <= JOINED_BYTES
            };
            let some = rest.iter().take(JOINED).take_while(fits).count().max(1);
            self.join_all(&rest[..some])?;
            rest = &rest[some..];
        }
        Ok(())
    }

    /// Joins records with the ones stored here, in one commit if possible.
    fn join_all(&self, records: &[Arrived<'_>]) -> Result<(), ReplicaError> {
        let (tell, told) = mpsc::channel();
        for Arrived { home, key, record, .. } in records {
            let (record, tell) = (Encoded::read(record.clone())?, tell.clone());
            self.begin_join(home, key, record, move |joined| drop(tell.send(joined)));
        }
        drop(tell);
        self.wake();
        told.into_iter().collect()
    }

    /// Notes that a record is in flight if its key is new to this node, and can be loaded. *Returns* `None` if
    /// it is not: then the record must be joined with the one stored here.
    fn register(
        &self,
        load: &dyn Load,
        arrived: &Arrived<'_>,
        ticket: u64,
    ) -> Result<Option<Step>, ReplicaError> {
        let Arrived { place, home, token, record, .. } = arrived;
        let record = Encoded::read(record.clone())?;
        let mut stripe = self.shared.stripe(stripe_of(*token));
        self.admit(home, &arrived.key, &record)?;
        self.losses.check_writable(place)?;
        let is_it = |flight: &Flight| flight.token == *token && flight.place == *place;
        if stripe.iter().any(is_it) || !load.is_new(place)? {
            return Ok(None);
        }
        stripe.push(Flight {
            place: place.clone(),
            token: *token,
            ticket,
            held: Some(record.clone()),
            noted: None,
            is_loaded: true,
        });
        Ok(Some(Step::between(home, *token, None, Some(&record))))
    }
}
