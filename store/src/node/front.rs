//! Executes the commands of clients.
//!
//! A command with several keys is one concurrent request for each key; `MSET` is not a transaction.
//! If some of its keys were written and others failed, the reply is `UNCERTAIN`, whatever the other
//! failures are.

mod admission;
mod members;
mod operations;
mod sequencing;

pub(super) use admission::RefusalTurns;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::{BoxFuture, join_all};
use futures_util::{FutureExt, StreamExt, stream};
use resp::Reply;
use smallvec::SmallVec;

use super::fail_stop;
use super::info::Info;
use super::maps::Maps;
use crate::bug::Bug;
use crate::client::command::{Command, Keys, Pairs, Touched};
use crate::client::server::{Budget, Limits, Sequencing, Service};
use crate::config::Level;
use crate::metrics::{Histogram, Request, Requests};
use crate::replication::anti_entropy::AntiEntropy;
use crate::replication::coordinator;
use crate::replication::coordinator::{Change, Coordinator};
use crate::replication::inspection::KeyState;
use crate::replication::request::{Failure, Outcome};
use crate::replication::version::{Context, Record};
use crate::storage::lsm::Lsm;
use crate::turn::yield_to_ready_tasks;

/// The number of keys of one command that are processed concurrently.
const WINDOW: usize = 64;

/// Executes the commands of clients.
pub(super) struct ClientHandler {
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) anti_entropy: Arc<AntiEntropy>,
    pub(super) repairer: Arc<super::repairer::Repairer>,
    pub(super) backups: super::backup::Sessions,
    pub(super) info: Info,
    pub(super) requests: Arc<Requests>,
    pub(super) maps: Arc<Maps>,
    pub(super) engine: Arc<Lsm>,
    pub(super) limits: Limits,
    pub(super) budget: Arc<Budget>,
    pub(super) refusal_turns: RefusalTurns,
}

/// The state of a command after its start.
enum Begun<'a> {
    /// One request, whose result is known.
    Finished(Result<Outcome, Failure>, &'a Histogram),
    /// One request, which waits for replies.
    Waits(coordinator::Begun, &'a Histogram),
    /// Several requests, or another kind of command.
    Other(BoxFuture<'a, Reply>),
}

impl Service for ClientHandler {
    async fn execute(&self, commands: Vec<Command>) -> Vec<Reply> {
        self.coordinator.stats.commands.add_all(commands.len() as u64);
        if self.coordinator.may_be_overloaded() {
            return Box::pin(self.execute_admitted(commands)).await;
        }
        self.execute_all(commands).await
    }

    fn sequencing(&self, command: &Command) -> Sequencing {
        sequencing::of(command, &self.coordinator)
    }

    fn outage(&self) -> Option<String> {
        fail_stop::outage(&self.engine)
    }

    fn refused(&self, error: &str) {
        self.requests.count_error(error);
    }
}

impl Begun<'_> {
    fn has_queued_writes(&self) -> bool {
        matches!(self, Begun::Waits(begun, _) if begun.has_queued_writes())
    }

    /// Takes the result if it is known after a commit.
    fn look(&mut self) {
        if let Begun::Waits(begun, latency) = self
            && let Some(result) = begun.answer_after_commit()
        {
            *self = Begun::Finished(result, latency);
        }
    }
}

impl ClientHandler {
    /// Begins all commands, commits their writes together, and then waits for the commands that are
    /// not finished.
    async fn execute_all(&self, commands: Vec<Command>) -> Vec<Reply> {
        let now_ms = self.coordinator.replica.now_ms();
        if let Some(replies) = self.execute_locally(&commands, now_ms).await {
            return replies;
        }
        let start = Instant::now();
        if commands.len() > 1 {
            let touched: Vec<_> = commands.iter().map(Command::touched).collect();
            let keys = touched.iter().flat_map(Touched::keys).copied();
            self.coordinator.replica.expect(keys);
        }
        let mut begun: SmallVec<Begun<'_>, 1> =
            commands.into_iter().map(|command| self.begin(command)).collect();
        if begun.iter().any(Begun::has_queued_writes) {
            // Yields first, so that other tasks can add their writes to the same commit.
            yield_to_ready_tasks().await;
            self.coordinator.replica.lead();
            begun.iter_mut().for_each(Begun::look);
        } else if begun.iter().any(|it| matches!(it, Begun::Other(_))) {
            // Their own yield before a commit was used up by the first poll.
            yield_to_ready_tasks().await;
        }
        if begun.iter().all(|it| matches!(it, Begun::Finished(..))) {
            // The clock is read once, because all commands finished together.
            let took = start.elapsed();
            return begun
                .into_iter()
                .filter_map(|it| self.reply_if_finished(it, took, now_ms))
                .collect();
        }
        if begun.len() == 1 {
            let alone = begun.pop().expect("the length was checked");
            return vec![self.end(alone, start, now_ms).await];
        }
        join_all(begun.into_iter().map(|it| self.end(it, start, now_ms))).await
    }

    /// Begins a command. A plain `GET` or `SET` needs no future for that.
    fn begin(&self, command: Command) -> Begun<'_> {
        let (begun, latency) = match command {
            Command::Get { mut keys, many: false } if keys.len() == 1 => {
                let key = keys.pop().expect("the length was checked");
                let latency = self.requests.latency(Request::Read, &key);
                (self.coordinator.begin_read(key, None), latency)
            }
            Command::Set { mut pairs } if pairs.len() == 1 => {
                let (key, value) = pairs.pop().expect("the length was checked");
                let latency = self.requests.latency(Request::Write, &key);
                let change = Change { value: Some(value), ..Change::default() };
                (self.coordinator.begin_write(key, change), latency)
            }
            other => {
                let mut reply = self.carry_out(other).boxed();
                // Polled once, so that all commands begin in their order.
                let early = reply.as_mut().now_or_never();
                return Begun::Other(early.map_or(reply, |it| std::future::ready(it).boxed()));
            }
        };
        match begun {
            coordinator::Begun::Over(result) => Begun::Finished(result, latency),
            begun => Begun::Waits(begun, latency),
        }
    }

    /// The reply to a `GET` or `SET` of one key whose result is known.
    fn reply_if_finished(&self, begun: Begun<'_>, took: Duration, now_ms: u64) -> Option<Reply> {
        let Begun::Finished(result, latency) = begun else { return None };
        latency.record(took);
        Some(self.reply(result, now_ms))
    }

    async fn end(&self, begun: Begun<'_>, start: Instant, now_ms: u64) -> Reply {
        let (result, latency) = match begun {
            Begun::Finished(result, latency) => (result, latency),
            Begun::Waits(begun, latency) => (begun.end().await, latency),
            Begun::Other(reply) => return reply.await,
        };
        latency.record(start.elapsed());
        self.reply(result, now_ms)
    }

    fn reply(&self, result: Result<Outcome, Failure>, now_ms: u64) -> Reply {
        match result {
            Ok(Outcome::Read(record)) => {
                record.and_then(|record| record.visible(now_ms)).map_or(Reply::Nil, Reply::Bulk)
            }
            Ok(Outcome::Written(_)) => Reply::OK,
            Err(failure) => self.failed(&failure),
        }
    }

    async fn carry_out(&self, command: Command) -> Reply {
        self.answer(command).await.unwrap_or_else(|failure| self.failed(&failure))
    }

    pub(super) fn failed(&self, failure: &Failure) -> Reply {
        let error = failure.to_string();
        self.requests.count_error(&error);
        Reply::Error(error)
    }

    async fn answer(&self, command: Command) -> Result<Reply, Failure> {
        if let Some(why) = self.coordinator.placement.admission_refusal()
            && !is_diagnostic(&command)
        {
            return Err(Failure::Relayed(why.to_owned()));
        }
        Ok(match command {
            Command::Get { keys, many } => self.get(keys, many).await?,
            Command::Set { pairs } => self.set(pairs).await?,
            Command::Delete { keys } => self.delete(keys).await?,
            Command::Exists { keys } => {
                let found = self.read_all(keys, |_| Reply::OK).await?;
                integer(found.iter().filter(|reply| **reply != Reply::Nil).count())
            }
            Command::KvGet { key, r } => self.kv_get(key, r).await?,
            Command::KvPut { key, value, context, r, w } => {
                let context = context.unwrap_or_default();
                let change = Change { value, context, r, w, expires_ms: None };
                let context = self.write(key.clone(), change).await?;
                text(context.to_text(&key))
            }
            Command::KvRestore { key, values } => self.restore(key, values, None).await?,
            Command::KvRestoreAt { key, expires_ms, value } => {
                self.restore(key, vec![value], Some(expires_ms)).await?
            }
            Command::Key(command) => self.apply(*command).await?,
            Command::Scan { cursor, pattern, count } => {
                Box::pin(self.scan(cursor, pattern, count)).await?
            }
            Command::KvReplica { key } => {
                let own = self.coordinator.own_copy(&key)?;
                let version = own.as_ref().map_or_default(Record::version);
                let now_ms = self.coordinator.replica.now_ms();
                let live = own.filter(|it| it.item().is_some_and(|item| item.is_live(now_ms)));
                Reply::Array(vec![text(version), values(live.as_ref())])
            }
            Command::KvInspect { key } => {
                let state = KeyState::of(&self.coordinator, &key);
                text(super::maps::text(
                    &state.map_err(|error| Failure::Relayed(error.to_string()))?,
                ))
            }
            Command::KvBackup(request) => Box::pin(self.backup(request)).await?,
            Command::KvRoots => self.roots(),
            Command::KvMembers => self.members(),
            Command::KvMap => text(self.maps.text()),
            Command::KvKeyspaces => text(super::maps::text(&self.maps.keyspaces())),
            Command::KvChange(change) => match self.maps.carry_out(change).await {
                Ok(map) => text(format!("epoch {}", map.epoch)),
                Err(why) => Reply::Error(format!("ERR {why}")),
            },
            Command::KvRepair(scope) => {
                let reply = self.repair(scope).await;
                if let Reply::Error(error) = &reply {
                    self.requests.count_error(error);
                }
                reply
            }
            Command::Info { section } => text(self.info.text(section.as_deref())),
            Command::DbSize => {
                Reply::Integer(self.coordinator.replica.live_keys().try_into().unwrap_or(i64::MAX))
            }
            Command::Time => time(self.coordinator.clock.micros()),
            Command::ConfigGet { patterns } => {
                let pairs = self.info.settings(&patterns).into_iter();
                Reply::Map(pairs.map(|(name, value)| (text(name), text(value))).collect())
            }
        })
    }

    async fn get(&self, keys: Keys, many: bool) -> Result<Reply, Failure> {
        // Values are copied, because a slice would keep its record or its block alive.
        let mut replies = self.read_all(keys, Reply::bulk).await?;
        Ok(if many { Reply::Array(replies) } else { replies.pop().unwrap_or(Reply::Nil) })
    }

    async fn set(&self, mut pairs: Pairs) -> Result<Reply, Failure> {
        if pairs.len() == 1 {
            let (key, value) = pairs.pop().expect("the length was checked");
            self.put(key, value).await?;
            return Ok(Reply::OK);
        }
        // If a key appears twice, its last value wins, as in Redis.
        let pairs: std::collections::BTreeMap<Bytes, Bytes> = pairs.into_iter().collect();
        let writes = stream::iter(pairs).map(|(key, value)| self.put(key, value));
        all_or_uncertain(writes.buffered(WINDOW).collect().await)?;
        Ok(Reply::OK)
    }

    async fn put(&self, key: Bytes, value: Bytes) -> Result<Context, Failure> {
        self.write(key, Change { value: Some(value), ..Change::default() }).await
    }

    async fn delete(&self, keys: Keys) -> Result<Reply, Failure> {
        // A key that appears twice is deleted and counted once.
        let keys: std::collections::BTreeSet<Bytes> = keys.into_iter().collect();
        let calls = stream::iter(keys).map(|key| self.delete_one(key));
        let deleted = all_or_uncertain(calls.buffered(WINDOW).collect().await)?;
        Ok(integer(deleted.into_iter().filter(|&deleted| deleted).count()))
    }

    async fn kv_get(&self, key: Bytes, r: Option<Level>) -> Result<Reply, Failure> {
        let record = self.read(key.clone(), r).await?;
        let known = record.as_ref().filter(|_| !Bug::ContextDropped.is_planted());
        let context = known.map_or_default(Record::context);
        Ok(Reply::Array(vec![text(context.to_text(&key)), values(record.as_ref())]))
    }

    pub(super) async fn read(
        &self,
        key: Bytes,
        r: Option<Level>,
    ) -> Result<Option<Record>, Failure> {
        let latency = self.requests.latency(Request::Read, &key);
        timed(latency, self.coordinator.read(key, r)).await
    }

    async fn write(&self, key: Bytes, change: Change) -> Result<Context, Failure> {
        let latency = self.requests.latency(Request::Write, &key);
        timed(latency, self.coordinator.write(key, change)).await
    }

    async fn delete_one(&self, key: Bytes) -> Result<bool, Failure> {
        let latency = self.requests.latency(Request::Delete, &key);
        timed(latency, self.coordinator.delete(key)).await
    }

    fn roots(&self) -> Reply {
        let Coordinator { placement, replica, .. } = &*self.coordinator;
        let placement = placement.now();
        let roots = placement.my_trees().filter_map(|(id, tree)| {
            let root = replica.trees().root(id)?;
            Some(Reply::Array(vec![text(tree.name.clone()), text(format!("{root:016x}"))]))
        });
        Reply::Array(roots.collect())
    }
}

/// Whether a command only describes the node, and shows no key or value.
fn is_diagnostic(command: &Command) -> bool {
    use Command::{ConfigGet, Info, KvKeyspaces, KvMap, KvMembers, KvRoots, Time};
    matches!(
        command,
        Info { .. } | ConfigGet { .. } | Time | KvMembers | KvMap | KvKeyspaces | KvRoots
    )
}

async fn timed<T>(latency: &Histogram, request: impl Future<Output = T>) -> T {
    let start = Instant::now();
    let done = request.await;
    latency.record(start.elapsed());
    done
}

/// Returns all results, or the first failure. The failure is uncertain if any other request had an
/// effect.
fn all_or_uncertain<T>(results: Vec<Result<T, Failure>>) -> Result<Vec<T>, Failure> {
    let is_touched = |result: &Result<T, Failure>| {
        result.as_ref().map_or_else(|failure| !failure.is_definite(), |_| true)
    };
    let touched = results.iter().any(is_touched);
    let done: Result<Vec<T>, Failure> = results.into_iter().collect();
    done.map_err(|failure| if touched { failure.after_a_write() } else { failure })
}

/// `[seconds, microseconds]`, both as text, as in Redis.
fn time(micros: u64) -> Reply {
    Reply::Array([micros / 1_000_000, micros % 1_000_000].map(|it| text(it.to_string())).to_vec())
}

fn values(record: Option<&Record>) -> Reply {
    let values = record.map_or_default(Record::values);
    Reply::Array(values.into_iter().map(Reply::Bulk).collect())
}

fn text(text: String) -> Reply {
    Reply::Bulk(text.into())
}

fn integer(count: usize) -> Reply {
    Reply::Integer(count.try_into().unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size in bytes of the value that `begin` would return.
    fn bytes_of<T, R>(_begin: impl Fn(&'static ClientHandler, T) -> R) -> usize {
        size_of::<R>()
    }

    #[test]
    fn what_waits_for_a_packet_is_small() {
        // This future is moved several times for each packet. When it contained everything that a
        // request may wait for, moving it took a tenth of a node's instructions.
        let execute = bytes_of(ClientHandler::execute);
        assert!(execute <= 768, "the future of execute has {execute} bytes");
    }

    fn refused() -> Failure {
        Failure::TooBig(2, 1)
    }

    #[test]
    fn the_time_is_two_texts_and_the_second_never_a_whole_second() {
        let told = |seconds, micros| Reply::Array(vec![Reply::bulk(seconds), Reply::bulk(micros)]);
        assert_eq!(time(1_700_000_000_000_042), told("1700000000", "42"));
        assert_eq!(time(999_999), told("0", "999999"));
    }

    #[test]
    fn if_nothing_was_done_a_failure_of_several_keys_stays_definite() {
        let failure = all_or_uncertain::<()>(vec![Err(refused()), Err(refused())]).unwrap_err();
        assert_eq!(failure, refused());
    }

    #[test]
    fn if_one_key_was_written_a_failure_of_another_is_uncertain() {
        let failure = all_or_uncertain(vec![Ok(()), Err(refused())]).unwrap_err();
        assert!(failure.to_string().starts_with("UNCERTAIN"), "{failure}");
        let uncertain = Failure::Relayed("UNCERTAIN x".into());
        let failure = all_or_uncertain::<()>(vec![Err(refused()), Err(uncertain)]).unwrap_err();
        assert!(failure.to_string().starts_with("UNCERTAIN"), "{failure}");
    }
}
