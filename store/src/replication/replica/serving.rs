//! Answers other nodes that read this node's records or send theirs.

use bytes::Bytes;
use tokio::sync::oneshot;
use xxhash_rust::xxh3::xxh3_64;

use super::{Replica, ReplicaError};
use crate::cluster::placement::Home;
use crate::peer::message::{Answer, Done, OwnCopy, ReplicaRead, ReplicaWrite};
use crate::replication::version::{Encoded, Record};

impl Replica {
    /// Answers a read whose quorum counts on this node: refuses if records may be missing here.
    /// Otherwise like [`Replica::answer_fetch`].
    pub fn answer_read(&self, read: &ReplicaRead) -> Answer {
        let home = self.placement.home(&read.key);
        match self.answers(&home) {
            Err(not_yet) if home.is_mine => Answer::refused(not_yet.to_string()),
            _ => self.answer_with(&home, read, Replica::get_encoded),
        }
    }

    /// Returns the stored record, unless the other node knows it or has a newer one.
    pub fn answer_fetch(&self, read: &ReplicaRead) -> Answer {
        self.answer_with(&self.placement.home(&read.key), read, Replica::stored)
    }

    fn answer_with(
        &self,
        home: &Home,
        read: &ReplicaRead,
        get: impl FnOnce(&Replica, &Home, &[u8]) -> Result<Option<Bytes>, ReplicaError>,
    ) -> Answer {
        if !home.is_mine {
            return self.not_replica();
        }
        let record = match get(self, home, &read.key) {
            Ok(record) => record,
            Err(error) => return Answer::refused(error.to_string()),
        };
        // The digest is that of the stored bytes, so there is no need to decode them.
        let same = read.known.is_some() && record.as_deref().map(xxh3_64) == read.known;
        // The floor must be read after the record: it rises before a tombstone is removed.
        let floor = if record.is_none() { self.floor() } else { 0 };
        let is_older = |record: &Bytes| {
            let outline = read.outline.as_ref().and_then(|it| Record::decode_shared(it).ok());
            outline.is_some_and(|it| {
                Record::decode_shared(record).is_ok_and(|own| own.adds_nothing_to(&it))
            })
        };
        Answer::Record(OwnCopy { record: record.filter(|it| !same && !is_older(it)), same, floor })
    }

    /// Returns `Done` once the record is joined with the stored one and the result is durable.
    pub async fn answer_write(&self, write: ReplicaWrite) -> Answer {
        let (tell, told) = oneshot::channel();
        self.begin_answer_write(&write, |answer| drop(tell.send(answer)));
        self.lead();
        told.await.unwrap_or_else(|_| Answer::refused("ERR the engine closed during the write"))
    }

    /// Replaces the stored record, even by an older one, as a planted bug does:
    /// [`Bug::HintOverwrites`](crate::bug::Bug::HintOverwrites).
    pub(crate) async fn answer_overwrite(&self, write: ReplicaWrite) -> Answer {
        let home = self.placement.home(&write.key);
        let record = match Encoded::read(write.record) {
            Ok(record) => record,
            Err(error) => return Answer::refused(format!("ERR a record cannot be read: {error}")),
        };
        let (tell, told) = oneshot::channel();
        let next = |_own| Ok((Some(record), ()));
        self.change(&home, &write.key, next, |result| drop(tell.send(result)));
        match self.landed(told).await {
            Ok(()) => Answer::Done(Done {}),
            Err(error) => Answer::refused(error.to_string()),
        }
    }

    /// Begins to join the record with the stored one, and calls `tell` with `Done` when the result
    /// is durable.
    pub fn begin_answer_write(
        &self,
        write: &ReplicaWrite,
        tell: impl FnOnce(Answer) + Send + 'static,
    ) {
        let home = self.placement.home(&write.key);
        if !self.placement.takes(&home, &write.key) {
            return tell(self.not_replica());
        }
        let record = match Encoded::read(write.record.clone()) {
            Ok(record) => record,
            Err(error) => {
                return tell(Answer::refused(format!("ERR a record cannot be read: {error}")));
            }
        };
        self.begin_join(&home, &write.key, record, |result| {
            tell(result.map_or_else(
                |error| Answer::refused(error.to_string()),
                |()| Answer::Done(Done {}),
            ));
        });
    }

    /// The refusal for a key that this node is no primary of, which means that the other node has
    /// another configuration.
    pub fn refusal(&self, key: &[u8]) -> Option<Answer> {
        (!self.placement.home(key).is_mine).then(|| self.not_replica())
    }

    pub(super) fn not_replica(&self) -> Answer {
        let me = self.placement.me();
        Answer::refused(format!("NOTREPLICA {me} is not a primary of this key"))
    }
}
