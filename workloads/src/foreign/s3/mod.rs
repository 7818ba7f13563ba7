//! Clients of S3 servers, which keep a register in one object, and a set in one object per element.
//!
//! | operation | register | set |
//! |---|---|---|
//! | `read` | `GetObject` | `ListObjectsV2` of `KEY/` |
//! | `write`, `add` | `PutObject` | `PutObject` of `KEY/ELEMENT` |
//! | `cas` | `GetObject`, then `PutObject` with `If-Match` | |
//! | `delete` | `DeleteObject` | |
//!
//! S3 cannot read one replica, so `read-replica` is declined, and the harness sends a `read` instead.
//!
//! A `cas` is a mismatch only if it has read another value. A failed precondition shows only that the
//! ETag has changed, so it is a definite error.

mod bucket;
mod signature;

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use checker::{Function, Value};
use http::header::ETAG;
use http::{HeaderValue, Response};

use self::bucket::{Bucket, Error};
use super::command::BrokenClient;
use super::{Login, definite};
use crate::client::{BoxFuture, Client, Completion, Connecting, Connector};
use crate::elements::integer;
use crate::filler;
use crate::generator::Invocation;
use crate::request_error::unanswered;

/// Error 10 of the client protocol, "not supported", makes the harness fall back to ordinary reads.
const NO_LOCAL_READS: &str = "error 10: S3 has no local reads";

const PRECONDITION_FAILED: &str = "PreconditionFailed";

#[derive(Clone)]
pub(super) struct S3Connector {
    pub(super) login: Login,
    pub(super) has_sets: bool,
    pub(super) long_values: bool,
}

struct S3Client {
    bucket: Bucket,
    options: S3Connector,
    timeout: Duration,
    is_usable: bool,
    broken: Option<BrokenClient>,
}

impl Connector for S3Connector {
    fn connect(&self, address: SocketAddr, timeout: Duration) -> Connecting<'_> {
        Box::pin(async move {
            let bucket =
                tokio::time::timeout(timeout, Bucket::connect(address, &self.login)).await??;
            let client =
                S3Client { bucket, options: self.clone(), timeout, is_usable: true, broken: None };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl Client for S3Client {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            if invocation.f == Function::ReadReplica {
                return Completion::Fail(NO_LOCAL_READS.to_owned());
            }
            let updates_before = self.bucket.updates_sent;
            let error = match tokio::time::timeout(self.timeout, self.execute(invocation)).await {
                Ok(Ok(value)) => return Completion::Ok(value, None),
                Ok(Err(error)) => error,
                Err(_) => Error::Other("no reply in time".to_owned()),
            };
            if let Error::Refused { status: 300..400, .. } = error {
                self.broken =
                    Some(BrokenClient::new("s3", format!("cannot follow a redirection: {error}")));
            }
            // A final read is retried only if its client has become unusable.
            self.is_usable = error.code() == PRECONDITION_FAILED;
            let is_unsent = self.bucket.updates_sent == updates_before;
            unanswered(&invocation.f, error.to_string(), is_unsent || definite::in_s3(error.code()))
        })
    }

    fn is_usable(&self) -> bool {
        self.is_usable
    }

    fn fatal_error(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }
}

impl S3Client {
    async fn execute(&mut self, invocation: &Invocation) -> Result<Value, Error> {
        let Invocation { f, key, value } = invocation;
        if let Some([from, to]) = invocation.cas() {
            return Ok(invocation.cas_result(self.compare_and_set(key, from, to).await?));
        }
        match (f, value) {
            (Function::Read, _) => return self.read(key).await,
            (Function::Write, Value::Int(number)) => {
                let body = self.encode(*number);
                self.bucket.put(key, body, None).await?;
            }
            (Function::Add, Value::Int(element)) => {
                self.bucket.put(&format!("{key}/{element}"), element.to_string(), None).await?;
            }
            (Function::Delete, _) => self.bucket.delete(key).await?,
            _ => return Err(Error::Other(format!("this client does not support {f}"))),
        }
        Ok(value.clone())
    }

    async fn read(&mut self, key: &str) -> Result<Value, Error> {
        if !self.options.has_sets {
            let object = self.bucket.get(key).await?;
            return Ok(object.map_or(Value::Nil, |it| Value::Int(self.decode(it.body()))));
        }
        let entries = self.bucket.list(key).await?;
        // An object contains its own name. A crash can keep the name and lose the content.
        let intact = entries.iter().filter(|it| it.size.is_none_or(|size| size == it.name.len()));
        let mut elements: Vec<i64> = intact.map(|it| integer(it.name.as_bytes())).collect();
        elements.sort_unstable();
        Ok(Value::Set(elements))
    }

    async fn compare_and_set(&mut self, key: &str, from: i64, to: i64) -> Result<bool, Error> {
        let object = self.bucket.get(key).await?;
        let Some(object) = object.filter(|it| self.decode(it.body()) == from) else {
            return Ok(false);
        };
        let body = self.encode(to);
        self.bucket.put(key, body, Some(etag_of(&object)?)).await?;
        Ok(true)
    }

    fn encode(&self, number: i64) -> String {
        if self.options.long_values { filler::fill(number) } else { number.to_string() }
    }

    fn decode(&self, body: &[u8]) -> i64 {
        if self.options.long_values { filler::number(body) } else { integer(body) }
    }
}

fn etag_of(object: &Response<Bytes>) -> Result<&HeaderValue, Error> {
    object.headers().get(ETAG).ok_or_else(|| Error::unexpected("an object without an ETag"))
}

pub(super) async fn prepare(server: SocketAddr, login: &Login) -> io::Result<()> {
    Bucket::connect(server, login).await?.create().await.map_err(io::Error::other)
}

/// Returns why the server cannot compare-and-set, if it cannot.
pub(super) async fn probe_cas(
    server: SocketAddr,
    login: &Login,
) -> io::Result<Option<&'static str>> {
    probe_if_match(&mut Bucket::connect(server, login).await?).await.map_err(io::Error::other)
}

async fn probe_if_match(bucket: &mut Bucket) -> Result<Option<&'static str>, Error> {
    // No workload has this key, because it names no keyspace.
    const KEY: &str = "if-match-probe";
    bucket.put(KEY, KEY.to_owned(), None).await?;
    let object = bucket.get(KEY).await?;
    let object = object.ok_or_else(|| Error::unexpected("a new object is missing"))?;
    // The object never had this ETag. Accepting an outdated one is a violation, which the run must find.
    let wrong_etag = HeaderValue::from_static("\"00000000000000000000000000000000\"");
    match bucket.put(KEY, KEY.to_owned(), Some(&wrong_etag)).await {
        Ok(()) => return Ok(Some("it ignores If-Match, and accepted a PUT with a wrong ETag")),
        Err(Error::Refused { status: 501, .. }) => {
            return Ok(Some("it answers a PUT with If-Match with 501 Not Implemented"));
        }
        Err(Error::Refused { status: 412, .. }) => {}
        Err(error) => return Err(error),
    }
    match bucket.put(KEY, KEY.to_owned(), Some(etag_of(&object)?)).await {
        Err(Error::Refused { status: 412, .. }) => {
            Ok(Some("it refused a PUT with the object's current ETag in If-Match"))
        }
        result => result.map(|()| None),
    }
}
