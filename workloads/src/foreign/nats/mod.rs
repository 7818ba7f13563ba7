//! Clients of NATS JetStream, which keep each set or log as messages of one stream.
//!
//! | operation | requests |
//! |---|---|
//! | `add` | publishes to `schism.KEY.ELEMENT` |
//! | `read` | publishes a barrier, then lists the key's subjects with `STREAM.INFO` |
//! | `read-replica` | consumes the key's messages from the server's own [`replica`] |
//! | `send` | as `add`; the offset is the sequence number in the stream |
//! | `poll` | `STREAM.MSG.GET` for each of the key's next messages |
//!
//! `STREAM.INFO` promises no fresh reply: deposed leaders and members without a leader answer from
//! their own store (`jsStreamInfoRequest` in `server/jetstream_api.go`). A store that has the barrier
//! must also have every message that was acknowledged before the read began.
//!
//! A message that is stored twice is listed twice.
//!
//! If the cluster no longer knows the stream, every replica counts as empty and `convergence` is unknown. The
//! default checkers report a duplicated message only if replicas differ.

mod connection;
mod replica;
mod stream;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::SocketAddr;
use std::time::Duration;
use std::{io, iter};

use checker::{Function, Value};

use super::{Leadership, Login, NOT_REPLICA, definite};
use crate::client::{Answer, BoxFuture, Client, Completion, Connecting, Connector};
use crate::elements::integer;
use crate::generator::Invocation;
use crate::request_error::unanswered;
use connection::{Connection, Error};

pub(super) const REPLICAS_MAX: usize = 5;

const POLL_RECORDS: usize = 8;

pub(super) struct NatsConnector {
    pub(super) login: Login,
}

struct NatsClient {
    connection: Connection,
    timeout: Duration,
    is_usable: bool,
}

impl Connector for NatsConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let connection =
                tokio::time::timeout(timeout, Connection::open(address, &self.login)).await??;
            let client = NatsClient { connection, timeout, is_usable: true };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for NatsClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let error = match tokio::time::timeout(self.timeout, self.execute(invocation)).await {
                Ok(Ok((value, version))) => return Completion::Ok(value, version),
                Ok(Err(error)) => error,
                Err(_) => Error::other("no reply in time"),
            };
            let is_unsent = matches!(error, Error::Unsent(_));
            let is_refused = matches!(error, Error::Status(status) if definite::in_nats(status));
            // A final read is retried only if its client has become unusable.
            self.is_usable = is_unsent || (is_refused && invocation.f != Function::ReadReplica);
            unanswered(
                &invocation.f,
                error.to_string(),
                is_unsent || is_refused || invocation.f.name() == "poll",
            )
        })
    }

    fn is_usable(&self) -> bool {
        self.is_usable
    }
}

impl NatsClient {
    async fn execute(&mut self, invocation: &Invocation) -> Result<Answer, Error> {
        let Invocation { f, key, value } = invocation;
        match (f, value) {
            (Function::Read, _) => Ok((self.read(key).await?, None)),
            (Function::ReadReplica, _) => self.read_replica(key).await,
            (Function::Add, Value::Int(element)) => {
                stream::publish(&mut self.connection, &format!("{key}.{element}")).await?;
                Ok((value.clone(), None))
            }
            (_, Value::Int(record)) if f.name() == "send" => {
                let seq = stream::publish(&mut self.connection, &format!("{key}.{record}")).await?;
                Ok((Value::Int(seq.cast_signed()), None))
            }
            (_, Value::Int(offset)) if f.name() == "poll" => {
                Ok((self.poll(key, *offset).await?, None))
            }
            _ => Err(Error::Unsent(format!("this client does not support {f}"))),
        }
    }

    async fn poll(&mut self, key: &str, mut offset: i64) -> Result<Value, Error> {
        let mut records = Vec::new();
        while records.len() < POLL_RECORDS
            && let Some(message) = stream::next_message(&mut self.connection, key, offset).await?
        {
            let token = message.subject.rsplit('.').next().unwrap_or_default();
            records.push(Value::Set(vec![message.seq, integer(token.as_bytes())]));
            offset = message.seq.saturating_add(1);
        }
        Ok(Value::List(records))
    }

    async fn read(&mut self, key: &str) -> Result<Value, Error> {
        let barrier = stream::publish(&mut self.connection, "barrier").await?;
        let info = stream::info(&mut self.connection, key).await?;
        let info = info.filter(|info| info.state.last_seq >= barrier);
        let info = info.ok_or_else(|| Error::other("the server that replied is behind"))?;
        let subjects = info.state.subjects.iter();
        Ok(elements(subjects.flat_map(|(subject, count)| iter::repeat_n(subject, *count))))
    }

    /// The version is a hash of the order of the messages, on which all replicas must agree.
    async fn read_replica(&mut self, key: &str) -> Result<Answer, Error> {
        let Some(info) = stream::info(&mut self.connection, key).await? else {
            // The stream is lost, with all its messages. This version makes convergence unknown.
            return Ok((Value::Set(Vec::new()), Some("INFERRED no stream".to_owned())));
        };
        if info.excludes(&self.connection.server) {
            return Err(Error::Unsent(format!("{NOT_REPLICA} the stream is on other servers")));
        }
        let expected = info.state.subjects.values().sum();
        let subjects = replica::read(&mut self.connection, key, expected, self.timeout).await?;
        let order = BuildHasherDefault::<DefaultHasher>::new().hash_one(&subjects);
        Ok((elements(subjects.iter()), Some(format!("order {order:016x}"))))
    }
}

/// Returns the elements that are the last tokens of `subjects`, in ascending order.
fn elements<'a>(subjects: impl Iterator<Item = &'a String>) -> Value {
    let tokens = subjects.filter_map(|subject| subject.rsplit('.').next());
    let mut elements: Vec<i64> = tokens.map(|token| integer(token.as_bytes())).collect();
    elements.sort_unstable();
    Value::Set(elements)
}

pub(super) async fn prepare(server: SocketAddr, login: &Login, replicas: usize) -> io::Result<()> {
    stream::create(&mut Connection::open(server, login).await?, replicas)
        .await
        .map_err(io::Error::other)
}

/// Returns whether a server leads the stream, and the leader's last sequence number. Fails if the
/// leader knows that the server's replica has not caught up.
pub(super) async fn standing(server: SocketAddr, login: &Login) -> io::Result<Leadership> {
    let mut connection = Connection::open(server, login).await?;
    let Some(info) = stream::info(&mut connection, "-").await.map_err(io::Error::other)? else {
        return Ok(Leadership::default());
    };
    let name = &connection.server;
    if !info.is_current_on(name) && !info.excludes(name) {
        return Err(io::Error::other("its copy of the stream is not current"));
    }
    Ok(Leadership::at(info.cluster.is_led_by(name), info.state.last_seq))
}

/// Returns whether a server leads the stream, and the last sequence number of its own replica, if it
/// has one. The leader's view is not enough: it calls a follower current that has only the Raft log,
/// and has yet to fetch the messages of a snapshot.
pub(super) async fn replica_standing(
    server: SocketAddr,
    login: &Login,
    timeout: Duration,
) -> io::Result<Leadership> {
    let mut connection = Connection::open(server, login).await?;
    let Some(info) = stream::info(&mut connection, "-").await.map_err(io::Error::other)? else {
        return Ok(Leadership::default());
    };
    if info.excludes(&connection.server) {
        return Ok(Leadership::at(false, info.state.last_seq));
    }
    let last_seq = replica::last_seq(&mut connection, timeout).await.map_err(io::Error::other)?;
    Ok(Leadership::at(info.cluster.is_led_by(&connection.server), last_seq))
}
