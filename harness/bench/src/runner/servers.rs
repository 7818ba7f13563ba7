//! Chooses the servers to which a benchmark's load generator connects: every node, or only the current primary.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use cluster::tasks::join_all;
use futures_util::FutureExt as _;
use futures_util::future::select_ok;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use workloads::bench::BenchProtocol;

use super::CONNECT_TIMEOUT;

/// How long the result of a search for the primary is cached for all connections.
const SEARCH_AGE_MAX: Duration = Duration::from_millis(50);
/// How long a search for a new primary waits for nodes that do not answer.
const SEARCH_TIMEOUT: Duration = Duration::from_millis(500);

/// The servers under test.
pub struct Servers {
    /// The name and client address of each node.
    pub nodes: Vec<(String, SocketAddr)>,
    /// Whether to send no requests to nodes that report being a replica of a primary.
    pub avoids_replicas: bool,
}

/// The destination of a connection.
#[derive(Clone)]
pub(super) enum Server {
    Node {
        name: String,
        address: SocketAddr,
    },
    /// Each new connection looks for the primary, and so follows a failover.
    Primary(Rc<Primary>),
}

pub(super) struct Primary {
    protocol: BenchProtocol,
    candidates: Vec<SocketAddr>,
    last_search: Mutex<(Instant, Option<SocketAddr>)>,
}

impl Servers {
    /// Returns the servers to connect to. With `avoids_replicas`, replicas are left out. If one node remains, it is the
    /// primary, and connections follow its failovers. If none remains, all nodes are returned, and requests will fail.
    pub(super) async fn select(&self, protocol: &BenchProtocol) -> Vec<Server> {
        let mut nodes = self.nodes.clone();
        if self.avoids_replicas && nodes.len() > 1 {
            let queries = nodes.iter().map(async |(_, address)| {
                let is_replica = timeout(CONNECT_TIMEOUT, protocol.is_replica(*address)).await;
                matches!(is_replica, Ok(Ok(true)))
            });
            let mut is_replica_by_node = join_all(queries).await.into_iter();
            nodes.retain(|_| is_replica_by_node.next() == Some(false));
            match nodes[..] {
                [] => nodes.clone_from(&self.nodes),
                [(_, address)] => {
                    return vec![Server::Primary(Rc::new(Primary {
                        protocol: protocol.clone(),
                        candidates: self.nodes.iter().map(|(_, address)| *address).collect(),
                        last_search: Mutex::new((Instant::now(), Some(address))),
                    }))];
                }
                _ => {}
            }
        }
        nodes.into_iter().map(|(name, address)| Server::Node { name, address }).collect()
    }
}

impl Server {
    pub(super) fn name(&self) -> &str {
        match self {
            Server::Node { name, .. } => name,
            Server::Primary(_) => "the primary",
        }
    }

    pub(super) async fn cached_address(&self) -> io::Result<SocketAddr> {
        match self {
            Server::Node { address, .. } => Ok(*address),
            Server::Primary(primary) => {
                let (_, address) = *primary.last_search.lock().await;
                address.ok_or_else(|| io::Error::other("no node is the primary"))
            }
        }
    }

    /// Returns the address to reconnect to. Searches for the primary again if the cached result is too old.
    pub(super) async fn resolve_address(&self) -> io::Result<SocketAddr> {
        if let Server::Primary(primary) = self {
            let mut last_search = primary.last_search.lock().await;
            let (searched_at, _) = *last_search;
            if searched_at.elapsed() > SEARCH_AGE_MAX {
                let address = timeout(SEARCH_TIMEOUT, primary.search()).await.ok().flatten();
                *last_search = (Instant::now(), address);
            }
        }
        self.cached_address().await
    }
}

impl Primary {
    async fn search(&self) -> Option<SocketAddr> {
        let queries = self.candidates.iter().map(|&address| {
            let is_replica = self.protocol.is_replica(address);
            let if_primary = move |reply| matches!(reply, Ok(false)).then_some(address).ok_or(());
            is_replica.map(if_primary).boxed_local()
        });
        select_ok(queries).await.ok().map(|(address, _)| address)
    }
}
