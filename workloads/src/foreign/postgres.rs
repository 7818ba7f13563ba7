//! Clients of PostgreSQL.
//!
//! | operation | register | set |
//! |---|---|---|
//! | `read` | `SELECT` of one row | `SELECT` of all elements |
//! | `write`, `add` | `INSERT … ON CONFLICT` | the same |
//! | `cas` | `UPDATE … WHERE value =` | |
//! | `delete` | `DELETE` | |
//! | `read-replica` | as `read`, of the server's own copy | the same |
//!
//! Each operation is a transaction of its own. Clients use the primary, also for reads. By default they
//! are the user `schism`, without a password, in the database `postgres`.
//!
//! A commit that waits for replicas and is cancelled succeeds all the same, with a warning that it may
//! not have been replicated. Most drivers do not show such warnings; `postgres-impatient` clients do
//! as they do.
//!
//! Source: PostgreSQL, `syncrep.c` (`SyncRepWaitForLSN`); jepsen-io/postgres, `client.clj`.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use checker::{Function, Value};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Config, Connection, NoTls, Row};

use super::login::LOGIN_HINT;
use super::{Leadership, Login, definite};
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::generator::Invocation;
use crate::request_error::{is_read, unanswered};

const USER: &str = "schism";
const DATABASE: &str = "postgres";
/// The error of an operation that only the primary takes, if a replica was asked.
const REPLICA: &str = "it is a replica";
/// The function that warns of a commit that was not replicated. The warning has no SQLSTATE of its
/// own, and its text follows `lc_messages`.
const REPLICATION_WAIT: &str = "SyncRepWaitForLSN";
/// Overrides a server configuration that would hide that warning.
pub(super) const SHOW_WARNINGS: &str = "SET client_min_messages = warning";
/// The error of an operation that ended with that warning.
pub(super) const NOT_REPLICATED: &str = "committed, but perhaps not replicated";

/// Each table, and the rest of the statements that create it.
const TABLES: [(&str, &str); 5] = [
    ("register", "(key text PRIMARY KEY, value bigint)"),
    ("element", "(key text, value bigint, PRIMARY KEY (key, value))"),
    ("txn_register", "(db text, key bigint, value bigint, PRIMARY KEY (db, key))"),
    ("txn_list", "(db text, key bigint, value bigint[], PRIMARY KEY (db, key))"),
    (
        "txn_row",
        "(db text, key bigint, value bigint, PRIMARY KEY (key, db)); CREATE INDEX ON txn_row (value, db)",
    ),
];

#[derive(Clone)]
pub(super) struct PostgresConnector {
    pub(super) login: Login,
    pub(super) has_sets: bool,
    /// Whether clients cancel a write after half of their timeout.
    pub(super) is_impatient: bool,
}

struct PostgresClient {
    client: ClosingClient,
    kind: PostgresConnector,
    timeout: Duration,
    /// Whether the server was the primary when the client connected.
    is_primary: bool,
    /// Whether the server has warned that a commit was not replicated.
    is_warned: Arc<AtomicBool>,
    next: Next,
}

#[derive(Clone, Copy, PartialEq)]
enum Next {
    /// The same connection.
    Here,
    /// Another connection, because the answer to the last request may still come.
    Anew,
    /// Another server, because this one takes no writes.
    Elsewhere,
}

enum Lack {
    /// The server has refused or undone it.
    Refused(tokio_postgres::Error),
    /// It may have happened.
    Unknown(String),
    Unsent(String),
}

impl Connector for PostgresConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let opened = async {
                let (client, is_warned) = open(address, &self.login).await?;
                client.batch_execute(SHOW_WARNINGS).await.map_err(io::Error::other)?;
                let standing = ask_standing(&client).await?;
                Ok::<_, io::Error>((client, is_warned, standing.leads))
            };
            let (client, is_warned, is_primary) = tokio::time::timeout(timeout, opened).await??;
            let (kind, next) = (self.clone(), Next::Here);
            let client = PostgresClient { client, kind, timeout, is_primary, is_warned, next };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for PostgresClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let is_read = is_read(&invocation.f);
            let (said, is_definite) = match self.ask(invocation).await {
                Ok((value, version)) => {
                    let is_local = !is_read && self.is_warned.swap(false, Ordering::Acquire);
                    if !is_local || self.kind.is_impatient {
                        return Completion::Ok(value, version);
                    }
                    (NOT_REPLICATED.to_owned(), false)
                }
                Err(Lack::Unsent(why)) => (why, true),
                Err(Lack::Refused(error)) => {
                    if error.code() == Some(&SqlState::READ_ONLY_SQL_TRANSACTION) {
                        self.next = Next::Elsewhere;
                    }
                    (told(&error), true)
                }
                Err(Lack::Unknown(why)) => {
                    self.next = Next::Anew;
                    (why, false)
                }
            };
            unanswered(&invocation.f, said, is_definite)
        })
    }

    fn is_usable(&self) -> bool {
        self.next == Next::Here && !self.client.is_closed()
    }

    fn should_switch_node(&self) -> bool {
        self.next == Next::Elsewhere
    }
}

impl PostgresClient {
    async fn ask(&mut self, invocation: &Invocation) -> Result<(Value, Option<String>), Lack> {
        let Invocation { f, key, value } = invocation;
        if !self.is_primary && *f != Function::ReadReplica {
            self.next = Next::Elsewhere;
            return Err(Lack::Unsent(REPLICA.to_owned()));
        }
        if let Some([from, to]) = &invocation.cas() {
            let text = "UPDATE register SET value = $3 WHERE key = $1 AND value = $2 RETURNING 1";
            let rows = self
                .query(text, &[(key, Type::TEXT), (from, Type::INT8), (to, Type::INT8)], false)
                .await?;
            return Ok((invocation.cas_result(!rows.is_empty()), None));
        }
        let number = if let Value::Int(number) = value { *number } else { 0 };
        let table = if self.kind.has_sets { "element" } else { "register" };
        let text = match (f, value) {
            (Function::Read | Function::ReadReplica, _) => {
                format!("SELECT value FROM {table} WHERE key = $1 ORDER BY value")
            }
            (Function::Write, Value::Int(_)) => {
                "INSERT INTO register (key, value) VALUES ($1, $2) \
                 ON CONFLICT (key) DO UPDATE SET value = excluded.value"
                    .to_owned()
            }
            (Function::Add, Value::Int(_)) => "INSERT INTO element (key, value) VALUES ($1, $2) \
                 ON CONFLICT DO NOTHING"
                .to_owned(),
            (Function::Delete, _) => "DELETE FROM register WHERE key = $1".to_owned(),
            _ => return Err(Lack::Unsent(format!("this client does not support {f}"))),
        };
        let all: [(&(dyn ToSql + Sync), Type); 2] = [(key, Type::TEXT), (&number, Type::INT8)];
        let needed = if text.contains("$2") { &all[..] } else { &all[..1] };
        let rows = self.query(&text, needed, is_read(f)).await?;
        if !is_read(f) {
            return Ok((value.clone(), None));
        }
        let values = rows.iter().map(|row| row.try_get(0)).collect::<Result<Vec<i64>, _>>();
        let values = values.map_err(|error| Lack::Unknown(told(&error)))?;
        let value = if self.kind.has_sets {
            Value::Set(values)
        } else {
            values.first().map_or(Value::Nil, |value| Value::Int(*value))
        };
        let version = (*f == Function::ReadReplica).then(|| value.to_string());
        Ok((value, version))
    }

    /// Carries out one statement, which an impatient client cancels if it is a write and takes long.
    async fn query(
        &self,
        text: &str,
        parameters: &[(&(dyn ToSql + Sync), Type)],
        is_read: bool,
    ) -> Result<Vec<Row>, Lack> {
        let deadline = Instant::now() + self.timeout;
        let mut asked = std::pin::pin!(self.client.query_typed(text, parameters));
        if self.kind.is_impatient && !is_read {
            let patience = Instant::now() + self.timeout / 2;
            match timeout_at(patience, &mut asked).await {
                Ok(answer) => return answer.map_err(lack),
                // If this fails, the answer will be missing, too.
                Err(_) => {
                    drop(
                        timeout_at(deadline, self.client.cancel_token().cancel_query(NoTls)).await,
                    );
                }
            }
        }
        match timeout_at(deadline, asked).await {
            Ok(answer) => answer.map_err(lack),
            Err(_) => Err(Lack::Unknown("no reply in time".to_owned())),
        }
    }
}

fn lack(error: tokio_postgres::Error) -> Lack {
    if definite::in_postgres(&error) { Lack::Refused(error) } else { Lack::Unknown(told(&error)) }
}

/// Returns the message of the server, or what went wrong before there was one.
pub(crate) fn told(error: &tokio_postgres::Error) -> String {
    error.as_db_error().map_or_else(|| error.to_string(), |refused| refused.message().to_owned())
}

/// A client that closes its connection when it is dropped. The driver would wait for pending replies.
pub(crate) struct ClosingClient {
    client: tokio_postgres::Client,
    _close: oneshot::Sender<()>,
}

impl std::ops::Deref for ClosingClient {
    type Target = tokio_postgres::Client;

    fn deref(&self) -> &tokio_postgres::Client {
        &self.client
    }
}

/// Connects to a server. Returns the client, and whether the server has warned that a commit was not
/// replicated.
pub(crate) async fn open(
    server: SocketAddr,
    login: &Login,
) -> io::Result<(ClosingClient, Arc<AtomicBool>)> {
    let mut config = Config::new();
    config.host(server.ip().to_string()).port(server.port());
    config.user(login.user.as_deref().unwrap_or(USER));
    config.dbname(login.database.as_deref().unwrap_or(DATABASE));
    // With an empty password the server explains its refusal, which the driver does not.
    config.password(login.password.as_deref().unwrap_or_default());
    let (client, connection) =
        config.connect(NoTls).await.map_err(|error| match error.code().map(SqlState::code) {
            // An invalid authorization, password or database name.
            Some("28000" | "28P01" | "3D000") => {
                io::Error::other(format!("{}; {LOGIN_HINT}", told(&error)))
            }
            _ => io::Error::other(error),
        })?;
    let is_warned = Arc::new(AtomicBool::new(false));
    let messages = carry(connection, Arc::clone(&is_warned));
    let (close, closed) = oneshot::channel();
    tokio::spawn(async move {
        // The driver goes first, so that an idle connection ends with a `Terminate` message.
        tokio::select! {
            biased;
            () = messages => {}
            _ = closed => {}
        }
    });
    Ok((ClosingClient { client, _close: close }, is_warned))
}

/// Creates the missing tables, which only a primary can.
pub(super) async fn create_tables(server: SocketAddr, login: &Login) -> io::Result<()> {
    let failed = |error: tokio_postgres::Error| {
        io::Error::other(format!("failed to create the tables: {}", told(&error)))
    };
    let (client, _) = open(server, login).await?;
    // The tables must be durable whatever the server's setting, and need not wait for replicas.
    client.batch_execute("SET synchronous_commit = local").await.map_err(failed)?;
    let mut missing = Vec::new();
    for (name, definition) in TABLES {
        let query = format!("SELECT WHERE to_regclass('{name}') IS NOT NULL");
        if client.query_typed(&query, &[]).await.map_err(failed)?.is_empty() {
            missing.push(format!("CREATE TABLE {name} {definition}"));
        }
    }
    match client.batch_execute(&missing.join("; ")).await {
        // A `setup` may have created only the tables of its workloads, for an account without that right.
        Err(error)
            if missing.len() < TABLES.len()
                && error.code() == Some(&SqlState::INSUFFICIENT_PRIVILEGE) =>
        {
            Ok(())
        }
        result => result.map_err(failed),
    }
}

/// Carries messages until the connection ends. A warning arrives before the answer it belongs to.
async fn carry<S, T>(mut connection: Connection<S, T>, is_warned: Arc<AtomicBool>)
where
    S: AsyncRead + AsyncWrite + Unpin,
    T: AsyncRead + AsyncWrite + Unpin,
{
    while let Some(Ok(message)) = poll_fn(|context| connection.poll_message(context)).await {
        if let AsyncMessage::Notice(notice) = message
            && notice.routine() == Some(REPLICATION_WAIT)
        {
            is_warned.store(true, Ordering::Release);
        }
    }
}

/// Returns whether a server is the primary, and how far its copy has got.
pub(crate) async fn standing(server: SocketAddr, login: &Login) -> io::Result<Leadership> {
    ask_standing(&open(server, login).await?.0).await
}

async fn ask_standing(client: &tokio_postgres::Client) -> io::Result<Leadership> {
    let asked = client.query_one(
        "SELECT pg_is_in_recovery(), \
         (CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() \
          ELSE pg_current_wal_flush_lsn() END - '0/0')::bigint, \
         (greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0')::bigint",
        &[],
    );
    let row = asked.await.map_err(io::Error::other)?;
    let number = |column| row.get::<_, Option<i64>>(column).unwrap_or_default().cast_unsigned();
    let progress = number(1);
    let received = progress.max(number(2));
    let leads = !row.get::<_, bool>(0);
    Ok(Leadership { received, ..Leadership::at(leads, progress) })
}
