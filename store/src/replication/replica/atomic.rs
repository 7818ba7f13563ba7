//! Changes that depend on the stored record, and are decided under the lock of its key.

use bytes::Bytes;

use super::{Replica, ReplicaError};
use crate::bug::Bug;
use crate::cluster::placement::Home;
use crate::operation::{Applied, Condition, Operation};
use crate::peer::message::{Answer, Done, OwnCopy, ReplicaWrite};
use crate::replication::consensus::{must_be_caught_up, vote};
use crate::replication::request::Reply;
use crate::replication::shortcut::next_local;
use crate::replication::version::{Encoded, Kind, Lifetime, Nonce, Plain, Record};

impl Replica {
    /// Votes on a prepare or an accept, and calls `done` when the vote is durable.
    pub(crate) fn begin_vote(
        &self,
        ReplicaWrite { key, record, .. }: &ReplicaWrite,
        done: impl FnOnce(Answer) + Send + 'static,
    ) {
        let home = self.placement.home(key);
        if !home.is_mine {
            return done(self.not_replica());
        }
        let Some(message) = Record::decode_shared(record).ok().and_then(Record::into_acceptor)
        else {
            return done(Answer::refused("ERR the proposal cannot be read"));
        };
        let next = |own| {
            if must_be_caught_up(&home, self.placement.me()) {
                self.answers(&home)?;
                if !Bug::RepairedAcceptorForgets.is_planted() {
                    self.check_intact(&home, key)?;
                }
            }
            Ok(vote(own, self.floor(), message))
        };
        self.change(&home, key, next, |result| done(answer(result)));
    }

    /// Applies `operation` to a `register` or `lww` key, and calls `done` when its result is durable.
    /// *Requires* that no other node writes the key.
    pub(crate) fn begin_apply(
        &self,
        home: &Home,
        key: &Bytes,
        (operation, nonce): (&Operation, Nonce),
        done: impl FnOnce(Result<Applied, ReplicaError>) + Send + 'static,
    ) {
        let next = |own: Option<Encoded>| {
            self.check_intact(home, key)?;
            let mut item = own.as_ref().and_then(|own| own.record().item());
            let applied = operation.apply(&mut item, self.now_ms());
            // `KV.DEL` always leaves a tombstone, and an expired value returns if the clock goes back.
            let deletes = *operation == Operation::Delete(Condition::Always)
                || (item.is_none() && own.as_ref().is_some_and(Encoded::has_value));
            if !applied.has_written && !deletes {
                return Ok((own, applied));
            }
            let (kind, writer) =
                (Kind::of(&home.settings), (self.placement.me().as_bytes(), nonce));
            let own = own.as_ref().and_then(Encoded::plain);
            let next = Plain {
                value: item.as_ref().map(|item| &item.value[..]),
                lifetime: Lifetime::until(item.as_ref().and_then(|item| item.expires_ms)),
                ..next_local(kind, own, self.floor(), writer, self.wall_micros())
            };
            let mut bytes = Vec::with_capacity(next.encoded_bytes());
            next.put(&mut bytes);
            Ok((Some(Encoded::read(bytes.into())?), applied))
        };
        self.change(home, key, next, done);
    }
}

fn answer(vote: Result<Reply, ReplicaError>) -> Answer {
    match vote {
        Ok(Reply::Done) => Answer::Done(Done {}),
        Ok(Reply::Nothing { floor }) => Answer::Record(OwnCopy { floor, ..OwnCopy::default() }),
        Ok(Reply::Copy(record)) => Answer::Record(OwnCopy {
            record: record.map(|it| it.bytes().clone()),
            ..OwnCopy::default()
        }),
        Ok(other) => unreachable!("a vote cannot be {other:?}"),
        Err(error) => Answer::refused(error.to_string()),
    }
}
