//! Transactions of Redis: `MULTI`, one command for each step, `EXEC`.
//!
//! | step | register | list |
//! |---|---|---|
//! | `r` | `GET` | `LRANGE` |
//! | `w`, `append` | `SET` | `RPUSH` |
//!
//! The writes of a transfer depend on its reads, so it reads after `WATCH`, and `EXEC` is refused if
//! an account has changed since. A key of a transaction is called `DATABASE/KEY`.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use checker::Value;
use resp::Reply;

use super::{Attempt, Failure, OVERDRAWN, Session, TransactionConnector, has_writes};
use crate::connection::Connection;
use crate::elements::integer;
use crate::foreign::command::BrokenClient;
use crate::foreign::redirection::refuse_shards;
use crate::foreign::redis::{ELSEWHERE, REPLICA, UNCONFIRMED, is_primary, open};
use crate::foreign::{Protocol, definite};
use crate::request_error::{RequestError, unexpected_reply};
use crate::transactions::Transfer;
use crate::transactions::micro_op::{Action, MicroOp};

pub(super) struct RedisSession {
    connection: Connection,
    has_lists: bool,
    /// How long `WAIT` waits, if a commit does.
    waits: Option<Duration>,
    /// Whether the server was a replica at the last `ROLE`.
    is_replica: bool,
    /// Whether a replica may answer read-only transactions.
    replica_reads: bool,
    broken: Option<BrokenClient>,
}

impl RedisSession {
    pub(super) async fn open(
        connector: &TransactionConnector,
        address: SocketAddr,
        timeout: Duration,
    ) -> io::Result<RedisSession> {
        let mut connection = open(address, &connector.login, timeout).await?;
        let role = connection.request(&["ROLE"]).await;
        let is_replica = !is_primary(&role.map_err(|error| io::Error::other(error.to_string()))?);
        let waits = (connector.server == Protocol::RedisWait).then_some(timeout / 2);
        let (has_lists, replica_reads) = (connector.options.has_lists, connector.replica_reads);
        Ok(RedisSession { connection, has_lists, waits, is_replica, replica_reads, broken: None })
    }

    fn command(&self, database: &str, op: &MicroOp) -> Vec<String> {
        let key = name(database, op.key);
        match op.action {
            Action::Read if self.has_lists => vec!["LRANGE".into(), key, "0".into(), "-1".into()],
            Action::Read => vec!["GET".into(), key],
            Action::Select => unreachable!("the driver does not declare `select`"),
            Action::Write => vec!["SET".into(), key, op.number().to_string()],
            Action::Append => vec!["RPUSH".into(), key, op.number().to_string()],
        }
    }

    /// Waits until a replica has the commit, if that is asked for.
    async fn replicate(&mut self) -> Result<(), Failure> {
        let Some(patience) = self.waits else { return Ok(()) };
        match self.connection.request(&["WAIT", "1", &patience.as_millis().to_string()]).await {
            Ok(Reply::Integer(1..)) => Ok(()),
            Ok(_) => Err(Failure::Unknown(UNCONFIRMED.to_owned())),
            Err(trouble) => Err(unknown(&trouble)),
        }
    }

    /// Sends a request that has no effect on the data.
    async fn prepare(&mut self, words: &[&str]) -> Result<Reply, Failure> {
        let trouble = match self.connection.request(words).await {
            Ok(reply) => return Ok(reply),
            Err(trouble) => trouble,
        };
        self.broken = refuse_shards(&trouble, &mut self.connection).await;
        if trouble.begins_with(&ELSEWHERE) {
            return Err(Failure::NotPrimary(trouble.to_string()));
        }
        Err(unknown(&trouble))
    }
}

impl Session for RedisSession {
    async fn run(&mut self, attempt: &mut Attempt<'_>, ops: &mut [MicroOp]) -> Result<(), Failure> {
        // Sent alone: behind a refused `MULTI`, the commands would take effect one by one.
        self.prepare(&["MULTI"]).await?;
        let commands = ops.iter().map(|op| self.command(attempt.database, op));
        // A demoted primary refuses writes, but keeps its connections and answers reads.
        let role = (!has_writes(ops)).then(|| vec!["ROLE".to_owned()]);
        let commands: Vec<_> = commands.chain([vec!["EXEC".to_owned()]]).chain(role).collect();
        attempt.is_commit_sent = has_writes(ops);
        let mut replies = self.connection.pipeline(&commands).await.map_err(|it| unknown(&it))?;
        if let Some(error) = first_error(&replies) {
            self.broken = refuse_shards(&error, &mut self.connection).await;
        }
        if let Some(role) = replies.pop_if(|_| !has_writes(ops)) {
            self.is_replica = !is_primary(&role);
            if self.is_replica && !self.replica_reads {
                return Err(Failure::NotPrimary(REPLICA.to_owned()));
            }
        }
        let results = executed(&replies, ops.len())?;
        for (op, result) in ops.iter_mut().zip(results) {
            complete(op, result)?;
        }
        if has_writes(ops) { self.replicate().await } else { Ok(()) }
    }

    async fn transfer(
        &mut self,
        attempt: &mut Attempt<'_>,
        transfer: Transfer,
    ) -> Result<(), Failure> {
        let mut reads = transfer.reads();
        for read in &mut reads {
            let key = name(attempt.database, read.key);
            self.prepare(&["WATCH", &key]).await?;
            complete(read, &self.prepare(&["GET", &key]).await?)?;
        }
        let Some(mut writes) = transfer.writes(&reads) else {
            self.prepare(&["UNWATCH"]).await?;
            return Err(Failure::Aborted(OVERDRAWN.to_owned()));
        };
        self.run(attempt, &mut writes).await
    }

    fn is_replica(&self) -> bool {
        self.is_replica
    }

    fn broken(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

fn name(database: &str, key: i64) -> String {
    format!("{database}/{key}")
}

fn unknown(trouble: &RequestError) -> Failure {
    Failure::Unknown(trouble.to_string())
}

fn first_error(replies: &[Reply]) -> Option<RequestError> {
    replies.iter().find_map(|reply| match reply {
        Reply::Error(text) => Some(RequestError::Refused(text.clone())),
        _ => None,
    })
}

/// Returns the results of `steps` commands, from the replies to these and to `EXEC`.
fn executed(replies: &[Reply], steps: usize) -> Result<&[Reply], Failure> {
    match replies.last() {
        Some(Reply::Array(results)) if results.len() == steps => Ok(results),
        Some(Reply::Nil) => Err(Failure::Aborted("a watched key has changed".to_owned())),
        Some(Reply::Error(text)) if definite::in_redis(&RequestError::Refused(text.clone())) => {
            Err(match first_error(replies) {
                Some(cause) if cause.begins_with(&ELSEWHERE) => {
                    Failure::NotPrimary(cause.to_string())
                }
                cause => Failure::Aborted(cause.map_or_else(|| text.clone(), |it| it.to_string())),
            })
        }
        other => Err(unknown(&unexpected_reply(other.unwrap_or(&Reply::Nil)))),
    }
}

/// Fills in the result of a read. An error of one command does not undo the others, so it leaves the
/// transaction unknown.
fn complete(op: &mut MicroOp, result: &Reply) -> Result<(), Failure> {
    let unexpected = || unknown(&unexpected_reply(result));
    let element = |reply: &Reply| match reply {
        Reply::Bulk(text) => Ok(integer(text)),
        _ => Err(unexpected()),
    };
    op.value = match (op.is_read(), result) {
        (false, Reply::Simple(_) | Reply::Integer(_)) => return Ok(()),
        (false, _) => return Err(unexpected()),
        (true, Reply::Nil) => Value::Nil,
        // Redis has no empty lists.
        (true, Reply::Array(list)) if list.is_empty() => Value::Nil,
        (true, Reply::Array(list)) => {
            Value::Set(list.iter().map(element).collect::<Result<_, _>>()?)
        }
        (true, one) => Value::Int(element(one)?),
    };
    Ok(())
}
