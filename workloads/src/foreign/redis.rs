//! Clients of Redis, and of servers that speak its protocol.
//!
//! | operation | register | set |
//! |---|---|---|
//! | `read` | `GET` | `SMEMBERS` |
//! | `write`, `add` | `SET` | `SADD` |
//! | `cas` | `EVAL` | |
//! | `delete` | `DEL` | |
//! | `read-replica` | as `read`, of the node's own copy | the same |
//!
//! Clients use the primary, also for reads, because replicas are behind. Which server that is changes
//! after a failover: a client that finds a replica moves on to the next server. `REPLICAOF` demotes a
//! primary without closing its connections, so each read is followed by `ROLE` in the same packet.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use checker::{Function, Value};
use resp::Reply;

use super::command::BrokenClient;
use super::login::LOGIN_HINT;
use super::redirection::refuse_shards;
use super::{Leadership, Login, definite};
use crate::client::{Answer, BoxFuture, Client, Completion, Connecting, Connector};
use crate::connection::Connection;
use crate::elements::integer;
use crate::generator::Invocation;
use crate::request_error::{RequestError, is_read, unanswered, unexpected_reply};

/// The error of an operation that only the primary takes, if a replica was asked.
pub(super) const REPLICA: &str = "READONLY it is a replica";
/// The error of a write for which `WAIT` has counted no replica.
pub(super) const UNCONFIRMED: &str = "no replica has confirmed the write";
/// Errors of a server that will take no writes, or none of this key, for some time.
pub(super) const ELSEWHERE: [&str; 4] = ["READONLY", "MOVED", "LOADING", "MASTERDOWN"];

/// The write is its last command, so a definite error of either command is one of the script.
const CAS_SCRIPT: &str = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end \
    redis.call('SET', KEYS[1], ARGV[2]) return 1";

pub(super) struct RedisConnector {
    pub(super) login: Login,
    pub(super) has_sets: bool,
    pub(super) waits: bool,
}

struct RedisClient {
    connection: Connection,
    has_sets: bool,
    /// How long `WAIT` waits, if a write does.
    waits: Option<Duration>,
    /// Whether the server was the primary when the client connected.
    is_primary: bool,
    is_elsewhere: bool,
    broken: Option<BrokenClient>,
}

impl Connector for RedisConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let mut connection = open(address, &self.login, timeout).await?;
            let role = connection.request(&["ROLE"]).await;
            let is_primary = is_primary(&role.map_err(|error| {
                std::io::Error::new(std::io::ErrorKind::ConnectionRefused, error.to_string())
            })?);
            let waits = self.waits.then_some(timeout / 2);
            let (has_sets, is_elsewhere) = (self.has_sets, false);
            let client =
                RedisClient { connection, has_sets, waits, is_primary, is_elsewhere, broken: None };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for RedisClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let trouble = match self.speak(invocation).await {
                Ok((value, version)) => return self.acknowledged(invocation, value, version).await,
                Err(trouble) => trouble,
            };
            if !trouble.can_continue() {
                self.connection.mark_unusable();
            }
            self.is_elsewhere = trouble.begins_with(&ELSEWHERE);
            self.broken = refuse_shards(&trouble, &mut self.connection).await;
            unanswered(&invocation.f, trouble.to_string(), definite::in_redis(&trouble))
        })
    }

    fn queue_read(&mut self, read: &Invocation) -> bool {
        let is_ordinary = read.f == Function::Read && self.is_primary;
        if !is_ordinary && read.f != Function::ReadReplica {
            return false;
        }
        self.connection.queue_ahead(&read_request(&read.key, self.has_sets));
        if is_ordinary {
            self.connection.queue_ahead(&["ROLE"]);
        }
        true
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable() && !self.is_elsewhere
    }

    fn should_switch_node(&self) -> bool {
        self.is_elsewhere
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

impl RedisClient {
    async fn speak(&mut self, invocation: &Invocation) -> Result<Answer, RequestError> {
        if !self.is_primary && invocation.f != Function::ReadReplica {
            return Err(RequestError::Refused(REPLICA.to_owned()));
        }
        if invocation.f != Function::Read {
            let answer = carry_out(&mut self.connection, invocation, self.has_sets).await?;
            // A mismatch only reads, so a demoted primary answers it.
            if answer.0 == Value::Bool(false)
                && !is_primary(&self.connection.request(&["ROLE"]).await?)
            {
                return Err(RequestError::Refused(REPLICA.to_owned()));
            }
            return Ok(answer);
        }
        let requests = [read_request(&invocation.key, self.has_sets), vec!["ROLE".to_owned()]];
        let replies = self.connection.pipeline(&requests).await?;
        let answer = read_answer(&invocation.f, &replies[0])?;
        if is_primary(&replies[1]) {
            Ok(answer)
        } else {
            Err(RequestError::Refused(REPLICA.to_owned()))
        }
    }

    /// Waits until a replica has what was written, if that is asked for. A write that no replica
    /// has confirmed may be lost.
    async fn acknowledged(
        &mut self,
        invocation: &Invocation,
        value: Value,
        version: Option<String>,
    ) -> Completion {
        let Some(patience) = self.waits.filter(|_| !is_read(&invocation.f)) else {
            return Completion::Ok(value, version);
        };
        match self.connection.request(&["WAIT", "1", &patience.as_millis().to_string()]).await {
            Ok(Reply::Integer(1..)) => Completion::Ok(value, version),
            Ok(_) => Completion::Info(UNCONFIRMED.to_owned()),
            Err(trouble) => {
                self.connection.mark_unusable();
                Completion::Info(trouble.to_string())
            }
        }
    }
}

pub(super) async fn open(
    server: SocketAddr,
    login: &Login,
    timeout: Duration,
) -> std::io::Result<Connection> {
    let failed = |error: RequestError| match error {
        RequestError::Refused(text) => std::io::Error::other(format!("{text}; {LOGIN_HINT}")),
        other => std::io::Error::other(other.to_string()),
    };
    let mut connection = Connection::open(server, timeout).await?;
    if login.user.is_some() || login.password.is_some() {
        // Releases before 6.0 take no user.
        let mut request = vec!["AUTH"];
        request.extend(login.user.as_deref());
        request.push(login.password.as_deref().unwrap_or_default());
        match connection.request(&request).await {
            // The official image ignores `REDIS_PASSWORD`, so a file may set a password that no server has.
            Err(RequestError::Refused(text))
                if text.contains("without any password configured")
                    || text.contains("no password is set") => {}
            result => drop(result.map_err(failed)?),
        }
    }
    if let Some(number) = login.database.as_deref() {
        connection.request(&["SELECT", number]).await.map_err(failed)?;
    }
    Ok(connection)
}

pub(super) async fn carry_out(
    connection: &mut Connection,
    invocation: &Invocation,
    has_sets: bool,
) -> Result<Answer, RequestError> {
    let Invocation { f, key, value } = invocation;
    if let Some([from, to]) = invocation.cas().map(|pair| pair.map(|it| it.to_string())) {
        return match connection.request(&["EVAL", CAS_SCRIPT, "1", key, &from, &to]).await? {
            Reply::Integer(count @ (0 | 1)) => Ok((invocation.cas_result(count == 1), None)),
            other => Err(unexpected_reply(&other)),
        };
    }
    let number = if let Value::Int(number) = value { number.to_string() } else { String::new() };
    let reply = match (f, value) {
        (Function::Read | Function::ReadReplica, _) => {
            return read_answer(f, &connection.request(&read_request(key, has_sets)).await?);
        }
        (Function::Write, Value::Int(_)) => connection.request(&["SET", key, &number]).await?,
        (Function::Add, Value::Int(_)) => connection.request(&["SADD", key, &number]).await?,
        (Function::Delete, _) => connection.request(&["DEL", key]).await?,
        _ => return Err(RequestError::Refused(format!("ERR unknown command {f}"))),
    };
    match reply {
        Reply::Simple(_) | Reply::Integer(_) => Ok((value.clone(), None)),
        other => Err(unexpected_reply(&other)),
    }
}

pub(super) fn read_request(key: &str, has_sets: bool) -> Vec<String> {
    vec![if has_sets { "SMEMBERS" } else { "GET" }.to_owned(), key.to_owned()]
}

pub(super) fn read_answer(f: &Function, reply: &Reply) -> Result<Answer, RequestError> {
    if let Reply::Error(text) = reply {
        return Err(RequestError::Refused(text.clone()));
    }
    let value = read(reply).ok_or_else(|| unexpected_reply(reply))?;
    let version = (*f == Function::ReadReplica).then(|| value.to_string());
    Ok((value, version))
}

pub(super) fn is_primary(reply: &Reply) -> bool {
    let Reply::Array(parts) = reply else { return false };
    matches!(parts.first(), Some(Reply::Bulk(role)) if role == "master")
}

/// Returns whether a server is a primary, and the offset in the stream of changes up to which it has
/// its copy. An error if it has lost its primary.
pub(super) async fn standing(
    server: SocketAddr,
    login: &Login,
    timeout: Duration,
) -> std::io::Result<Leadership> {
    let text = replication_info(server, login, timeout).await?;
    if field(&text, "master_link_status").is_some_and(|status| status != "up") {
        return Err(std::io::Error::other("it has no connection to its primary"));
    }
    parse_standing(&text)
}

pub(super) async fn replication_info(
    server: SocketAddr,
    login: &Login,
    timeout: Duration,
) -> std::io::Result<String> {
    ask(&mut open(server, login, timeout).await?, &["INFO", "replication"]).await
}

pub(super) fn parse_standing(text: &str) -> std::io::Result<Leadership> {
    let field = |name: &str| field(text, name);
    let offset = field("master_repl_offset").and_then(|offset| offset.parse().ok());
    let offset = offset.ok_or_else(|| std::io::Error::other("INFO names no master_repl_offset"))?;
    Ok(Leadership::at(field("role") == Some("master"), offset))
}

/// Returns the text with which a server describes itself.
pub(super) async fn ask(connection: &mut Connection, words: &[&str]) -> std::io::Result<String> {
    match connection.request(words).await {
        Ok(Reply::Bulk(text)) => Ok(String::from_utf8_lossy(&text).into_owned()),
        Err(error) if error.begins_with(&["NOAUTH", "NOPERM"]) => {
            Err(std::io::Error::other(format!("{error}; {LOGIN_HINT}")))
        }
        other => {
            let told =
                other.map_or_else(|trouble| trouble.to_string(), |reply| format!("{reply:?}"));
            Err(std::io::Error::other(format!(
                "{} was answered with: {told}; is the server Redis-compatible? What it must answer is \
                 under Clients in docs/reference/targets.md",
                words[0]
            )))
        }
    }
}

/// Returns the value of a line `NAME:VALUE`.
pub(super) fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.trim_end().strip_prefix(name)?.strip_prefix(':'))
}

fn read(reply: &Reply) -> Option<Value> {
    let text = |reply: &Reply| match reply {
        Reply::Bulk(text) => Some(integer(text)),
        _ => None,
    };
    match reply {
        Reply::Nil => Some(Value::Nil),
        Reply::Array(members) => {
            let members: Option<BTreeSet<i64>> = members.iter().map(text).collect();
            members.map(|members| Value::Set(members.into_iter().collect()))
        }
        one => text(one).map(Value::Int),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_read_as_the_values_they_hold() {
        assert_eq!(read(&Reply::Nil), Some(Value::Nil));
        assert_eq!(read(&Reply::bulk("7")), Some(Value::Int(7)));
        let members = Reply::Array(["3", "1", "2"].map(Reply::bulk).to_vec());
        assert_eq!(read(&members), Some(Value::Set(vec![1, 2, 3])));
        assert_eq!(read(&Reply::Integer(1)), None);
    }
}
