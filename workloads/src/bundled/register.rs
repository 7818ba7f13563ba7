//! Registers on the bundled store.
//!
//! | operation | request | value |
//! |---|---|---|
//! | `write` | `SET key value` | the integer |
//! | `delete` | `DEL key` | nil |
//! | `read` | `GET key` | the integer, or nil |
//! | `read-replica` | `KV.REPLICA key` | the integer or nil; several integers if the node keeps siblings |

use std::collections::BTreeSet;

use bytes::Bytes;
use checker::{Function, Value};
use store::client::resp::Reply;

use crate::connection::Connection;
use crate::elements::integer;
use crate::filler;
use crate::generator::Invocation;
use crate::resp_client::{Answer, Protocol, Step, garbled, read_replica, unknown};

/// The requests for registers; `LONG` selects long values.
#[derive(Clone)]
pub(super) struct RegisterProtocol<const LONG: bool>;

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
