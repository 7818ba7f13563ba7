//! Registers: each key holds one integer, which all clients read and overwrite.
//!
//! Values written to a key are unique and ascend from one, so that a read identifies the write it
//! saw. Linearizability can then be decided without a search, or with one that only has to order
//! the operations and never to guess which of two equal writes a read saw.
//!
//! | operation | request | value |
//! |---|---|---|
//! | `write` | `SET key value` | the integer |
//! | `delete` | `DEL key` | nil |
//! | `read` | `GET key` | the integer, or nil |
//! | `read-replica` | `KV.REPLICA key` | the integer or nil; several integers if the node keeps siblings |
//!
//! A delete counts as a write of nil. The store first reads the key. If there is a value, it writes
//! a tombstone, which takes effect like any write. If there is none, it writes nothing, and the
//! delete takes effect, without changing anything, at the moment of that read. For a linearizable
//! register, both are a single moment within the request. The reply tells which case it was, but is
//! not evaluated. All deletes write the same value, so registers with several deletes are checked
//! by a search.
//!
//! A write with an unknown outcome stays open to the end of the history and may explain any later
//! read. So a key with many of them is retired early: it would be slow to check, and hide
//! violations.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use checker::{Budget, Checker, Function, Value};
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use store::client::resp::Reply;

use crate::client::Connector;
use crate::connection::Connection;
use crate::elements::integer;
use crate::filler;
use crate::generator::{Generator, Invocation};
use crate::keys::ActiveKeys;
use crate::options::{self, OptionsError};
use crate::overwriting::Overwriting;
use crate::promise::{Datatype, Promise, panel};
use crate::resp_client::{Answer, Protocol, RespConnector, Step, garbled, read_replica, unknown};
use crate::workload::{Workload, replica_reads};

/// Options of the `register` workload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct RegisterOptions {
    /// The keyspace of its keys.
    pub keyspace: String,
    /// How many keys are in use at a time.
    pub keys: u64,
    /// Operations on a key before it is retired, or deleted and left to rest.
    pub ops_per_key: u64,
    /// Writes with unknown outcome on a key before it is retired.
    pub infos_per_key: u64,
    /// The share of reads among all operations, from 0 to 1.
    pub read_ratio: f64,
    /// The share of deletes among all updates, from 0 to 1.
    pub delete_ratio: f64,
    /// Lives of a key. With more than one, each ends with a delete, and between two of them the key
    /// rests.
    pub lives: u64,
    /// Whether values are long: some kilobytes of letters follow each number, and each read
    /// verifies them. Most of the data on disk then comes from clients, so damaged disks are
    /// detected.
    pub long_values: bool,
    /// The promises to check.
    pub checkers: Vec<Promise>,
}

impl Default for RegisterOptions {
    fn default() -> RegisterOptions {
        use Promise::{Convergence, Linearizability, LostWrites, StaleReads};
        RegisterOptions {
            keyspace: "register".into(),
            keys: 8,
            ops_per_key: 200,
            infos_per_key: 10,
            read_ratio: 0.5,
            delete_ratio: 0.0,
            lives: 1,
            long_values: false,
            checkers: vec![Linearizability, StaleReads, LostWrites, Convergence],
        }
    }
}

/// The promises that apply to registers; the last one only if they are deleted.
const PROMISES: [Promise; 5] = [
    Promise::Linearizability,
    Promise::StaleReads,
    Promise::LostWrites,
    Promise::Convergence,
    Promise::Resurrection,
];

impl RegisterOptions {
    /// Rejects invalid options.
    pub fn validate(&self) -> Result<(), OptionsError> {
        options::keyspace(&self.keyspace)?;
        options::count("keys", self.keys, 1_000_000)?;
        options::count("ops-per-key", self.ops_per_key, 1_000_000)?;
        options::count("infos-per-key", self.infos_per_key, 1_000_000)?;
        options::ratio("read-ratio", self.read_ratio)?;
        options::ratio("delete-ratio", self.delete_ratio)?;
        options::count("lives", self.lives, 1_000_000)?;
        let deletes = self.delete_ratio > 0.0 || self.lives > 1;
        options::checkers(&self.checkers, if deletes { &PROMISES } else { &PROMISES[..4] })
    }
}

/// The `register` workload.
pub(crate) struct Register(pub(crate) RegisterOptions);

impl Workload for Register {
    fn name(&self) -> &'static str {
        "register"
    }

    fn keyspace(&self) -> &str {
        &self.0.keyspace
    }

    fn generator(&self, rng: ChaCha8Rng) -> Box<dyn Generator> {
        let RegisterOptions { keyspace, keys, ops_per_key, lives, .. } = &self.0;
        let keys = ActiveKeys::new(keyspace, *keys as usize, *ops_per_key).with_lives(*lives);
        let RegisterOptions { infos_per_key, read_ratio, delete_ratio, .. } = self.0;
        let infos_per_key = Some(infos_per_key);
        Box::new(Overwriting { rng, keys, infos_per_key, read_ratio, delete_ratio })
    }

    fn datatype(&self) -> Datatype {
        Datatype::Register
    }

    fn connector(&self) -> Arc<dyn Connector> {
        if self.0.long_values {
            Arc::new(RespConnector(RegisterProtocol::<true>))
        } else {
            Arc::new(RespConnector(RegisterProtocol::<false>))
        }
    }

    fn final_reads(&self, keys: &[String]) -> Vec<Invocation> {
        replica_reads(&self.0.keyspace, keys)
    }

    fn checkers(&self, replicas: usize, budget: &Budget) -> Vec<Box<dyn Checker>> {
        panel(&self.0.checkers, Datatype::Register, &self.0.keyspace, replicas, budget)
    }
}

/// The requests for registers; `LONG` selects long values.
#[derive(Clone)]
struct RegisterProtocol<const LONG: bool>;

impl<const LONG: bool> RegisterProtocol<LONG> {
    fn text(number: i64) -> String {
        if LONG { filler::fill(number) } else { number.to_string() }
    }

    fn number(text: &[u8]) -> i64 {
        if LONG { filler::number(text) } else { integer(text) }
    }
}

impl<const LONG: bool> Protocol for RegisterProtocol<LONG> {
    async fn speak(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, Step> {
        let Invocation { f, key, value } = invocation;
        match (f, value) {
            (Function::Read, _) => {
                let text = read(connection, key).await?;
                Ok((text.map_or(Value::Nil, |text| Value::Int(Self::number(&text))), None))
            }
            (Function::Write, Value::Int(number)) => {
                write(connection, key, &Self::text(*number)).await?;
                Ok((value.clone(), None))
            }
            (Function::Delete, _) => {
                delete(connection, key).await?;
                Ok((Value::Nil, None))
            }
            (Function::ReadReplica, _) => {
                let (values, version) = read_replica(connection, key).await?;
                let value = match values.as_slice() {
                    [] => Value::Nil,
                    [one] => Value::Int(Self::number(one)),
                    several => {
                        let integers: BTreeSet<i64> =
                            several.iter().map(|it| Self::number(it)).collect();
                        Value::Set(integers.into_iter().collect())
                    }
                };
                Ok((value, Some(version)))
            }
            _ => Err(unknown(f)),
        }
    }
}

async fn read(connection: &mut Connection, key: &str) -> Result<Option<Bytes>, Step> {
    match connection.request(&["GET", key]).await? {
        Reply::Nil => Ok(None),
        Reply::Bulk(text) => Ok(Some(text)),
        other => Err(garbled(&other).into()),
    }
}

async fn write(connection: &mut Connection, key: &str, text: &str) -> Result<(), Step> {
    match connection.request(&["SET", key, text]).await? {
        Reply::Simple(text) if text == "OK" => Ok(()),
        other => Err(garbled(&other).into()),
    }
}

async fn delete(connection: &mut Connection, key: &str) -> Result<(), Step> {
    match connection.request(&["DEL", key]).await? {
        Reply::Integer(0 | 1) => Ok(()),
        other => Err(garbled(&other).into()),
    }
}
