//! Executes [`Operation`]s, and refuses those that the keyspace cannot guarantee.
//!
//! An operation is atomic under the policy `consensus`, and in a cluster of one node, where the lock
//! of the key orders all writes. Replicated `register` and `lww` keyspaces support only expiry.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use super::request_driver::RequestResult;
use super::{Begun, Change, Coordinator, PLACES, found};
use crate::cluster::placement::Home;
use crate::config::{Policy, Quorum};
use crate::operation::{Applied, Condition, Expiry, Operation};
use crate::replication::replica::{Replica, ReplicaError};
use crate::replication::request::{Failure, Goal, Outcome};
use crate::replication::version::{Acceptor, Context, Encoded};
use crate::turn::yield_to_ready_tasks;

/// An atomic operation in progress. It continues if this is dropped.
pub struct Atomic {
    result: oneshot::Receiver<Result<Applied, Failure>>,
    /// For a local write: the replica in which it is queued, and its deadline.
    uncommitted: Option<(Arc<Replica>, Instant)>,
    is_read: bool,
}

impl Atomic {
    async fn result(mut self) -> Result<Applied, Failure> {
        if self.uncommitted.is_some() {
            // Yields first, so that other tasks can add their writes to the same commit.
            yield_to_ready_tasks().await;
        }
        let result = match self.uncommitted.take() {
            Some((replica, deadline)) => {
                replica.lead();
                timeout_at(deadline.into(), &mut self.result).await.ok()
            }
            None => Some((&mut self.result).await),
        };
        result.and_then(Result::ok).unwrap_or_else(|| Err(uncertain("no answer in time")))
    }

    /// Waits for the result, and returns it as that of a plain read or write.
    pub(super) async fn end(self) -> RequestResult {
        let is_read = self.is_read;
        let Applied { before: item, .. } = self.result().await?;
        if !is_read {
            return Ok(Outcome::Written(Context::default()));
        }
        Ok(Outcome::Read(Some(Encoded::of(Acceptor { item, ..Acceptor::default() }.into()))))
    }
}

impl Drop for Atomic {
    fn drop(&mut self) {
        if let Some((replica, _)) = &self.uncommitted {
            replica.wake();
        }
    }
}

impl Coordinator {
    /// Executes `operation`. The result of a plain `Set` has the old value only if the caller needs it.
    pub(crate) async fn apply(
        self: &Arc<Self>,
        key: Bytes,
        operation: Operation,
        needs_old_value: bool,
    ) -> Result<Applied, Failure> {
        if operation == Operation::Read {
            let before = self.read(key, None).await?.and_then(|record| record.item());
            return Ok(Applied { before, has_written: false });
        }
        let (home, now_ms) = (self.writable_home(&key)?, self.replica.now_ms());
        match operation {
            _ if self.is_atomic(&home) => {
                self.stats.writes.add();
                self.start_atomic(key, &home, operation)?.result().await
            }
            Operation::Set(value, expiry, Condition::Always)
                if expiry != Expiry::Keep && !needs_old_value =>
            {
                let (value, expires_ms) = (Some(value), expiry.resolve(None, now_ms));
                self.write(key, Change { value, expires_ms, ..Change::default() }).await?;
                Ok(Applied { before: None, has_written: true })
            }
            Operation::Expire(expiry, ref conditions) if conditions.is_empty() => {
                let goal = Goal::Expire { expires_ms: expiry.resolve(None, now_ms), now_ms };
                let record = found(self.begin_expire(key, home, goal)?.end().await)?;
                Ok(operation.apply(&mut record.and_then(|record| record.item()), now_ms))
            }
            _ => Err(unsupported(
                &home,
                &format!(
                    "cannot read and write a key atomically: use policy `consensus` \
                     (schism store keyspace alter ADDRESS {} --policy consensus)",
                    home.keyspace
                ),
            )),
        }
    }

    fn begin_expire(
        self: &Arc<Self>,
        key: Bytes,
        home: Arc<Home>,
        goal: Goal,
    ) -> Result<Begun, Failure> {
        Self::check_expiry(&home)?;
        if home.settings.quorum == Quorum::Sloppy {
            let why =
                "has sloppy quorums, which may miss the value: write it again with SET and EX";
            return Err(unsupported(&home, why));
        }
        self.stats.writes.add();
        let r = self.placement.get().overlapping_read(&home);
        let target = self.target(&home, r, home.settings.w);
        Ok(self.begin(key, home, target, goal, self.deadline()))
    }

    /// Fails if the values of `home` cannot have an expiry time.
    pub(crate) fn check_expiry(home: &Home) -> Result<(), Failure> {
        if home.settings.policy == Policy::Siblings {
            return Err(unsupported(home, "has several values for a key, which cannot expire"));
        }
        Ok(())
    }

    /// Whether all writes to the keys of `home` are atomic operations.
    pub(crate) fn is_atomic(&self, home: &Home) -> bool {
        home.settings.policy == Policy::Consensus
            || (home.is_only_replica && self.peers.nodes().is_empty())
    }

    /// Begins a plain read or write of a key that [is atomic](Coordinator::is_atomic).
    pub(super) fn begin_atomic(
        self: &Arc<Self>,
        key: Bytes,
        home: &Home,
        operation: Operation,
    ) -> Begun {
        self.start_atomic(key, home, operation).map_or_else(Begun::refused, Begun::Atomic)
    }

    fn start_atomic(
        self: &Arc<Self>,
        key: Bytes,
        home: &Home,
        operation: Operation,
    ) -> Result<Atomic, Failure> {
        match &operation {
            Operation::Set(value, ..) => self.check_pair(&key, Some(value))?,
            Operation::Increment(_) => self.check_pair(&key, Some(&LONGEST_INTEGER))?,
            Operation::Read => {}
            _ => self.check_pair(&key, None)?,
        }
        let permit =
            self.places.clone().try_acquire_owned().map_err(|_| Failure::Overloaded(PLACES))?;
        let ((sender, result), is_read) = (oneshot::channel(), operation == Operation::Read);
        if home.settings.policy == Policy::Consensus {
            self.enqueue(key, (operation, (sender, permit)));
            return Ok(Atomic { result, uncommitted: None, is_read });
        }
        self.replica
            .answers(home)
            .and_then(|()| self.replica.check_intact(home, &key))
            .map_err(|error| Failure::Relayed(format!("UNAVAILABLE {error}")))?;
        let (in_progress, stats) = (self.grace.enter(), self.stats.clone());
        let done = move |result: Result<Applied, ReplicaError>| {
            stats.quorum_failures.add_all(result.is_err().into());
            drop((permit, in_progress));
            drop(sender.send(result.map_err(uncertain)));
        };
        self.replica.begin_apply(home, &key, (&operation, self.nonces.next()), done);
        Ok(Atomic { result, uncommitted: Some((self.replica.clone(), self.deadline())), is_read })
    }
}

static LONGEST_INTEGER: Bytes = Bytes::from_static(b"-9223372036854775808");

fn uncertain(why: impl std::fmt::Display) -> Failure {
    Failure::Relayed(format!("UNCERTAIN the local copy failed: {why}"))
}

pub(super) fn unsupported(home: &Home, why: &str) -> Failure {
    Failure::Refused(format!("keyspace `{}` ({}) {why}", home.keyspace, home.settings.policy))
}
