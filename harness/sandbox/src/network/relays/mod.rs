//! The network of a run on machines without namespaces: nodes on loopback, with a relay for each
//! directed pair.
//!
//! ```text
//!                 n1                                        n2
//!   127.x.y.1:7000, :7001                     127.x.y.2:7000, :7001
//!                 └─ dials 127.x.y.2:7002 ─▶ relay ─▶ dials ─┘
//! ```
//!
//! Instead of the peer address of n2, n1 is given that of a *door*, behind which a relay forwards
//! bytes to where n2 really listens. Each directed pair of nodes has its own door, because a
//! connection does not show which node opened it. Clients connect to nodes directly, and are never
//! cut off.
//!
//! **A cut looks like dropped packets.** What a node sends meanwhile is held back, and arrives in
//! order after healing, as TCP would retransmit it. Connections are not reset, and the end of a
//! connection is not forwarded. A new connection gets no answer while either direction is cut.
//!
//! **Differences from real packets.** The kernel accepts a connection before the relay sees it, so
//! during a cut connecting succeeds, and then nothing arrives. A connection to a dead node is
//! closed at once instead of refused. After healing, no retransmission timeout has to pass. Nodes
//! that bypass their configuration and connect to each other's real address are not affected by
//! cuts.
//!
//! **Evidence.** Each link counts how often it held something back: a chunk, an end, or a new
//! connection. This is less than the number of packets a filter would have dropped, because what is
//! held back is not sent again.
//!
//! All relays run on one thread with its own runtime, so that clients of the harness do not delay
//! them, and end with [`Relays`]. Nothing outside this process is changed.
//!
//! **Impaired links** can be delayed, lossy or slow. Impairments that TCP hides from nodes are
//! refused before the run (`bad_links`).

mod bad_links;
mod block;
mod connection;
mod gates;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use rustix::process::{Resource, getrlimit};
use thiserror::Error;
use tokio::sync::oneshot;

use crate::network::fabric::LinkCounters;
use crate::network::grudge::Grudge;
use crate::network::impairment::Impairment;
use crate::seed::Seed;
use bad_links::BadLinks;
pub use bad_links::ensure_supported;
use block::{Block, Claimed};
use gates::{Gates, Pair};

/// Pause after a connection could not be accepted, most likely for lack of file descriptors, so
/// that some can be closed.
const BREATH: Duration = Duration::from_millis(20);

/// Open files of each link: the listener, and both ends of a connection.
const FILES_OF_LINK: usize = 3;
/// Open files for clients, logs, and connections made during a cut.
const FILES_BESIDE: usize = 300;

/// Why relays could not be started or changed.
#[derive(Debug, Error)]
pub enum RelayError {
    /// There are no free addresses on loopback.
    #[error(
        "failed to find free addresses on loopback (127.0.0.0/8): {0}\n  remedy: `schism \
         doctor` checks whether there are any"
    )]
    Addresses(#[source] io::Error),
    /// The relays need more open files than this process may have.
    #[error(
        "failed to open relays between {nodes} nodes: they take {needed} open files, and {allowed} are \
         allowed\n  remedy: `ulimit -n {needed}`, or fewer nodes"
    )]
    Files {
        /// Number of nodes.
        nodes: usize,
        /// Number of open files they need.
        needed: usize,
        /// Number of open files allowed.
        allowed: usize,
    },
    /// The thread of the relays could not be started.
    #[error("failed to start the relays between the nodes: {0}")]
    Thread(#[source] io::Error),
    /// A cut or an impairment names a node that the network does not have.
    #[error("failed to change the links of {0}: no such node in this network")]
    NoSuchNode(String),
    /// An impairment that has no effect on streams of bytes.
    #[error(
        "failed to impair links: relays carry bytes, and cannot {0} packets\n  remedy: leave \
         `{0}` out, or run in namespaces (`schism doctor` says what they need)"
    )]
    Unseen(&'static str),
}

#[derive(Debug, Default)]
struct Links {
    gates: Gates,
    bad: BadLinks,
}

/// The relays between the nodes of a run. Dropping them closes every connection they carry.
#[derive(Debug)]
pub struct Relays {
    numbers: BTreeMap<String, u8>,
    block: Block,
    seed: Seed,
    links: Arc<Links>,
    /// Ends the thread when it is dropped; `None` once that has happened.
    life: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
    /// A listener that keeps other runs from using these addresses.
    _claim: TcpListener,
}

impl Relays {
    /// Finds addresses for these nodes, and starts the relays between them. What impaired links
    /// lose is drawn from `seed`.
    ///
    /// *Requires*: names without duplicates, and at most `NODES_MAX` of them.
    pub fn build(nodes: &[String], seed: Seed) -> Result<Relays, RelayError> {
        assert!(
            nodes.len() <= crate::network::NODES_MAX,
            "relays support at most NODES_MAX nodes, not {}",
            nodes.len()
        );
        let numbers: BTreeMap<String, u8> = nodes.iter().cloned().zip(1..).collect();
        assert_eq!(numbers.len(), nodes.len(), "node names must be unique: {nodes:?}");
        require_files(nodes.len(), files_allowed())?;
        let Claimed { block, doors, claim } =
            Block::claim(nodes.len() as u8).map_err(RelayError::Addresses)?;
        let links = Arc::new(Links::default());
        let life = start(block, doors, &links).map_err(RelayError::Thread)?;
        Ok(Relays { numbers, block, seed, links, life: Some(life), _claim: claim })
    }

    /// Returns the address where a node listens for clients.
    ///
    /// *Panics* if the relays were built without this node, as do all methods that take a node.
    pub fn client(&self, node: &str) -> SocketAddr {
        self.block.client(self.number(node))
    }

    /// Returns the address at which `seen_by` reaches `node`: a door, or for the node itself where
    /// it listens.
    pub fn peer(&self, node: &str, seen_by: &str) -> SocketAddr {
        let pair = Pair { from: self.number(seen_by), to: self.number(node) };
        if pair.from == pair.to { self.block.peer(pair.to) } else { self.block.door(pair) }
    }

    fn number(&self, node: &str) -> u8 {
        *self.numbers.get(node).expect("a plan names only nodes of its own cluster")
    }

    /// Replaces all cuts by those of `grudge` atomically: when this returns, no byte passes a cut
    /// link.
    ///
    /// An empty partition heals. After an error the previous cuts are in force.
    pub fn set_cut(&self, grudge: &Grudge) -> Result<(), RelayError> {
        let pairs = grudge.pairs().map(|(from, to)| self.pair(from, to));
        self.links.gates.set_shut(pairs.collect::<Result<BTreeSet<_>, _>>()?);
        Ok(())
    }

    /// Replaces all impairments by these, each for the link `(from, to)`.
    ///
    /// *Requires*: valid impairments. If relays cannot produce one, an error is returned and
    /// nothing changes.
    pub fn set_impairments(
        &self,
        impairments: &BTreeMap<(String, String), Impairment>,
    ) -> Result<(), RelayError> {
        let read = |((from, to), how): (&(String, String), &Impairment)| {
            ensure_supported(how)?;
            Ok((self.pair(from, to)?, *how))
        };
        let impairments = impairments.iter().map(read).collect::<Result<_, RelayError>>()?;
        self.links.bad.set(impairments, |pair| {
            let (from, to) = self.named(pair);
            self.seed.stream(&format!("link/{from}/{to}"))
        });
        Ok(())
    }

    fn pair(&self, from: &str, to: &str) -> Result<Pair, RelayError> {
        let find = |node: &str| {
            let number = self.numbers.get(node).copied();
            number.ok_or_else(|| RelayError::NoSuchNode(node.to_owned()))
        };
        Ok(Pair { from: find(from)?, to: find(to)? })
    }

    /// Returns how often something was held back since the start, for each pair `(from, to)` where
    /// that happened.
    pub fn dropped(&self) -> BTreeMap<(String, String), u64> {
        let held = self.links.gates.held().into_iter();
        held.map(|(pair, count)| (self.named(pair), count)).collect()
    }

    /// Returns what impaired links have carried since the start, for each pair `(from, to)` that
    /// was ever impaired.
    pub fn carried(&self) -> BTreeMap<(String, String), LinkCounters> {
        let carried = self.links.bad.carried().into_iter();
        carried.map(|(pair, carried)| (self.named(pair), carried)).collect()
    }

    fn named(&self, pair: Pair) -> (String, String) {
        let name = |number: u8| {
            let named = self.numbers.iter().find(|(_, it)| **it == number);
            named.expect("pairs are made from names, which are never removed").0.clone()
        };
        (name(pair.from), name(pair.to))
    }
}

impl Drop for Relays {
    fn drop(&mut self) {
        if let Some((end, thread)) = self.life.take() {
            drop(end);
            // If a relay panicked, the panic was already reported and ended only that relay.
            let _ = thread.join();
        }
    }
}

/// Returns an error if the process may not open enough files. Otherwise some links would never
/// work, without an error message.
fn require_files(nodes: usize, allowed: Option<usize>) -> Result<(), RelayError> {
    let links = nodes * nodes.saturating_sub(1);
    let needed = links * FILES_OF_LINK + FILES_BESIDE;
    match allowed {
        Some(allowed) if allowed < needed => Err(RelayError::Files { nodes, needed, allowed }),
        _ => Ok(()),
    }
}

/// Returns how many files this process may have open, or `None` if there is no limit.
fn files_allowed() -> Option<usize> {
    getrlimit(Resource::Nofile).current?.try_into().ok()
}

/// Starts the thread of all relays, which ends when the returned sender is dropped.
fn start(
    block: Block,
    doors: Vec<(Pair, TcpListener)>,
    links: &Arc<Links>,
) -> io::Result<(oneshot::Sender<()>, JoinHandle<()>)> {
    let (end, ended) = oneshot::channel::<()>();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    for (pair, door) in doors {
        door.set_nonblocking(true)?;
        let _inside = runtime.enter();
        let door = tokio::net::TcpListener::from_std(door)?;
        runtime.spawn(attend(door, block.peer(pair.to), pair, links.clone()));
    }
    let work = move || drop(runtime.block_on(ended));
    let thread = std::thread::Builder::new().name("relays".into()).spawn(work)?;
    Ok((end, thread))
}

async fn attend(door: tokio::net::TcpListener, target: SocketAddr, link: Pair, links: Arc<Links>) {
    loop {
        match door.accept().await {
            Ok((dialler, _)) => {
                tokio::spawn(connection::carry(dialler, target, link, links.clone()));
            }
            Err(_) => tokio::time::sleep(BREATH).await,
        }
    }
}

#[cfg(test)]
mod tests;
