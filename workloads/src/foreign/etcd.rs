//! Clients of etcd.
//!
//! | operation | register | set |
//! |---|---|---|
//! | `read` | range of one key | range of the keys below it |
//! | `write`, `add` | put | put of `KEY/ELEMENT` |
//! | `cas` | a transaction that compares the value | |
//! | `delete` | delete | |
//! | `read-replica` | as `read`, from the member's own copy | the same |
//!
//! Locks use the lock service, with one lease for each owner.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use checker::{Function, Value};

use super::{Leadership, Login, definite};
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::elements::integer;
use crate::etcd::{CallError, EtcdClient, Found, Reads};
use crate::filler;
use crate::generator::Invocation;
use crate::objects::fields;
use crate::property::Datatype;
use crate::request_error::unanswered;

pub(super) struct EtcdConnector {
    pub(super) login: Login,
    pub(super) datatype: Datatype,
    pub(super) reads: Reads,
    /// How many conditions each write has. 0: it is no transaction.
    pub(super) conditions: usize,
    pub(super) long_values: bool,
}

struct KeyClient {
    etcd: EtcdClient,
    datatype: Datatype,
    reads: Reads,
    conditions: usize,
    long_values: bool,
    timeout: Duration,
    is_usable: bool,
}

/// The number of conditions in each write of `etcd-transactions`.
pub(super) const CONDITIONS: usize = 120;

impl Connector for EtcdConnector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let etcd =
                tokio::time::timeout(timeout, EtcdClient::log_in(address, &self.login)).await?;
            let etcd = etcd.map_err(std::io::Error::other)?;
            let EtcdConnector { datatype, reads, conditions, long_values, .. } = *self;
            let client = KeyClient {
                etcd,
                datatype,
                reads,
                conditions,
                long_values,
                timeout,
                is_usable: true,
            };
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
                    self.is_usable =
                        matches!(error, CallError::Refused { .. }) && !error.needs_login();
                    error
                }
                Err(_) => CallError::Lost("no reply in time".to_owned()),
            };
            let is_read = matches!(invocation.f.name(), "watch" | "read-at");
            unanswered(&invocation.f, why.to_string(), is_read || definite::in_etcd(&why))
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
        if let Some(pair) = invocation.cas() {
            let pair = pair.map(|it| it.to_string().into());
            return Ok((invocation.cas_result(self.etcd.compare_and_set(name, pair).await?), None));
        }
        if self.datatype == Datatype::Watch {
            return Ok((self.etcd.invoke_with_revisions(invocation).await?, None));
        }
        if let Some(owner) = fields::number(value, "owner") {
            return Ok((self.use_lock(invocation, owner).await?, None));
        }
        match (f, value) {
            (Function::Read, _) => Ok((self.read(&name, self.reads).await?.0, None)),
            (Function::ReadReplica, _) => {
                let (value, version) = self.read(&name, Reads::Serializable).await?;
                Ok((value, Some(version)))
            }
            (Function::Write, Value::Int(number)) => {
                let encode = if self.long_values { filler::fill } else { |it: i64| it.to_string() };
                let text: Bytes = encode(*number).into();
                if self.conditions == 0 {
                    self.etcd.set(&name, &text).await?;
                } else {
                    let revision =
                        self.etcd.set_all_if(&[], &[(name, text)], self.conditions).await?;
                    let why = "a condition that is always true failed";
                    revision.ok_or_else(|| CallError::Garbled(why.to_owned()))?;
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
            _ => Err(CallError::Unsent(format!("this client does not support {f}"))),
        }
    }

    async fn use_lock(&mut self, invocation: &Invocation, owner: i64) -> Result<Value, CallError> {
        let Invocation { f, key, value } = invocation;
        // Lease ids are global, and every connection must derive the same positive one.
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((key, owner));
        let lease = (hash >> 1).cast_signed().max(1);
        let seconds = fields::number(value, "lease_ms").unwrap_or(0).saturating_add(999) / 1000;
        match f {
            Function::Acquire => self.etcd.lock(key, lease, seconds).await.map(Value::Int),
            Function::Release => self.etcd.revoke(lease).await.map(Value::Bool),
            _ => self.etcd.renew(lease).await.map(Value::Bool),
        }
    }

    /// Returns what a key holds, and the revisions of that.
    async fn read(&mut self, key: &Bytes, reads: Reads) -> Result<(Value, String), CallError> {
        if self.datatype != Datatype::Set {
            let found = self.etcd.get(key, reads).await?;
            let version = found.as_ref().map_or(0, |found| found.revision).to_string();
            let decode = if self.long_values { filler::number } else { integer };
            return Ok((found.map_or(Value::Nil, |it| Value::Int(decode(&it.value))), version));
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
pub(super) async fn standing(member: SocketAddr, login: &Login) -> std::io::Result<Leadership> {
    let asked = async {
        // A login is slow and needs a quorum, and only some releases demand one for this request.
        match EtcdClient::connect(member).await?.standing().await {
            Err(error) if error.needs_login() => {
                EtcdClient::log_in(member, login).await?.standing().await
            }
            result => result,
        }
    };
    let (leads, revision) = asked.await.map_err(std::io::Error::other)?;
    Ok(Leadership::at(leads, revision.cast_unsigned()))
}

/// Returns once a member has applied all that the cluster had committed.
pub(super) async fn read_index(member: SocketAddr, login: &Login) -> Result<(), CallError> {
    EtcdClient::log_in(member, login)
        .await?
        .get(&"health".into(), Reads::Linearizable)
        .await
        .map(drop)
}
