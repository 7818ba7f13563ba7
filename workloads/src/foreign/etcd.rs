//! Clients of etcd.
//!
//! | operation | register | set |
//! |---|---|---|
//! | `read` | range of one key | range of the keys below it |
//! | `write`, `add` | put | put of `KEY/ELEMENT` |
//! | `delete` | delete | |
//! | `read-replica` | as `read`, from the member's own copy | the same |
//!
//! Source of the table of errors: jepsen-io/etcd, `client.clj`; etcd, `api/v3rpc/rpctypes/error.go`.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use checker::{Function, Value};

use super::Standing;
use crate::client::{BoxFuture, Client, Completion, Connector};
use crate::elements::integer;
use crate::etcd::{CallError, EtcdClient, Found, Reads};
use crate::generator::Invocation;
use crate::trouble::is_read;

/// Opens clients of etcd.
pub(super) struct EtcdConnector {
    /// Whether keys hold sets, and not single values.
    pub(super) has_sets: bool,
    /// From where members answer reads.
    pub(super) reads: Reads,
    /// How many conditions each write has. 0: it is no transaction.
    pub(super) conditions: usize,
}

struct KeyClient {
    etcd: EtcdClient,
    has_sets: bool,
    reads: Reads,
    conditions: usize,
    timeout: Duration,
    is_usable: bool,
}

/// The number of conditions in each write of `etcd-transactions`.
pub(super) const CONDITIONS: usize = 120;
/// Status codes of gRPC after which a write has certainly not happened: not found, already exists,
/// failed precondition, out of range, unimplemented; resource exhausted, such as `too many
/// requests` or `database space exceeded`.
const DEFINITE: [u32; 6] = [5, 6, 9, 11, 12, 8];
/// Messages that say the same with another code.
const DEFINITE_MESSAGES: [&str; 4] =
    ["raft: stopped", "unhealthy cluster", "not capable", "raft proposal dropped"];

impl Connector for EtcdConnector {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn Client>>> {
        Box::pin(async move {
            let etcd = tokio::time::timeout(timeout, EtcdClient::connect(address)).await?;
            let etcd = etcd.map_err(std::io::Error::other)?;
            let EtcdConnector { has_sets, reads, conditions } = *self;
            let client = KeyClient { etcd, has_sets, reads, conditions, timeout, is_usable: true };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for KeyClient {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            // Dropping a request does not undo it.
            self.is_usable = false;
            let why = match tokio::time::timeout(self.timeout, self.ask(invocation)).await {
                Ok(Ok((value, version))) => {
                    self.is_usable = true;
                    return Completion::Ok(value, version);
                }
                Ok(Err(error)) => {
                    self.is_usable = matches!(error, CallError::Refused { .. });
                    error
                }
                Err(_) => CallError::Lost("no reply in time".to_owned()),
            };
            let is_definite = is_read(&invocation.f) || is_definite(&why);
            let said = why.to_string();
            if is_definite { Completion::Fail(said) } else { Completion::Info(said) }
        })
    }

    fn is_usable(&self) -> bool {
        self.is_usable
    }
}

impl KeyClient {
    async fn ask(&mut self, invocation: &Invocation) -> Result<(Value, Option<String>), CallError> {
        let Invocation { f, key, value } = invocation;
        let name = Bytes::copy_from_slice(key.as_bytes());
        match (f, value) {
            (Function::Read, _) => Ok((self.read(&name, self.reads).await?.0, None)),
            (Function::ReadReplica, _) => {
                let (value, version) = self.read(&name, Reads::Serializable).await?;
                Ok((value, Some(version)))
            }
            (Function::Write, Value::Int(number)) => {
                let text = number.to_string().into();
                match self.conditions {
                    0 => self.etcd.set(&name, &text).await?,
                    some => self.etcd.set_if(&name, &text, some).await?,
                }
                Ok((value.clone(), None))
            }
            (Function::Add, Value::Int(element)) => {
                self.etcd.set(&format!("{key}/{element}").into(), &Bytes::new()).await?;
                Ok((value.clone(), None))
            }
            (Function::Delete, _) => {
                self.etcd.delete(&name).await?;
                Ok((Value::Nil, None))
            }
            _ => Err(CallError::Unsent(format!("these clients have no {f}"))),
        }
    }

    /// Returns what a key holds, and the revisions of that.
    async fn read(&mut self, key: &Bytes, reads: Reads) -> Result<(Value, String), CallError> {
        if !self.has_sets {
            let found = self.etcd.get(key, reads).await?;
            let version = found.as_ref().map_or(0, |found| found.revision).to_string();
            return Ok((found.map_or(Value::Nil, |it| Value::Int(integer(&it.value))), version));
        }
        // `0` is the character after `/`.
        let (first, end) = ([key, &b"/"[..]].concat().into(), [key, &b"0"[..]].concat().into());
        let found = self.etcd.range(&first, &end, reads).await?;
        let last = found.iter().map(|found| found.revision).max().unwrap_or_default();
        let element = |found: &Found| integer(&found.key[first.len()..]);
        let mut elements: Vec<i64> = found.iter().map(element).collect();
        elements.sort_unstable();
        Ok((Value::Set(elements), format!("{last}/{}", found.len())))
    }
}

/// Returns whether a member leads, and the revision of its copy.
pub(super) async fn standing(member: SocketAddr) -> std::io::Result<Standing> {
    let asked = async { EtcdClient::connect(member).await?.standing().await };
    let (leads, revision) = asked.await.map_err(std::io::Error::other)?;
    Ok(Standing::at(leads, revision.cast_unsigned()))
}

/// Whether a write that ended with this error has certainly not happened.
pub(super) fn is_definite(error: &CallError) -> bool {
    match error {
        CallError::Unsent(_) => true,
        CallError::Refused { code, message } => {
            DEFINITE.contains(code) || DEFINITE_MESSAGES.iter().any(|it| message.contains(it))
        }
        CallError::Lost(_) | CallError::Garbled(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_error_that_rules_the_write_out_is_definite() {
        let refused = |code, message: &str| CallError::Refused { code, message: message.into() };
        for error in [
            CallError::Unsent("connection refused".into()),
            refused(8, "etcdserver: too many requests"),
            refused(14, "etcdserver: unhealthy cluster"),
            refused(2, "raft: stopped"),
        ] {
            assert!(is_definite(&error), "{error}");
        }
        for error in [
            CallError::Lost("reset".into()),
            CallError::Garbled("no status".into()),
            refused(14, "etcdserver: leader changed"),
            refused(14, "etcdserver: request timed out"),
            refused(4, "context deadline exceeded"),
            refused(2, "etcdserver: request timed out, possibly due to previous leader failure"),
        ] {
            assert!(!is_definite(&error), "{error}");
        }
    }
}
