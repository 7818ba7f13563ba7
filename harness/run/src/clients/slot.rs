//! The connection of a worker (one sequential client of a test): which node it uses, and when it changes to another.
//!
//! A worker has a list of nodes, one of which is its *home*. After a lost connection it reconnects to its home, and if
//! connecting fails, it tries the next node of the list. While connected to another node, it tries its home again after
//! a while. Otherwise each kill would move more load to the nodes that were never killed, and a restarted node would
//! get no requests. If a node refuses writes because it is not the leader, the next node becomes the home.
//!
//! A failed connection attempt sends no request, so the history omits it. The pause between attempts grows with each
//! failure, so that a dead cluster wastes no CPU or history space. A connection that closes at once is a failure too.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use checker::Operation;
use tokio::sync::watch;
use tokio::time::Instant;
use workloads::{BrokenClient, Client, Completion, Connector, Invocation};

use crate::clients::abandon::Abandoner;

const BACKOFF_MIN: Duration = Duration::from_millis(5);
const BACKOFF_MAX: Duration = Duration::from_millis(200);
/// The minimum time for which a worker uses another node before it tries its home again.
const AWAY_MIN: Duration = Duration::from_secs(1);
/// If connecting is slow, a worker stays on the other node for this multiple of the time that connecting took.
const AWAY_FACTOR: u32 = 4;

/// Name and client address of a node.
pub type NodeEndpoint = (String, SocketAddr);

/// Holds a worker's current connection, and replaces it when it is lost.
pub struct ClientSlot {
    nodes: Vec<NodeEndpoint>,
    home_index: usize,
    current_index: usize,
    /// When to try the home node again, while connected to another.
    return_at: Option<Instant>,
    /// Why the last connection attempt failed, if it did.
    pub(crate) connect_error: Option<String>,
    /// How long to wait before the next connection attempt. Reset when an operation leaves its connection usable.
    backoff: Duration,
    connector: Arc<dyn Connector>,
    timeout: Duration,
    client: Option<Box<dyn Client>>,
    /// Set if the client program itself has failed, so that no other node would help.
    pub(crate) fatal_error: Option<BrokenClient>,
    /// The nodes to which no requests may be sent for now, because a scenario (a fault script) paused their clients.
    pub(crate) paused_nodes: Option<watch::Receiver<BTreeSet<String>>>,
    /// Tests how the server cancels requests. It *abandons* some updates by closing the connection before the reply.
    pub(crate) abandoner: Option<Abandoner>,
    /// Whether `client` comes from [`Connector::for_abandoning`], so that dropping it really closes its connection. An
    /// ordinary client may share a connection pool.
    is_for_abandoning: bool,
}

impl ClientSlot {
    /// Creates a slot whose home is the node at index `home` modulo the number of nodes. *Panics* if there are none.
    pub fn new(
        nodes: Vec<NodeEndpoint>,
        home: usize,
        connector: Arc<dyn Connector>,
        timeout: Duration,
    ) -> ClientSlot {
        assert!(!nodes.is_empty(), "a worker needs at least one node");
        let home = home % nodes.len();
        ClientSlot {
            nodes,
            home_index: home,
            current_index: home,
            return_at: None,
            connect_error: None,
            backoff: Duration::ZERO,
            connector,
            timeout,
            client: None,
            fatal_error: None,
            paused_nodes: None,
            abandoner: None,
            is_for_abandoning: false,
        }
    }

    /// Waits while the clients of the current node are paused.
    pub(crate) async fn await_resumed(&mut self) {
        if let Some(paused) = &mut self.paused_nodes {
            let (name, _) = &self.nodes[self.current_index];
            // An error means that the run has ended.
            let _ = paused.wait_for(|nodes| !nodes.contains(name)).await;
        }
    }

    /// Connects if necessary, and returns the node's name and the client. Returns `None` on `stop` or a `fatal_error`.
    pub async fn client(
        &mut self,
        stop: &mut watch::Receiver<bool>,
    ) -> Option<(&str, &mut dyn Client)> {
        self.return_home_if_needed();
        while self.client.is_none() && self.fatal_error.is_none() {
            tokio::select! {
                biased;
                () = wait_for_stop(stop) => return None,
                () = self.try_connect() => {}
            }
        }
        self.client.is_some().then(|| self.connection())
    }

    /// Returns the connection that [`ClientSlot::client`] returned last, and its node's name. *Panics* without one.
    pub(crate) fn connection(&mut self) -> (&str, &mut dyn Client) {
        let client = self.client.as_deref_mut().expect("a client was returned before");
        let (name, _) = &self.nodes[self.current_index];
        (name, client)
    }

    /// Carries out `invocation` on the connection that [`ClientSlot::client`] returned last, or abandons it.
    pub(crate) async fn invoke(&mut self, invocation: &Invocation) -> std::io::Result<Completion> {
        let client = self.client.as_deref_mut().expect("a client was returned before");
        let completion = match &mut self.abandoner {
            Some(abandoner) => abandoner.invoke(client, invocation).await?,
            None => Some(client.invoke(invocation).await),
        };
        self.fatal_error = client.fatal_error().cloned();
        Ok(completion.unwrap_or_else(|| {
            self.client = None;
            self.current_index = self.home_index;
            Completion::Info(Operation::ABANDONED.to_owned())
        }))
    }

    /// Drops an ordinary client if the next update will be abandoned and needs a special one. Returns whether it did.
    pub(crate) fn disconnect_before_abandoned_update(&mut self) -> bool {
        if self.is_for_abandoning || self.connector_for_abandoning().is_none() {
            return false;
        }
        self.return_home_if_needed();
        self.client.take().is_some()
    }

    fn connector_for_abandoning(&self) -> Option<Arc<dyn Connector>> {
        self.abandoner.as_ref().filter(|abandoner| abandoner.will_abandon())?;
        self.connector.for_abandoning()
    }

    /// Drops the connection if it is lost, or if the worker has been away from its home node for too long.
    fn return_home_if_needed(&mut self) {
        let Some(client) = &self.client else { return };
        if client.should_switch_node() {
            // The node refuses writes, so the next node becomes the home.
            self.home_index = (self.current_index + 1) % self.nodes.len();
        }
        let is_lost = !client.is_usable();
        self.backoff = if is_lost { double_backoff(self.backoff) } else { Duration::ZERO };
        if is_lost || self.return_at.is_some_and(|time| Instant::now() >= time) {
            self.client = None;
            self.current_index = self.home_index;
        }
    }

    /// Connects to the current node, or selects the next one if that fails.
    pub(crate) async fn try_connect(&mut self) {
        if !self.backoff.is_zero() {
            tokio::time::sleep(self.backoff).await;
        }
        let (_, address) = self.nodes[self.current_index];
        let start = Instant::now();
        let abandonable = self.connector_for_abandoning();
        self.is_for_abandoning = abandonable.is_some();
        let connector = abandonable.unwrap_or_else(|| Arc::clone(&self.connector));
        match connector.connect(address, self.timeout).await {
            Ok(client) => {
                self.client = Some(client);
                self.connect_error = None;
                let time_away = AWAY_MIN.max(start.elapsed() * AWAY_FACTOR);
                self.return_at =
                    (self.current_index != self.home_index).then(|| Instant::now() + time_away);
            }
            Err(error) => {
                self.fatal_error = BrokenClient::from_connect_error(&error).cloned();
                self.backoff = double_backoff(self.backoff);
                self.connect_error = Some(error.to_string());
                self.current_index = (self.current_index + 1) % self.nodes.len();
            }
        }
    }
}

fn double_backoff(pause: Duration) -> Duration {
    (pause * 2).clamp(BACKOFF_MIN, BACKOFF_MAX)
}

/// Returns whether `stop` is true, or its sender was dropped.
pub(crate) fn is_stopped(stop: &watch::Receiver<bool>) -> bool {
    *stop.borrow() || stop.has_changed().is_err()
}

/// Waits until `stop` is true, or its sender is dropped.
pub(crate) async fn wait_for_stop(stop: &mut watch::Receiver<bool>) {
    // An error means that the sender was dropped, because the run has ended.
    let _ = stop.wait_for(|stop| *stop).await;
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use workloads::Completion;

    use super::*;
    use crate::clients::fakes::{Fake, ToFake, node};

    #[tokio::test(start_paused = true)]
    async fn a_slow_connection_to_another_node_is_used_before_the_home_is_tried_again() {
        let (fake, connect_time) =
            (Fake::new(|_, _| (Completion::Fail(String::new()), true)), AWAY_MIN * 2);
        fake.set_dead(&[1]);
        fake.connect_time.set(connect_time).unwrap();
        let mut slot =
            ClientSlot::new(vec![node(1), node(2)], 0, Arc::new(ToFake(fake.clone())), AWAY_MIN);
        let (_running, mut stop) = watch::channel(false);
        for connects in [2, 2, 2, 2, 4] {
            slot.client(&mut stop).await.unwrap();
            assert_eq!(fake.connects.load(Ordering::Relaxed), connects);
            tokio::time::sleep(connect_time).await;
        }
    }
}
