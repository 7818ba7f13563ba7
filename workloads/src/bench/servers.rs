//! How the requests of a benchmark reach each kind of server.
//!
//! | server | get, put | scan |
//! |---|---|---|
//! | bundled store, Redis | `GET`, `SET` | `MGET` |
//! | bundled store with siblings | `KV.GET`; `KV.GET` and `KV.PUT` with its context | `MGET` |
//! | etcd | range of one key, put | range |
//! | PostgreSQL | prepared statements on the table `schism_bench` | range of the primary key |
//! | any other with registers | its client for runs: one request at a time, numbers as values | none |

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use checker::{Function, Value};
use resp::{Endpoint, Reply};
use tokio::sync::Mutex;
use tokio_postgres::Statement;

use super::calls::{Call, calls};
use super::resp::RespPipeline;
use super::{Pipeline, Response};
use crate::etcd::{CallError, EtcdClient, Reads};
use crate::foreign::postgres;
use crate::property::Datatype;
use crate::{Client, Completion, Connector, Invocation, Login, Protocol, RespStream};

const CREATE: &str = "CREATE TABLE IF NOT EXISTS schism_bench (key bytea PRIMARY KEY, value bytea)";
const GET: &str = "SELECT value FROM schism_bench WHERE key = $1";
const PUT: &str =
    "INSERT INTO schism_bench VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = $2";
const SCAN: &str = "SELECT value FROM schism_bench WHERE key >= $1 AND key < $2 ORDER BY key";

/// The protocol of a benchmark.
#[derive(Clone)]
pub enum BenchProtocol {
    /// RESP, for Redis and the bundled store.
    Resp,
    /// etcd, with this kind of reads.
    Etcd(Reads),
    /// PostgreSQL.
    Postgres,
    /// The clients that runs use for registers.
    Registers(Arc<dyn Connector>),
    /// RESP, with a host name, TLS or a password for the servers at these addresses.
    RespAt(Arc<BTreeMap<SocketAddr, Endpoint>>),
    /// RESP with `WAIT 1` in the same packet as each write.
    RespWait,
    /// The bundled store under the policy `siblings`: each write first reads the context that it carries. The map has
    /// the servers that need a host name, TLS or a password.
    Siblings(Arc<BTreeMap<SocketAddr, Endpoint>>),
}

impl BenchProtocol {
    /// Returns the protocol for a kind of client, or `None` if its server has no keys with values.
    pub fn of(speaks: &Protocol) -> Option<BenchProtocol> {
        Some(match speaks {
            Protocol::Resp | Protocol::Redis => BenchProtocol::Resp,
            Protocol::RedisWait => BenchProtocol::RespWait,
            Protocol::Etcd => BenchProtocol::Etcd(Reads::Linearizable),
            Protocol::EtcdSerializable => BenchProtocol::Etcd(Reads::Serializable),
            Protocol::Postgres => BenchProtocol::Postgres,
            other => BenchProtocol::Registers(other.key_connector(Datatype::Register)?),
        })
    }

    /// Creates what the server needs before it can store records.
    pub async fn prepare(&self, server: SocketAddr) -> io::Result<()> {
        let BenchProtocol::Postgres = self else { return Ok(()) };
        postgres::open(server, &Login::default())
            .await?
            .0
            .batch_execute(CREATE)
            .await
            .map_err(io::Error::other)
    }

    /// Asks a Redis or PostgreSQL server whether it is a replica, which refuses writes.
    pub async fn is_replica(&self, server: SocketAddr) -> io::Result<bool> {
        let endpoint = match self {
            BenchProtocol::Postgres => {
                return Ok(!postgres::standing(server, &Login::default()).await?.leads);
            }
            BenchProtocol::RespAt(endpoints) => endpoints.get(&server).cloned(),
            _ => None,
        };
        let mut stream = RespStream::connect(&endpoint.unwrap_or_else(|| server.into())).await?;
        stream.queue(&["INFO", "replication"]);
        match stream.reply().await? {
            Reply::Bulk(info) => Ok(String::from_utf8_lossy(&info).contains("role:slave")),
            _ => Err(io::Error::other("it does not tell its role")),
        }
    }

    /// Opens a connection. `timeout` is that of each request, for clients that must know it.
    pub async fn connect(
        self,
        server: SocketAddr,
        timeout: Duration,
    ) -> io::Result<Box<dyn Pipeline>> {
        Ok(match self {
            BenchProtocol::Resp => Box::new(RespPipeline::open(&server.into()).await?),
            BenchProtocol::RespWait => {
                Box::new(RespPipeline::open(&server.into()).await?.waiting())
            }
            BenchProtocol::RespAt(endpoints) => {
                let endpoint = endpoints.get(&server).ok_or(io::ErrorKind::NotFound)?;
                Box::new(RespPipeline::open(endpoint).await?)
            }
            BenchProtocol::Siblings(endpoints) => {
                let endpoint = endpoints.get(&server).cloned().unwrap_or_else(|| server.into());
                Box::new(RespPipeline::open(&endpoint).await?.with_contexts())
            }
            BenchProtocol::Etcd(reads) => {
                let client = EtcdClient::connect(server).await.map_err(io::Error::other)?;
                // Its channel reconnects by itself.
                calls(move |call| call_etcd(client.clone(), reads, call), Box::new(|| false))
            }
            BenchProtocol::Postgres => {
                let (client, _) = postgres::open(server, &Login::default()).await?;
                let prepared = tokio::try_join!(
                    client.prepare(GET),
                    client.prepare(PUT),
                    client.prepare(SCAN)
                );
                let session = Rc::new((client, prepared.map_err(io::Error::other)?.into()));
                let watched = Rc::clone(&session);
                calls(
                    move |call| call_postgres(Rc::clone(&session), call),
                    Box::new(move || watched.0.is_closed()),
                )
            }
            BenchProtocol::Registers(connector) => {
                let client = Rc::new(Mutex::new(connector.connect(server, timeout).await?));
                let watched = Rc::clone(&client);
                let is_closed = move || watched.try_lock().is_ok_and(|it| !it.is_usable());
                calls(move |call| call_register(Rc::clone(&client), call), Box::new(is_closed))
            }
        })
    }
}

async fn call_etcd(mut client: EtcdClient, reads: Reads, call: Call) -> io::Result<Response> {
    let is_complete = match call {
        Call::Get { key } => client.get(&key, reads).await.map(|found| found.is_some()),
        Call::Put { key, value } => client.set(&key, &value).await.map(|()| true),
        Call::CompareAndSet { key, value } => match client.get(&key, reads).await {
            Ok(Some(old)) => match client.compare_and_set(key, [old.value, value]).await {
                Ok(false) => return Ok(Response::Mismatch),
                other => other,
            },
            other => other.map(|_| false),
        },
        Call::Scan { first, end, count } => {
            client.range(&first, &end, reads).await.map(|found| found.len() >= count)
        }
    };
    match is_complete {
        Ok(is_complete) => Ok(Response::found(is_complete)),
        Err(error @ CallError::Refused { .. }) => Ok(Response::Failed(error.to_string())),
        Err(error) => Err(io::Error::other(error)),
    }
}

async fn call_postgres(
    session: Rc<(postgres::ClosingClient, [Statement; 3])>,
    call: Call,
) -> io::Result<Response> {
    let (client, [get, put, scan]) = &*session;
    let (rows, count) = match call {
        Call::Get { key } => (client.query(get, &[&&key[..]]).await, 1),
        Call::Put { key, value } => (client.query(put, &[&&key[..], &&value[..]]).await, 0),
        Call::CompareAndSet { .. } => return Err(io::ErrorKind::Unsupported.into()),
        Call::Scan { first, end, count } => {
            (client.query(scan, &[&&first[..], &&end[..]]).await, count)
        }
    };
    match rows {
        Ok(rows) => Ok(Response::found(rows.len() >= count)),
        Err(error) if error.as_db_error().is_some() => Ok(Response::Failed(postgres::told(&error))),
        Err(error) => Err(io::Error::other(error)),
    }
}

async fn call_register(client: Rc<Mutex<Box<dyn Client>>>, call: Call) -> io::Result<Response> {
    let (f, key, value) = match call {
        Call::Get { key } => (Function::Read, key, Value::Nil),
        Call::Put { key, value } => (Function::Write, key, Value::Int(value[0].into())),
        Call::Scan { .. } | Call::CompareAndSet { .. } => {
            return Err(io::ErrorKind::Unsupported.into());
        }
    };
    let invocation = Invocation { f, key: String::from_utf8_lossy(&key).into_owned(), value };
    let mut client = client.lock().await;
    match client.invoke(&invocation).await {
        Completion::Ok(value, _) => {
            Ok(Response::found(invocation.f == Function::Write || value != Value::Nil))
        }
        Completion::Fail(why) | Completion::Info(why) if client.is_usable() => {
            Ok(Response::Failed(why))
        }
        Completion::Fail(why) | Completion::Info(why) => Err(io::Error::other(why)),
    }
}
