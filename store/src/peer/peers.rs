//! The links to all other nodes of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use arc_swap::ArcSwap;
use tokio::sync::watch;

use super::backlog::Fill;
use super::frame::Hello;
use super::message::{Answer, Ask};
use super::traffic::Class;
use super::turn::Turns;
use super::vetting::{CheckWelcome, Introduce, IsOutdated, Vetting};
use super::{CallError, Link, Timing, Transport, Urgency, Waiter};
use crate::cluster::ring::{NameError, NodeId};
use crate::config::{Config, Member};

/// How many times longer a dial to another data centre may take. It needs two round trips, each of up to 0.3 s
/// between continents.
const FAR: u32 = 4;

/// The links to all other nodes of the cluster.
pub struct Peers {
    links: ArcSwap<BTreeMap<NodeId, Arc<Connected>>>,
    cluster: String,
    node: String,
    deadline_ms: u64,
    born: u64,
    timing: Timing,
    vetting: Vetting,
    end: watch::Sender<Option<String>>,
    /// The connections that the other nodes have opened.
    turns: Arc<Turns>,
}

/// A link, and whom it leads to.
struct Connected {
    member: Member,
    link: Link,
}

impl Peers {
    /// Begins to dial every other member of `config`, without TLS.
    pub fn dial(config: &Config, timing: Timing) -> Result<Peers, NameError> {
        Peers::dial_from(config, timing, (0, 0), Arc::new(|_, _| false))
    }

    /// [`Peers::dial`] for a node whose data directory was created by the start with the number
    /// `born`, which uses the map of `epoch`, and refuses members with outdated directories.
    pub fn dial_from(
        config: &Config,
        timing: Timing,
        (born, epoch): (u64, u64),
        is_outdated: IsOutdated,
    ) -> Result<Peers, NameError> {
        Peers::dial_introduced(
            config,
            timing,
            (born, epoch),
            is_outdated,
            Arc::new(|_, listed| vec![listed]),
            Arc::new(|_, welcome| welcome.refusal()),
            Transport::default(),
        )
    }

    /// [`Peers::dial_from`] for a node that adds its state to each handshake.
    pub(crate) fn dial_introduced(
        config: &Config,
        timing: Timing,
        (born, epoch): (u64, u64),
        is_outdated: IsOutdated,
        introduce: Introduce,
        check_welcome: CheckWelcome,
        transport: Transport,
    ) -> Result<Peers, NameError> {
        let end = watch::Sender::default();
        let mut vetting = Vetting::new(end.clone(), is_outdated, 0);
        vetting.introduce = introduce;
        vetting.check_welcome = check_welcome;
        vetting.transport = transport;
        let peers = Peers {
            links: ArcSwap::default(),
            cluster: config.cluster.clone(),
            node: config.node.clone(),
            deadline_ms: config.limits.deadline_ms,
            born,
            timing,
            vetting,
            end,
            turns: Arc::default(),
        };
        peers.set_epoch(epoch);
        peers.set_members(&config.members)?;
        Ok(peers)
    }

    /// Notes that this node uses the map of `epoch` from now on.
    pub fn set_epoch(&self, epoch: u64) {
        self.vetting.set_epoch(epoch);
    }

    /// Dials those of `members` to which there is no link, and closes the links to all others.
    pub fn set_members(&self, members: &[Member]) -> Result<(), NameError> {
        let before = self.links.load();
        let me = members.iter().find(|member| member.node == self.node);
        let here = me.map(|me| &me.datacentre);
        // Links read it when they dial.
        self.vetting.set_others(members.iter().filter(|member| member.node != self.node).count());
        let mut links = BTreeMap::new();
        for member in members.iter().filter(|member| member.node != self.node) {
            let name = NodeId::new(&member.node)?;
            let known = before
                .get(&name)
                .filter(|known| known.member.peer_address() == member.peer_address());
            let is_far = here.is_some_and(|here| *here != member.datacentre);
            let connected = known.cloned();
            let connected = connected.unwrap_or_else(|| Arc::new(self.connect(member, is_far)));
            links.insert(name, connected);
        }
        self.links.store(Arc::new(links));
        Ok(())
    }

    fn connect(&self, member: &Member, is_far: bool) -> Connected {
        let dial = self.timing.dial * if is_far { FAR } else { 1 };
        let hello = Hello {
            deadline_ms: self.deadline_ms,
            born: self.born,
            ..Hello::new(&self.cluster, &self.node, &member.node)
        };
        let timing = Timing { dial, ..self.timing };
        let link = Link::dial_vetted(hello, member.peer_address(), timing, self.vetting.clone());
        Connected { member: member.clone(), link }
    }

    /// How connections with other nodes are secured.
    pub(crate) fn transport(&self) -> &Transport {
        &self.vetting.transport
    }

    /// The other nodes, in ascending order.
    pub fn nodes(&self) -> Vec<NodeId> {
        self.links.load().keys().cloned().collect()
    }

    /// Whether a node of this name is another member.
    pub fn has(&self, name: &str) -> bool {
        NodeId::new(name).is_ok_and(|node| self.links.load().contains_key(&node))
    }

    /// Returns once another member has refused this node's data directory for good, with the
    /// reason.
    pub async fn outdated(&self) -> String {
        let mut end = self.end.subscribe();
        let told = end.wait_for(Option::is_some).await.map(|why| why.clone());
        told.ok().flatten().expect("the sender lives as long as self, and the value has a reason")
    }

    /// Watches the nodes whose last answer was that this node is not a member.
    pub(crate) fn denials(&self) -> watch::Receiver<BTreeSet<String>> {
        self.vetting.denied_by.subscribe()
    }

    /// Closes all connections in both directions, so that their handshakes are repeated.
    pub(crate) fn reconnect(&self) {
        self.vetting.reconnect.send_replace(());
    }

    /// Closes all links for good. Tasks that still hold them must not dial in the name of a stopped node.
    pub(crate) fn close(&self) {
        self.links.load().values().for_each(|it| it.link.close());
    }

    /// The signal of [`Peers::reconnect`], for the listener.
    pub(crate) fn reconnect_signal(&self) -> watch::Sender<()> {
        self.vetting.reconnect.clone()
    }

    /// The connections of other nodes, for the listener.
    pub(crate) fn turns(&self) -> Arc<Turns> {
        self.turns.clone()
    }

    /// Whether `node` has a connection to this one.
    pub(crate) fn is_connected_from(&self, node: &NodeId) -> bool {
        self.turns.is_taken(node.as_str())
    }

    /// Makes [`Peers::outdated`] return `why`.
    pub(crate) fn declare_outdated(&self, why: String) {
        self.end.send_replace(Some(why));
    }

    /// Whether there is a connection to `node`, as far as is known.
    pub fn is_connected(&self, node: &NodeId) -> bool {
        self.links.load().get(node).is_some_and(|it| it.link.is_connected())
    }

    /// Whether a link may be full. This is far cheaper than [`Peers::fill`].
    pub(crate) fn may_be_full(&self) -> bool {
        self.vetting.alarm.is_raised()
    }

    /// How full the link to `node` is for clients' requests of this class; `None` without a connection.
    pub(crate) fn fill(&self, node: &NodeId, class: Class, now: Instant) -> Option<Fill> {
        self.links.load().get(node)?.link.fill(class, now)
    }

    /// [`Peers::call`] for work that yields to clients. `limit` counts from when the link has room.
    pub(crate) async fn call_in_background(
        &self,
        node: &NodeId,
        ask: Ask,
        limit: Duration,
    ) -> Result<Answer, CallError> {
        let connected = self.links.load().get(node).cloned();
        connected.ok_or(CallError::NotConnected)?.link.call_in_background(ask, limit).await
    }

    /// Sends a request to `node`; see [`Link::ask`].
    pub fn ask(
        &self,
        node: &NodeId,
        ask: Ask,
        haste: Urgency,
        deadline: Instant,
        waiter: Waiter,
    ) -> Result<(), CallError> {
        let links = self.links.load();
        let connected = links.get(node).ok_or(CallError::NotConnected)?;
        connected.link.ask(ask, haste, deadline, waiter)
    }

    /// Sends a request to `node`, and waits for its answer until `deadline`.
    pub async fn call(
        &self,
        node: &NodeId,
        ask: Ask,
        deadline: Instant,
    ) -> Result<Answer, CallError> {
        let connected = self.links.load().get(node).cloned();
        match connected {
            Some(connected) => connected.link.call(ask, deadline).await,
            None => Err(CallError::NotConnected),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;
    use std::time::Duration;

    use tokio::net::TcpListener;
    use tokio::time::sleep;

    use super::super::frame::welcome;
    use super::*;

    const DIAL: Duration = Duration::from_millis(30);

    /// A node that answers each dialler after twice the time that a dial may take.
    async fn slow_node() -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(async move {
            let mut welcomed = Vec::new();
            while let Ok((stream, _)) = listener.accept().await {
                sleep(DIAL * 2).await;
                let join = async |_: &Hello| unreachable!("the dialler is a member");
                welcomed.push(welcome(stream, 0, |_| None, join).await);
            }
        });
        address
    }

    #[tokio::test]
    async fn a_node_in_another_data_centre_may_be_slow_to_answer_a_dial() {
        let client = "127.0.0.1:1".parse().unwrap();
        let member = |node: &str, datacentre: &str, peer| Member {
            datacentre: datacentre.to_owned(),
            ..Member::new(node, client, peer)
        };
        let members = [
            member("n1", "east", client),
            member("n2", "east", slow_node().await),
            member("n3", "west", slow_node().await),
        ];
        let yaml = "{cluster: demo, node: n1, data: /nowhere, members: []}";
        let mut config: Config = serde_yaml::from_str(yaml).unwrap();
        config.members = members.to_vec();
        let peers = Peers::dial(&config, Timing { dial: DIAL, ..Timing::default() }).unwrap();
        let [near, far] = ["n2", "n3"].map(|node| NodeId::new(node).unwrap());
        let wait = async {
            while !peers.is_connected(&far) {
                sleep(Duration::from_millis(2)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), wait).await.expect("the far one connects");
        assert!(!peers.is_connected(&near), "a dial in the same data centre takes too long");
    }
}
