//! Empties a keyspace that is added or dropped, or that gets another policy, and keeps it empty.
//!
//! The keys of a keyspace that does not exist yet are spread over `default`, all of which is read.

use std::ops::ControlFlow;
use std::sync::mpsc;

use bytes::Bytes;

use super::walk::Walk;
use super::{Replica, ReplicaError, STRIPES, own_kind};
use crate::cluster::placement::{Home, Placement};
use crate::cluster::topology::Fence;
use crate::replication::layout;
use crate::replication::version::Encoded;

impl Replica {
    /// Refuses a record that does not belong in its keyspace. *Requires* the lock of the key's stripe,
    /// so that the placement cannot change before the record is in flight.
    pub(super) fn admit(
        &self,
        home: &Home,
        key: &[u8],
        record: &Encoded,
    ) -> Result<(), ReplicaError> {
        match self.placement.get().fence(key) {
            Some((name, Fence::Purging)) => Err(ReplicaError::Fenced(name.clone())),
            _ => own_kind(home, record.kind()),
        }
    }

    /// Returns a key of the keyspace `name` whose record is `wanted`. Blocks meanwhile.
    pub(crate) fn find_key(
        &self,
        name: &str,
        wanted: impl Fn(&Encoded) -> bool,
    ) -> Result<Option<Bytes>, ReplicaError> {
        self.scan_keyspace(&self.placement.now(), name, |page| {
            for (key, record) in page {
                if wanted(&Encoded::read(record)?) {
                    return Ok(ControlFlow::Break(key));
                }
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// Deletes all records of the keyspaces that are being purged. Blocks until that is durable.
    pub(crate) fn purge(&self) -> Result<(), ReplicaError> {
        let placement = self.placement.now();
        for (name, _) in placement.fences().iter().filter(|(_, fence)| **fence == Fence::Purging) {
            self.scan_keyspace(&placement, name, |page| {
                let (sender, results) = mpsc::channel();
                for (key, _) in page {
                    let sender = sender.clone();
                    let done = move |result| drop(sender.send(result));
                    self.change(placement.home(&key), &key, |_| Ok((None, ())), done);
                }
                drop(sender);
                self.wake();
                results.into_iter().collect::<Result<(), _>>().map(ControlFlow::Continue)
            })?;
        }
        Ok(())
    }

    /// Passes the keys and records of a keyspace to `visit` until it breaks, first those in flight.
    fn scan_keyspace(
        &self,
        placement: &Placement,
        name: &str,
        mut visit: impl FnMut(Vec<(Bytes, Bytes)>) -> Result<ControlFlow<Bytes>, ReplicaError>,
    ) -> Result<Option<Bytes>, ReplicaError> {
        let keyspace = placement.keyspace_for(name);
        let mut walk = Walk::everywhere(&*self.shared.engine, keyspace, None);
        let mut next = Some(self.records_in_flight(keyspace));
        while let Some(mut page) = next {
            page.retain(|(key, _)| placement.belongs_to(key, name));
            if let ControlFlow::Break(key) = visit(page)? {
                return Ok(Some(key));
            }
            next = walk.next()?;
        }
        Ok(None)
    }

    fn records_in_flight(&self, keyspace: &str) -> Vec<(Bytes, Bytes)> {
        let mut records = Vec::new();
        for number in 0..STRIPES {
            records.extend(self.shared.stripe(number).iter().filter_map(|flight| {
                let (_, key) = layout::data_key(keyspace, &Bytes::copy_from_slice(&flight.place))?;
                Some((key, flight.held.as_ref()?.bytes().clone()))
            }));
        }
        records
    }
}
