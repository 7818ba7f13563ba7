//! Validates plain writes, and chooses their path.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::atomic::unsupported;
use super::{Begun, Broadcast, Change, Coordinator, DigestRead, level, parse, written};
use crate::cluster::placement::Home;
use crate::config::{Level, Policy};
use crate::operation::{Condition, Operation};
use crate::peer::message::ReplicaUpdate;
use crate::peer::traffic::Class;
use crate::replication::request::{Failure, Goal, Write};
use crate::replication::version::{Context, ContextError, Tag};

impl Coordinator {
    /// Begins to write to `key`; the outcome is [`Written`](super::Outcome::Written).
    pub fn begin_write(self: &Arc<Self>, key: Bytes, change: Change) -> Begun {
        self.try_begin_write(key, change).unwrap_or_else(Begun::refused)
    }

    fn try_begin_write(self: &Arc<Self>, key: Bytes, change: Change) -> Result<Begun, Failure> {
        let (home, expires_ms) = (self.writable_home(&key)?, change.expires_ms.map(|ms| ms.max(1)));
        let (write, r, w) = self.validate(&key, &home, change)?;
        self.stats.writes.add();
        if self.is_atomic(&home) {
            let operation = match write.value {
                Some(value) => Operation::Set(value, expires_ms.into(), Condition::Always),
                None => Operation::Delete(Condition::Always),
            };
            return Ok(self.begin_atomic(key, &home, operation));
        }
        let goal = match expires_ms {
            Some(expires_ms) => Goal::WriteUntil(write, expires_ms),
            None => Goal::Write(write),
        };
        Ok(self.begin_goal(key, home, goal, (r, w)))
    }

    /// Begins a validated write, on a fast path if there is one.
    pub(super) fn begin_goal(
        self: &Arc<Self>,
        key: Bytes,
        home: Arc<Home>,
        goal: Goal,
        (r, w): (Level, Level),
    ) -> Begun {
        let deadline = self.deadline();
        let write = goal.write().filter(|_| home.settings.policy == Policy::Lww);
        let stamped = write.map(|write| write.stamped(self.me()));
        let fast_path = match stamped.map(|record| goal.add_expiry(record)) {
            Some(record) => {
                let begin = |it| Broadcast::begin(self, &key, &home, w, record, deadline, it);
                self.admit().and_then(begin).map(Begun::Broadcast)
            }
            None if home.settings.policy == Policy::Register => {
                DigestRead::begin_write(self, &key, &home, &goal, (r, w))
            }
            None => None,
        };
        fast_path.unwrap_or_else(|| {
            let target = self.target(&home, r, w);
            self.begin(key, home, target, goal, deadline)
        })
    }

    /// The replicas and settings of `key`, unless this node must not write to it.
    pub(super) fn writable_home(&self, key: &[u8]) -> Result<Arc<Home>, Failure> {
        let home = self.open_home(key)?;
        self.placement.write_refusal().map_or(Ok(home), |why| Err(Failure::Relayed(why.to_owned())))
    }

    /// Validates a change, and returns the write with its read and write quorums.
    fn validate(
        &self,
        key: &Bytes,
        home: &Home,
        change: Change,
    ) -> Result<(Write, Level, Level), Failure> {
        self.check_pair(key, change.value.as_ref())?;
        let r = level(change.r, home.settings.r, home)?;
        let w = level(change.w, home.settings.w, home)?;
        if home.settings.policy == Policy::Consensus && !is_met_by_majority(w, home) {
            return Err(unsupported(home, "writes to a majority, and cannot wait for this W"));
        }
        change.expires_ms.map_or(Ok(()), |_| Self::check_expiry(home))?;
        let context = parse(&change.context, key)?;
        self.check_context(&context, home)?;
        if home.settings.policy != Policy::Siblings && !context.vector().is_empty() {
            let why = "only keys of a siblings keyspace take a context";
            return Err(Failure::Refused(why.into()));
        }
        Ok((self.write_of(change.value, context), r, w))
    }

    /// Executes an update that another node forwarded.
    pub(crate) async fn serve_update(
        self: &Arc<Self>,
        update: ReplicaUpdate,
    ) -> Result<Context, Failure> {
        let home = self.placement.home(&update.key);
        if self.may_be_overloaded() {
            self.check_load(&update.key, Class::Write)?;
        }
        let left = Duration::from_millis(update.left_ms);
        let deadline = self.deadline().min(Instant::now() + left);
        let context = parse(&update.context, &update.key)?;
        self.check_context(&context, &home)?;
        let target = self.target(&home, home.settings.r, update.level());
        let goal = Goal::Write(self.write_of(update.value, context));
        written(self.begin(update.key, home, target, goal, deadline).end().await)
    }

    /// Refuses a context that no node can have issued. A replica of the key checks strictly,
    /// because it knows the floor of its counters; another node checks only to protect writes that
    /// it may have to number itself.
    fn check_context(&self, context: &Context, home: &Home) -> Result<(), Failure> {
        // Another replica may have reaped a register, whose counter is derived from the time.
        let floor = self.replica.floor().max(Tag::counter_at(u64::MAX));
        let is_plausible = context.is_plausible(home.is_mine.then_some(floor));
        let forged = || Failure::Refused(ContextError::Forged.to_string());
        if is_plausible { Ok(()) } else { Err(forged()) }
    }
}

fn is_met_by_majority(w: Level, home: &Home) -> bool {
    let replicas = home.primaries.len();
    let is_one_group = !w.knows_centres() || home.near == home.readers.len();
    is_one_group && w.of(replicas) <= Level::Quorum.of(replicas)
}
