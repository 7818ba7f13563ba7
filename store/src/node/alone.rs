//! The local fast path: `GET` and `SET` of keys whose only replica is this node, and `GET` with R=1.
//!
//! For such a key, the quorum is this node's own copy, and a request has no other node to ask, to
//! wait for or to repair. Creating one would cost several times as much as the lookup. So packets
//! of such commands go straight to the replica: values are read in place, and all writes are one
//! batch of the engine. If anything prevents this, the commands start over on the general path,
//! which is safe, because nothing was written yet.

use std::time::Instant;

use bytes::Bytes;
use futures_util::FutureExt;
use resp::Reply;
use smallvec::SmallVec;
use tokio::time::timeout_at;

use super::front::ClientHandler;
use crate::client::command::Command;
use crate::cluster::placement::{KeyLocation, Placement};
use crate::events::{RequestKind, Trace};
use crate::mark::Mark;
use crate::metrics::Request;
use crate::peer::CallError;
use crate::replication::coordinator::Coordinator;
use crate::replication::layout;
use crate::replication::layout::Place;
use crate::replication::quorum::WriteQuorum;
use crate::replication::replica::{Overwrite, WriteReceiver};
use crate::replication::request::{Failure, Shortfall};
use crate::replication::shortcut::{is_local, is_local_read};
use crate::turn::yield_to_ready_tasks;

/// A command that can use the fast path.
struct Simple<'a> {
    key: &'a Bytes,
    /// The value to write; `None` for a read.
    value: Option<&'a Bytes>,
    spot: KeyLocation<'a>,
    place: Place,
}

impl ClientHandler {
    /// Executes `commands`, which must be independent of each other. Returns `None`, without any
    /// effect, if one of them cannot use the fast path.
    pub(super) async fn execute_locally(
        &self,
        commands: &[Command],
        now_ms: u64,
    ) -> Option<Vec<Reply>> {
        if self.coordinator.placement.write_refusal().is_some() {
            return None;
        }
        // One command is stored inline, because many clients send one at a time.
        let placement = self.coordinator.placement.get();
        let mut simple = SmallVec::<Simple<'_>, 1>::with_capacity(commands.len());
        for command in commands {
            simple.push(self.simple(&placement, command)?);
        }
        let start = Instant::now();
        let Coordinator { replica, stats, clock, nonces, grace, .. } = &*self.coordinator;
        replica.expect_at(simple.iter().map(|it| &it.place));
        let mut replies = Vec::with_capacity(simple.len());
        let mut writes = SmallVec::<Overwrite<'_>, 1>::with_capacity(simple.len());
        for Simple { value, spot, place, .. } in &simple {
            let (home, token) = (&**spot.home, spot.token);
            let Some(value) = value else {
                replies
                    .push(replica.greatest_at(place, now_ms).ok()?.map_or(Reply::Nil, Reply::Bulk));
                continue;
            };
            let nonce = nonces.next();
            writes.push(Overwrite { home, token, place, value, nonce });
            replies.push(Reply::OK);
        }
        if !writes.is_empty() {
            Mark::LocalWrite.hit();
            Mark::LocalBatch.hit_if(|| writes.len() > 1);
            let _under_way = grace.enter();
            let told = replica.begin_overwrites(&writes, clock.micros())?;
            // Yields first, so that other tasks can add their writes to the same commit.
            yield_to_ready_tasks().await;
            replica.lead();
            if let Err(error) = self.landed(told).await {
                let failed = simple.iter().zip(&mut replies).filter(|(it, _)| it.value.is_some());
                failed.for_each(|(_, reply)| {
                    Mark::LocalWriteFailed.hit();
                    stats.quorum_failures.add();
                    *reply = self.failed(&error);
                });
            }
        }
        stats.writes.add_all(writes.len() as u64);
        stats.reads.add_all((simple.len() - writes.len()) as u64);
        // The clock is read once, because all commands finished together.
        let took = start.elapsed();
        for (Simple { key, value, spot, .. }, reply) in simple.iter().zip(&replies) {
            if !matches!(reply, Reply::Error(_)) {
                let kind = if value.is_some() { RequestKind::Write } else { RequestKind::Read };
                Trace::record(kind, key, spot.home, [placement.me()]);
            }
            let request = if value.is_some() { Request::Write } else { Request::Read };
            self.requests.latency(request, key).record(took);
        }
        Some(replies)
    }

    fn simple<'a>(&self, placement: &'a Placement, command: &'a Command) -> Option<Simple<'a>> {
        let (key, value) = match command {
            Command::Get { keys, many: false } if keys.len() == 1 => (&keys[0], None),
            Command::Set { pairs } if pairs.len() == 1 => (&pairs[0].0, Some(&pairs[0].1)),
            _ => return None,
        };
        let spot = placement.locate(key);
        let answers = || self.coordinator.replica.answers(spot.home).is_ok();
        let is_simple = (is_local(spot.home, answers)
            || (value.is_none() && is_local_read(spot.home) && answers()))
            && placement.fence(key).is_none()
            && self.coordinator.check_pair(key, value).is_ok();
        let place = || layout::place(&spot.home.keyspace, spot.token, key);
        is_simple.then(|| Simple { key, value, spot, place: place() })
    }

    /// Waits until the writes are durable, or until the deadline.
    async fn landed(&self, mut told: WriteReceiver) -> Result<(), Failure> {
        let told = match (&mut told).now_or_never() {
            Some(told) => Ok(told),
            None => Box::pin(timeout_at(self.coordinator.deadline().into(), told)).await,
        };
        let why = match told {
            Ok(Ok(Ok(()))) => return Ok(()),
            Ok(Ok(Err(error))) => CallError::Refused(error.to_string()),
            Ok(Err(_)) => CallError::Lost,
            Err(_) => CallError::Late,
        };
        let me = self.coordinator.placement.me().clone();
        let mut quorum = WriteQuorum::new([me.clone()], 1);
        quorum.refuse(&me);
        Err(Failure::after_sending(Shortfall::new(&quorum, &[(me, why)])))
    }
}
