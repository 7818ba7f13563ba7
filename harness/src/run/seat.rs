//! The connection of a worker: which node it uses, and when it changes to another.
//!
//! A worker has a list of nodes, one of which is its *home*. After a lost connection it reconnects
//! to its home, and if connecting fails, it tries the next node of the list. While connected to
//! another node, it tries its home again after a while. Otherwise each kill would move more load to
//! the nodes that were never killed, and a restarted node would get no requests. If a node takes no
//! writes, because another one leads, the next node becomes the home.
//!
//! A failed connection attempt is not an operation: no request reached the store, so nothing is
//! recorded. The pause between attempts grows with each failure, also if a node accepts connections
//! but then closes them. So a dead cluster costs no processor time and does not fill the history.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;
use workloads::{BrokenClient, Client, Connector};

const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(200);
/// How long a worker uses another node before it tries its home again.
const AWAY_MAX: Duration = Duration::from_secs(1);

/// Name and client address of a node.
pub type Node = (String, SocketAddr);

/// The connection of a worker to one of its nodes.
pub struct Seat {
    nodes: Vec<Node>,
    home: usize,
    at: usize,
    /// When the home node was first found to be unreachable.
    away: Option<Instant>,
    /// How long to wait before the next connection attempt. Reset when an operation leaves its
    /// connection usable.
    pause: Duration,
    connector: Arc<dyn Connector>,
    timeout: Duration,
    client: Option<Box<dyn Client>>,
    broken: Option<BrokenClient>,
    /// The nodes whose clients a scenario has paused.
    pub(super) paused: Option<watch::Receiver<BTreeSet<String>>>,
}

impl Seat {
    /// Creates a seat whose home is the node at index `home` modulo the number of nodes.
    ///
    /// *Panics* if `nodes` is empty.
    pub fn new(
        nodes: Vec<Node>,
        home: usize,
        connector: Arc<dyn Connector>,
        timeout: Duration,
    ) -> Seat {
        assert!(!nodes.is_empty(), "a worker needs at least one node");
        let home = home % nodes.len();
        let (away, pause, client, broken) = (None, Duration::ZERO, None, None);
        Seat {
            nodes,
            home,
            at: home,
            away,
            pause,
            connector,
            timeout,
            client,
            broken,
            paused: None,
        }
    }

    /// Waits while the clients of the current node are paused.
    pub(super) async fn await_resumed(&mut self) {
        if let Some(paused) = &mut self.paused {
            // An error means that the run has ended.
            let _ = paused.wait_for(|nodes| !nodes.contains(&self.nodes[self.at].0)).await;
        }
    }

    /// Returns why clients cannot be opened on any node, because they have failed themselves.
    pub(crate) fn broken(&self) -> Option<&BrokenClient> {
        self.broken.as_ref()
    }

    /// Returns a usable connection, opened if necessary, and the name of its node. Returns `None`
    /// if `stop` became true first, or if the clients are broken.
    pub async fn client(
        &mut self,
        stop: &mut watch::Receiver<bool>,
    ) -> Option<(&str, &mut dyn Client)> {
        self.return_home_if_needed();
        while self.client.is_none() && self.broken.is_none() {
            tokio::select! {
                biased;
                () = stopped(stop) => return None,
                () = self.connect_or_advance() => {}
            }
        }
        self.client.is_some().then(|| self.connected())
    }

    /// Returns the connection that [`Seat::client`] returned last, and the name of its node.
    ///
    /// *Panics* if there is none.
    pub(crate) fn connected(&mut self) -> (&str, &mut dyn Client) {
        let client = self.client.as_deref_mut().expect("a client was returned before");
        (&self.nodes[self.at].0, client)
    }

    /// Drops the connection if it is lost, or if it has led to another node than home for too long.
    fn return_home_if_needed(&mut self) {
        let Some(client) = &self.client else { return };
        if client.is_elsewhere() {
            // The next node that takes writes becomes the home, until it refuses them, too.
            self.home = (self.at + 1) % self.nodes.len();
        }
        let is_lost = !client.is_usable();
        self.pause = if is_lost { longer(self.pause) } else { Duration::ZERO };
        if is_lost || self.away.is_some_and(|since| since.elapsed() >= AWAY_MAX) {
            self.client = None;
            self.at = self.home;
            self.away = None;
        }
    }

    /// Connects to the current node, or selects the next one if that fails.
    pub(super) async fn connect_or_advance(&mut self) {
        if !self.pause.is_zero() {
            tokio::time::sleep(self.pause).await;
        }
        let (_, address) = self.nodes[self.at];
        match self.connector.connect(address, self.timeout).await {
            Ok(client) => {
                self.client = Some(client);
                if self.at == self.home {
                    self.away = None;
                }
            }
            Err(error) => {
                self.broken = BrokenClient::of(&error).cloned();
                self.pause = longer(self.pause);
                self.away.get_or_insert_with(Instant::now);
                self.at = (self.at + 1) % self.nodes.len();
            }
        }
    }
}

fn longer(pause: Duration) -> Duration {
    (pause * 2).clamp(PAUSE_MIN, PAUSE_MAX)
}

/// Returns whether `stop` is true, or its sender was dropped.
pub(crate) fn is_stopped(stop: &watch::Receiver<bool>) -> bool {
    *stop.borrow() || stop.has_changed().is_err()
}

/// Waits until `stop` is true, or its sender is dropped.
pub(crate) async fn stopped(stop: &mut watch::Receiver<bool>) {
    // An error means that the sender was dropped, because the run has ended.
    let _ = stop.wait_for(|stop| *stop).await;
}
