//! The client port of a node: accepts connections, decodes commands for a [`Service`], and sends
//! its replies.
//!
//! Each connection has one task. Its requests run concurrently only where that cannot change
//! their order (see `batch`). Replies are sent in the order of the requests, and the
//! replies to requests that arrived together are sent together. When the node shuts down, each
//! connection finishes the requests it has read, answers them, and closes. All connections share
//! one memory budget (see `budget`).
//!
//! Data flow: `accept -> permit -> TLS -> login -> (read -> (decode -> batch)* -> execute -> encode)* -> flush`.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use resp::{Protocol, Reply};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;

use crate::client::command::Command;
use crate::config;

mod access;
mod account;
mod batch;
mod budget;
mod connection;
mod rights;
mod room;
mod session;
mod socket;
mod users;

pub(crate) use access::Access;
pub(crate) use account::Reservation;
pub use batch::Sequencing;
pub(crate) use budget::Budget;

use account::{ACCOUNT, Account};
use connection::Connection;
use session::Session;
use socket::Socket;

/// Executes the commands of clients.
pub trait Service: Send + Sync + 'static {
    /// Executes independent commands concurrently, and returns a reply for each, in their order.
    /// The commands continue even if the client disconnects.
    fn execute(&self, commands: Vec<Command>) -> impl Future<Output = Vec<Reply>> + Send;

    /// How `command` is ordered among the pipelined commands on other keys.
    fn sequencing(&self, command: &Command) -> Sequencing {
        let _ = command;
        Sequencing::Unordered
    }

    /// Called for each request that was refused as invalid, with the error sent to its client.
    fn refused(&self, error: &str) {
        let _ = error;
    }

    /// The error for `PING` and all commands except `INFO`, `CONFIG GET` and `TIME`, if the service
    /// has stopped working.
    fn outage(&self) -> Option<String> {
        None
    }
}

/// Limits on connections and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The number of concurrent connections; further ones get an error and are closed.
    pub connections: usize,
    /// Limits on the size of one request.
    pub request: resp::Limits,
    /// How long connections may take to finish their requests when the node shuts down.
    pub drain: Duration,
    /// The memory for the requests and replies of all connections together.
    pub memory_bytes: usize,
    /// How many commands of one connection run concurrently; at most 64 do.
    pub window: usize,
}

impl Limits {
    /// The limits of a node with this configuration.
    pub(crate) fn configured(config: &config::Limits) -> Limits {
        let limits = Limits::fitting_file_limit();
        // The replies to a pipeline must fit into the budget even if all values are of full size.
        let window =
            (config.client_bytes / Limits::memory_bytes_min(config)).clamp(1, limits.window);
        // A value within `pair-bytes` gets a reply, even if it is too long to replicate.
        let bulk_bytes =
            config.pair_bytes.clamp(limits.request.bulk_bytes, limits.request.total_bytes);
        let request = resp::Limits { bulk_bytes, ..limits.request };
        Limits { memory_bytes: config.client_bytes, window, request, ..limits }
    }

    /// The memory with which one client can write and read the largest value.
    pub(crate) fn memory_bytes_min(config: &config::Limits) -> usize {
        4 * config.pair_bytes.clamp(1, resp::Limits::default().bulk_bytes)
    }
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            connections: 10_000,
            request: resp::Limits::default(),
            drain: Duration::from_secs(5),
            memory_bytes: config::Limits::default().client_bytes,
            window: batch::COMMANDS_MAX,
        }
    }
}

/// The pause after `accept` has failed, as it does when file descriptors run out.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);
/// How long an evicted connection may take to close.
const EVICTION_TIMEOUT: Duration = Duration::from_millis(200);

/// Serves clients until `shutdown` is ready. Then returns when every connection has drained, or
/// after `limits.drain`.
pub async fn serve<S: Service>(
    listener: TcpListener,
    service: Arc<S>,
    limits: Limits,
    shutdown: impl Future<Output = ()> + Send,
) {
    let budget = Arc::new(Budget::new(limits.memory_bytes));
    serve_within(budget, Arc::default(), listener, service, limits, shutdown).await;
}

/// [`serve`] with TLS and users, and with a budget whose metrics the caller can read.
pub(crate) async fn serve_within<S: Service>(
    budget: Arc<Budget>,
    access: Arc<Access>,
    listener: TcpListener,
    service: Arc<S>,
    limits: Limits,
    shutdown: impl Future<Output = ()> + Send,
) {
    let permits = Arc::new(Semaphore::new(limits.connections));
    let (stop, stopped) = watch::channel(false);
    let mut connections = JoinSet::new();
    let mut next_id = 1;
    tokio::pin!(shutdown);
    loop {
        tokio::select! {
            biased;
            () = &mut shutdown => break,
            Some(_) = connections.join_next() => {}
            accepted = accept(&listener) => {
                let Some((stream, peer)) = accepted else { continue };
                let Some(permit) = acquire(&permits, &access).await else {
                    connections.spawn(refuse(stream));
                    continue;
                };
                let account = Arc::new(Account::new(next_id, budget.clone()));
                let session = Session::new(next_id, peer, access.anonymous);
                next_id += 1;
                let (service, access, mut stopped) = (service.clone(), access.clone(), stopped.clone());
                connections.spawn(async move {
                    let accepted = tokio::select! {
                        biased;
                        accepted = access.accept(stream, peer.ip()) => accepted,
                        _ = stopped.wait_for(|stopped| *stopped) => return,
                    };
                    let (stream, ticket) = match accepted {
                        Ok(accepted) => accepted,
                        Err(error) => return tracing::debug!(%peer, %error, "a handshake failed"),
                    };
                    let socket = Socket::new(stream, &limits, account.clone());
                    let connection = Connection { socket, session, limits, access, ticket };
                    ACCOUNT.scope(account, connection.run(service, stopped)).await;
                    drop(permit);
                });
                // A node that is short of CPU time must finish requests before it takes more connections.
                tokio::task::yield_now().await;
            }
        }
    }
    drop(listener);
    stop.send_replace(true);
    let drained = async { while connections.join_next().await.is_some() {} };
    if tokio::time::timeout(limits.drain, drained).await.is_err() {
        tracing::warn!("closing connections that did not drain in time");
    }
}

/// Returns the permit for a new connection, if necessary that of one that has not logged in.
async fn acquire(permits: &Arc<Semaphore>, access: &Access) -> Option<OwnedSemaphorePermit> {
    let free = permits.clone().try_acquire_owned().ok();
    if free.is_some() || !access.lobby.evict() {
        return free;
    }
    // The evicted connection keeps its permit if it logs in at this moment.
    tokio::time::timeout(EVICTION_TIMEOUT, permits.clone().acquire_owned()).await.ok()?.ok()
}

async fn accept(listener: &TcpListener) -> Option<(TcpStream, SocketAddr)> {
    match listener.accept().await {
        Ok(accepted) => Some(accepted),
        Err(error) => {
            tracing::warn!(%error, "failed to accept a connection");
            tokio::time::sleep(ACCEPT_PAUSE).await;
            None
        }
    }
}

/// Tells a client that the limit of connections is reached. One small write either fits into the
/// socket's buffer, or fails because the client has disconnected.
async fn refuse(mut stream: TcpStream) {
    let mut out = BytesMut::new();
    let full = Reply::Error("ERR max number of clients reached".to_owned());
    full.encode(Protocol::Resp2, &mut out);
    let told: io::Result<()> = stream.write_all(&out).await;
    tracing::debug!(?told, "refused a connection over the limit");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn at_the_limit_a_new_connection_displaces_only_one_that_has_not_logged_in() {
        let (permits, access) = (Arc::new(Semaphore::new(1)), Access::default());
        let permit = acquire(&permits, &access).await.unwrap();
        let ticket = access.lobby.enter([10, 0, 0, 1].into());
        tokio::spawn(async move {
            ticket.limit(Box::pin(std::future::pending::<()>())).await.unwrap_err();
            drop(permit);
        });
        let _logged_in = acquire(&permits, &access).await.unwrap();
        assert!(acquire(&permits, &access).await.is_none());
    }
}
