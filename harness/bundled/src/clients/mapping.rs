//! Carries out operations as RESP requests on one connection.
//!
//! Each datatype has a [`RespMapping`], which defines the requests of an operation and how to read the
//! replies. Errors are handled alike for all workloads, by [`classify`].

use std::net::SocketAddr;
use std::time::Duration;

use checker::Function;
use resp::Reply;
use workloads::client::{Answer, BoxFuture, Client, Completion, Connector};
use workloads::connection::Connection;
use workloads::request_error::{RequestError, classify, garbled};
use workloads::{Invocation, elements};

/// Converts the operations of one datatype to RESP requests. Each client has a clone of its own.
pub(super) trait RespMapping: Clone + Send + Sync + 'static {
    /// Carries out `invocation`. An error says which [`FailedStep`] failed, because only some steps can
    /// have had an effect.
    fn speak<'a>(
        &'a mut self,
        connection: &'a mut Connection,
        invocation: &'a Invocation,
    ) -> impl Future<Output = Result<Answer, FailedStep>> + Send + 'a;
}

/// The step of an operation that failed.
#[derive(Debug)]
pub(super) enum FailedStep {
    /// A read that precedes the write. If it fails, the operation had no effect.
    Reading(RequestError),
    /// The request that has the operation's effect.
    Acting(RequestError),
}

impl From<RequestError> for FailedStep {
    fn from(trouble: RequestError) -> FailedStep {
        FailedStep::Acting(trouble)
    }
}

/// Opens clients that use the protocol `P`.
pub(super) struct RespConnector<P>(pub(super) P);

struct RespClient<P> {
    connection: Connection,
    protocol: P,
}

impl<P: RespMapping> Connector for RespConnector<P> {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn Client>>> {
        Box::pin(async move {
            let connection = Connection::open(address, timeout).await?;
            let client = RespClient { connection, protocol: self.0.clone() };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl<P: RespMapping> Client for RespClient<P> {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let (f, trouble) = match self.protocol.speak(&mut self.connection, invocation).await {
                Ok((value, version)) => return Completion::Ok(value, version),
                Err(FailedStep::Reading(trouble)) => (&Function::Read, trouble),
                Err(FailedStep::Acting(trouble)) => (&invocation.f, trouble),
            };
            if !trouble.can_continue() {
                self.connection.give_up();
            }
            classify(f, &trouble)
        })
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }
}

/// Returns the error for a function that the workload does not have, which only a bug can cause.
pub(super) fn unknown(f: &Function) -> FailedStep {
    FailedStep::Reading(RequestError::Refused(format!("ERR this workload has no operation {f:?}")))
}

/// Reads one node's own copy of a key: its values, and their version.
pub(super) async fn read_replica(
    connection: &mut Connection,
    key: &str,
) -> Result<(Vec<Vec<u8>>, String), RequestError> {
    let reply = connection.request(&["KV.REPLICA", key]).await?;
    let (version, values) = versioned(&reply).ok_or_else(|| garbled(&reply))?;
    Ok((values, String::from_utf8_lossy(&version).into_owned()))
}

/// Reads a key through a coordinator: the context, and every sibling.
pub(super) async fn read_siblings(
    connection: &mut Connection,
    key: &str,
) -> Result<(Vec<u8>, Vec<Vec<u8>>), FailedStep> {
    let reply = connection.request(&["KV.GET", key]).await.map_err(FailedStep::Reading)?;
    versioned(&reply).ok_or_else(|| FailedStep::Reading(garbled(&reply)))
}

/// Parses `[version or context, [value…]]`; an empty list means that the key holds nothing.
pub(super) fn versioned(reply: &Reply) -> Option<(Vec<u8>, Vec<Vec<u8>>)> {
    let Reply::Array(parts) = reply else { return None };
    match parts.as_slice() {
        [] => Some((Vec::new(), Vec::new())),
        [version, Reply::Array(values)] => {
            let values = values.iter().map(text).collect::<Option<_>>()?;
            Some((text(version)?, values))
        }
        _ => None,
    }
}

/// Returns the bytes of a string reply; none for nil.
fn text(reply: &Reply) -> Option<Vec<u8>> {
    match reply {
        Reply::Bulk(bytes) => Some(bytes.to_vec()),
        Reply::Simple(text) => Some(text.as_bytes().to_vec()),
        Reply::Nil => Some(Vec::new()),
        _ => None,
    }
}

/// Returns the distinct elements of all siblings, ascending.
pub(super) fn union(siblings: &[Vec<u8>]) -> std::collections::BTreeSet<i64> {
    siblings.iter().flat_map(|text| elements::decode(text)).collect()
}
