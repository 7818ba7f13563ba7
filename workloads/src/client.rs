//! Carries out invocations against one node and reports how they ended.

use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use checker::Value;

use crate::foreign::command::BrokenClient;
use crate::generator::Invocation;

/// A future that may move between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The result of [`Connector::connect`].
pub(crate) type Connecting<'a> = BoxFuture<'a, std::io::Result<Box<dyn Client>>>;

/// A reply, and for a replica read its version.
pub type Answer = (Value, Option<String>);

/// How an invocation ended.
#[derive(Clone, Debug, PartialEq)]
pub enum Completion {
    /// The operation happened. Contains the reply, and for a replica read its version.
    Ok(Value, Option<String>),
    /// The operation did not happen and never will, for this reason.
    Fail(String),
    /// The operation may have happened, or may still happen, for this reason.
    Info(String),
}

/// A connection to one node, which carries out one operation at a time.
///
/// To abandon an operation, the harness drops its future and then the client, which should close its
/// connection at once.
pub trait Client: Send {
    /// Carries out `invocation`, within the timeout that the client was opened with.
    fn invoke<'a>(&'a mut self, invocation: &'a Invocation) -> BoxFuture<'a, Completion>;

    /// Queues a read for pipelining, if the client can: the next [`Client::invoke`] sends it. This call must not
    /// send anything. *Returns* whether the read is queued.
    ///
    /// The caller then invokes the queued reads in order, while the client is usable. Each waits for its own reply,
    /// with the full timeout.
    fn queue_read(&mut self, _read: &Invocation) -> bool {
        false
    }

    /// Whether the connection can carry another operation. False once a reply is missing or the
    /// connection is lost, whatever the outcome of the operation: a read that timed out is a
    /// `Fail`, but its late reply must never answer the next request.
    fn is_usable(&self) -> bool;

    /// Whether the node takes no writes now, so that another one should be used.
    fn should_switch_node(&self) -> bool {
        false
    }

    /// Whether the client stays with a replica, and should be given only reads.
    fn is_read_only(&self) -> bool {
        false
    }

    /// Returns why the client itself has failed, so that the run cannot continue.
    fn fatal_error(&self) -> Option<&BrokenClient> {
        None
    }
}

/// Opens clients for a workload.
pub trait Connector: Send + Sync {
    /// Connects to the node at `address`. `timeout` limits connecting, and each operation.
    fn connect(
        &self,
        address: SocketAddr,
        timeout: Duration,
    ) -> BoxFuture<'_, std::io::Result<Box<dyn Client>>>;

    /// Returns another connector for operations that will be abandoned, if dropping one of this
    /// connector's clients may leave its connection open, as in a shared process or a pool.
    fn for_abandoning(&self) -> Option<Arc<dyn Connector>> {
        None
    }
}
