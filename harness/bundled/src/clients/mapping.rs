//! The bundled store's client. Each datatype's [`RespMapping`] turns operations into RESP (Redis protocol) requests.
//! An error ends an operation as `fail` (no effect) or `info` (unknown effect). *Siblings* are concurrent values of a
//! key. A read returns them with a *causal context*, and a write that passes this context replaces those siblings.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use checker::Function;
use resp::Reply;
use workloads::client::{Answer, BoxFuture, Client, Completion, Connector};
use workloads::connection::Connection;
use workloads::request_error::{RequestError, classify, unexpected_reply};
use workloads::{Invocation, elements};

/// Converts the operations of one datatype to RESP requests. Each client has a clone of its own.
pub(super) trait RespMapping: Clone + Send + Sync + 'static {
    /// Executes `invocation`, and returns the value with its version, if it has one. An error names the request that
    /// failed, because that decides whether the operation may have taken effect.
    fn execute(
        &mut self,
        connection: &mut Connection,
        invocation: &Invocation,
    ) -> impl Future<Output = Result<Answer, FailedStep>> + Send;

    /// Returns the command that carries out `f` with the key as its only argument, if `f` is such a read.
    fn read_command(_f: &Function) -> Option<&'static str> {
        None
    }
}

/// The step of an operation that failed.
#[derive(Debug)]
pub(super) enum FailedStep {
    /// A read that precedes the write. If it fails, the operation had no effect.
    PriorRead(RequestError),
    /// The request that has the operation's effect.
    MainRequest(RequestError),
}

impl From<RequestError> for FailedStep {
    fn from(error: RequestError) -> FailedStep {
        FailedStep::MainRequest(error)
    }
}

pub(super) struct RespConnector<M>(pub(super) M);

struct RespClient<M> {
    connection: Connection,
    mapping: M,
}

impl<M: RespMapping> Connector for RespConnector<M> {
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn Client>>> {
        Box::pin(async move {
            let connection = Connection::open(address, timeout).await?;
            let client = RespClient { connection, mapping: self.0.clone() };
            Ok(Box::new(client) as Box<dyn Client>)
        })
    }
}

impl<M: RespMapping> Client for RespClient<M> {
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion> {
        Box::pin(async move {
            let (f, error) = match self.mapping.execute(&mut self.connection, invocation).await {
                Ok((value, version)) => return Completion::Ok(value, version),
                Err(FailedStep::PriorRead(error)) => (&Function::Read, error),
                Err(FailedStep::MainRequest(error)) => (&invocation.f, error),
            };
            if !error.can_continue() {
                self.connection.mark_unusable();
            }
            classify(f, &error)
        })
    }

    fn queue_read(&mut self, read: &Invocation) -> bool {
        let Some(command) = M::read_command(&read.f) else { return false };
        self.connection.queue_ahead(&[command, &read.key]);
        true
    }

    fn is_usable(&self) -> bool {
        self.connection.is_usable()
    }
}

/// Returns the error for an operation that the workload never generates. It is a `PriorRead`, as it had no effect.
pub(super) fn unsupported(f: &Function) -> FailedStep {
    let reply = format!("ERR this workload has no operation {f:?}");
    FailedStep::PriorRead(RequestError::Refused(reply))
}

/// Returns the command of [`read_replica`] for a replica read, and `ordinary` for an ordinary one.
pub(super) fn read_command(f: &Function, ordinary: &'static str) -> Option<&'static str> {
    match f {
        Function::Read => Some(ordinary),
        Function::ReadReplica => Some("KV.REPLICA"),
        _ => None,
    }
}

/// Reads the connected node's local copy of a key, without a quorum. Returns its values and their version.
pub(super) async fn read_replica(
    connection: &mut Connection,
    key: &str,
) -> Result<(Vec<Vec<u8>>, String), RequestError> {
    let reply = connection.request(&["KV.REPLICA", key]).await?;
    let (version, values) = parse_versioned(&reply).ok_or_else(|| unexpected_reply(&reply))?;
    Ok((values, String::from_utf8_lossy(&version).into_owned()))
}

/// Reads a key at its configured consistency level. Returns the causal context and all siblings.
pub(super) async fn read_siblings(
    connection: &mut Connection,
    key: &str,
) -> Result<(Vec<u8>, Vec<Vec<u8>>), FailedStep> {
    let reply = connection.request(&["KV.GET", key]).await.map_err(FailedStep::PriorRead)?;
    parse_versioned(&reply).ok_or_else(|| FailedStep::PriorRead(unexpected_reply(&reply)))
}

/// Parses `[version or context, [value…]]`; an empty list means that the key holds nothing.
pub(super) fn parse_versioned(reply: &Reply) -> Option<(Vec<u8>, Vec<Vec<u8>>)> {
    let Reply::Array(parts) = reply else { return None };
    match parts.as_slice() {
        [] => Some((Vec::new(), Vec::new())),
        [version, Reply::Array(values)] => {
            let values = values.iter().map(string_bytes).collect::<Option<_>>()?;
            Some((string_bytes(version)?, values))
        }
        _ => None,
    }
}

/// Returns the bytes of a string reply, an empty vector for nil, and `None` for any other reply.
fn string_bytes(reply: &Reply) -> Option<Vec<u8>> {
    match reply {
        Reply::Bulk(bytes) => Some(bytes.to_vec()),
        Reply::Simple(text) => Some(text.as_bytes().to_vec()),
        Reply::Nil => Some(Vec::new()),
        _ => None,
    }
}

/// Returns the distinct elements of all siblings, ascending.
pub(super) fn union_of_siblings(siblings: &[Vec<u8>]) -> BTreeSet<i64> {
    siblings.iter().flat_map(|text| elements::decode(text)).collect()
}

/// Sends a write with the causal `context` of an earlier read. Returns the context for the next write.
pub(super) async fn write_with_context(
    connection: &mut Connection,
    request: &[&[u8]],
    context: &[u8],
) -> Result<Vec<u8>, FailedStep> {
    let mut request = request.to_vec();
    if !context.is_empty() {
        request.extend([&b"CONTEXT"[..], context]);
    }
    match connection.request(&request).await? {
        Reply::Bulk(context) => Ok(context.to_vec()),
        Reply::Simple(_) => Ok(Vec::new()),
        other => Err(unexpected_reply(&other).into()),
    }
}
