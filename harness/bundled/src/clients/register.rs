//! Translates operations on a register (a key that holds one integer) into Redis requests for the bundled store.
//!
//! | operation | request | value recorded in the history |
//! |---|---|---|
//! | `write` | `SET key value` | the integer |
//! | `delete` | `DEL key` | nil |
//! | `cas` | `SET key new IFEQ old` | `[old, new]`, or `false` if the key did not hold `old` |
//! | `read` | `GET key` | the integer, or nil |
//! | `read-replica` | `KV.REPLICA key` | one node's own copy: an integer, nil, or a set of concurrent values |
//!
//! The option `expiry` tests key expiry: writes set a very long time to live, and deletes make the key expire.
//! An `Answer` is the value for the history, paired with a version. Only `read-replica` returns a version.

use bytes::Bytes;
use checker::{Function, Value};
use itertools::Itertools as _;
use resp::Reply;
use workloads::client::Answer;
use workloads::connection::Connection;
use workloads::elements::integer;
use workloads::request_error::{RequestError, unexpected_reply};
use workloads::{ClientOptions, Invocation, filler};

use super::mapping::{FailedStep, RespMapping, read_command, read_replica, unsupported};

/// A time to live in seconds that outlasts every run, even with skewed clocks.
pub(super) const CENTURY_SECONDS: &str = "3155760000";

#[derive(Clone)]
pub(super) struct RegisterMapping {
    pub(super) options: ClientOptions,
    /// Counts deletes, so that they alternate between a time to live of zero and an expiry time in the past.
    pub(super) deletes: u64,
}

impl RegisterMapping {
    /// With `long_values`, pads the number with filler text, so that values are large.
    fn encode(&self, number: i64) -> String {
        if self.options.long_values { filler::fill(number) } else { number.to_string() }
    }

    fn decode(&self, text: &[u8]) -> i64 {
        if self.options.long_values { filler::number(text) } else { integer(text) }
    }
}

impl RespMapping for RegisterMapping {
    fn read_command(f: &Function) -> Option<&'static str> {
        read_command(f, "GET")
    }

    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        let Invocation { f: function, key, value } = invocation;
        match (function, value) {
            (Function::Read, _) => {
                let text = read(connection, key).await?;
                Ok((text.map_or(Value::Nil, |text| Value::Int(self.decode(&text))), None))
            }
            (Function::Write, Value::Int(number)) => {
                let request = ["SET", key, &self.encode(*number), "EX", CENTURY_SECONDS];
                set(connection, if self.options.expiry { &request } else { &request[..3] }).await?;
                Ok((value.clone(), None))
            }
            (Function::Cas, _) if let Some([from, to]) = invocation.cas() => {
                let request = ["SET", key, &self.encode(to), "IFEQ", &self.encode(from)];
                Ok((invocation.cas_result(set_if(connection, &request).await?), None))
            }
            (Function::Delete, _) => {
                self.deletes += 1;
                let is_even = self.deletes.is_multiple_of(2);
                match self.options.expiry {
                    true if is_even => delete(connection, &["PEXPIRE", key, "0"]).await?,
                    true => set(connection, &["SET", key, "expired", "PXAT", "1"]).await?,
                    false => delete(connection, &["DEL", key]).await?,
                }
                Ok((Value::Nil, None))
            }
            (Function::ReadReplica, _) => {
                let (values, version) = read_replica(connection, key).await?;
                let numbers = values.iter().map(|text| self.decode(text));
                let value = match values.as_slice() {
                    [] => Value::Nil,
                    [only] => Value::Int(self.decode(only)),
                    _ => Value::Set(numbers.sorted().dedup().collect()),
                };
                Ok((value, Some(version)))
            }
            _ => Err(unsupported(function)),
        }
    }
}

pub(super) async fn read(
    connection: &mut Connection,
    key: &str,
) -> Result<Option<Bytes>, RequestError> {
    match connection.request(&["GET", key]).await? {
        Reply::Nil => Ok(None),
        Reply::Bulk(text) => Ok(Some(text)),
        other => Err(unexpected_reply(&other)),
    }
}

/// Sends a `SET`, and returns whether it was applied. Only one with a condition, such as `IFEQ`, can be refused.
pub(super) async fn set_if(
    connection: &mut Connection,
    request: &[&str],
) -> Result<bool, RequestError> {
    match connection.request(request).await? {
        Reply::Simple(text) if text == "OK" => Ok(true),
        Reply::Nil => Ok(false),
        other => Err(unexpected_reply(&other)),
    }
}

async fn set(connection: &mut Connection, request: &[&str]) -> Result<(), RequestError> {
    if set_if(connection, request).await? { Ok(()) } else { Err(unexpected_reply(&Reply::Nil)) }
}

async fn delete(connection: &mut Connection, request: &[&str]) -> Result<(), RequestError> {
    match connection.request(request).await? {
        Reply::Integer(0 | 1) => Ok(()),
        other => Err(unexpected_reply(&other)),
    }
}
