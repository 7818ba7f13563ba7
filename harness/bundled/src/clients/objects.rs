//! The client for counters and leased locks on the bundled store. `acquire` returns a fencing token, or `false` if the
//! lock is taken. `IFEQ owner` applies a command only if the key holds `owner`; `DELEX` is a conditional delete.
//!
//! | operation | request |
//! |---|---|
//! | `add`, `read` | `INCRBY key amount`, `GET key` |
//! | `acquire` | `SET key owner NX PX lease`, `INCR key/token`, `GET key` |
//! | `renew` | `SET key owner IFEQ owner PX lease` |
//! | `release` | `DELEX key IFEQ owner` |

use checker::{Function, Value};
use resp::Reply;
use workloads::Invocation;
use workloads::client::Answer;
use workloads::connection::Connection;
use workloads::elements::integer;
use workloads::objects::fields;
use workloads::request_error::{RequestError, unexpected_reply};

use super::mapping::{FailedStep, RespMapping, unsupported};
use super::register::{read, set_if};

#[derive(Clone)]
pub(super) struct CounterAndLockMapping;

impl RespMapping for CounterAndLockMapping {
    async fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> Result<Answer, FailedStep> {
        let Invocation { f: function, key, value } = invocation;
        let [owner, lease] =
            &["owner", "lease_ms"].map(|name| fields::number(value, name).unwrap_or(0).to_string());
        let replica_version = None;
        let result = match (function, value) {
            (Function::Read, _) => {
                Value::Int(read(connection, key).await?.map_or(0, |text| integer(&text)))
            }
            (Function::Add, Value::Int(amount)) => {
                request_integer(connection, &["INCRBY", key, &amount.to_string()]).await?;
                value.clone()
            }
            (Function::Acquire, _) => {
                if !set_if(connection, &["SET", key, owner, "NX", "PX", lease]).await? {
                    return Ok((Value::Bool(false), replica_version));
                }
                // The client may hold the lock now. An error that starts with `UNCERTAIN` is recorded as indeterminate.
                let uncertain = |error| {
                    let message = format!("UNCERTAIN acquired, but without a token: {error}");
                    RequestError::Refused(message)
                };
                fencing_token(connection, key, owner).await.map_err(uncertain)?
            }
            (Function::Release, _) => {
                Value::Bool(request_integer(connection, &["DELEX", key, "IFEQ", owner]).await? == 1)
            }
            _ if function.name() == "renew" => Value::Bool(
                set_if(connection, &["SET", key, owner, "IFEQ", owner, "PX", lease]).await?,
            ),
            _ => return Err(unsupported(function)),
        };
        Ok((result, replica_version))
    }
}

/// Takes the next token, then confirms that `owner` still holds the lock. Without that check, a client whose lease
/// has expired could get a higher token than the next holder.
async fn fencing_token(
    connection: &mut Connection,
    key: &str,
    owner: &str,
) -> Result<Value, RequestError> {
    let token = request_integer(connection, &["INCR", &format!("{key}/token")]).await?;
    match read(connection, key).await? {
        Some(holder) if holder == owner => Ok(Value::Int(token)),
        _ => Err(RequestError::Refused("the lock was lost".to_owned())),
    }
}

async fn request_integer(connection: &mut Connection, args: &[&str]) -> Result<i64, RequestError> {
    match connection.request(args).await? {
        Reply::Integer(number) => Ok(number),
        other => Err(unexpected_reply(&other)),
    }
}
