//! A queue that holds the hints themselves, as that of a simulated node does.

use std::time::Duration;

use bytes::Bytes;

use super::{Arrival, Hint, HintId, HintQueue, Payload};
use crate::cluster::ring::{NodeId, Token};
use crate::replication::version::Record;

impl Payload for Hint {
    fn set_owner(&mut self, owner: &NodeId) {
        self.owner.clone_from(owner);
    }
}

impl HintQueue {
    /// An empty queue for keys and records of at most `limit_bytes` in total.
    pub fn new(limit_bytes: usize) -> HintQueue {
        HintQueue::with_limit(limit_bytes)
    }

    /// Adds `hint` behind those of the same owner; `now` is the time since the start of the holder.
    /// Readers see it once it is [confirmed](HintQueue::confirm). *Returns* `None`, and counts a
    /// drop, if it does not fit.
    pub fn take(&mut self, hint: Hint, now: Duration) -> Option<HintId> {
        self.put_hint(hint, None, Some(now))
    }

    /// Adds a hint that counts as a copy of its write: after its owner, the `heirs` must have it
    /// too.
    pub fn take_copy(&mut self, hint: Hint, heirs: Vec<NodeId>, now: Duration) -> Option<HintId> {
        self.put_hint(hint, Some(heirs), Some(now))
    }

    /// Adds a durable hint that an earlier start of the holder has taken.
    pub fn load(&mut self, hint: Hint, heirs: Option<Vec<NodeId>>) -> Option<HintId> {
        self.put_hint(hint, heirs, None)
    }

    fn put_hint(
        &mut self,
        hint: Hint,
        heirs: Option<Vec<NodeId>>,
        since: Option<Duration>,
    ) -> Option<HintId> {
        let bytes = hint.key.len() + hint.record.encode().len();
        let token = Token::of(&hint.key);
        self.put(Arrival { owner: hint.owner.clone(), token, bytes, heirs, taken: since }, hint)
    }

    /// The join of the durable hints of `key` for `owner`; `None` if there are none.
    pub fn held(&mut self, owner: &NodeId, key: &Bytes) -> Option<Record> {
        let hints = self.at_token(owner, Token::of(key), None).filter_map(|(_, hint)| hint);
        hints.filter(|hint| hint.key == key).map(|hint| hint.record.clone()).reduce(Record::join)
    }

    /// Addresses all hints anew after replicas have changed: `readdress` returns a hint with its
    /// owner, and the replicas that must have it after that one.
    pub fn readdress(&mut self, readdress: impl Fn(Hint) -> (Hint, Option<Vec<NodeId>>)) {
        self.readdress_with(|_, _, hint| {
            let heirs;
            (*hint, heirs) = readdress(hint.clone());
            (hint.owner.clone(), heirs)
        });
    }
}
