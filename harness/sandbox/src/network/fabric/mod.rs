//! The network of a run in namespaces: a bridge, a virtual cable and a namespace for each node,
//! with cuts and impaired links between them.
//!
//! ```text
//!   harness's clients           n1's namespace          n2's namespace
//!   10.66.0.254 ┐               10.66.0.1 eth0          10.66.0.2 eth0
//!            schism0 (bridge) ──── cable1 ┘ ─── … ──── cable2 ┘
//!                └── forward hook         └─ detour ──▶─┘
//!                    drops packets whose      for packets of impaired links: a thread receives them on
//!                    directed pair of nodes   the sender's cable, and sends them on the receiver's
//!                    is cut or impaired       when they are due, if at all
//! ```
//!
//! Clients connect to nodes from the bridge itself, a path that the forward hook does not see. The
//! input and output hooks treat their packets alike, for links that name `clients`.
//!
//! **Cuts drop IPv4 packets only**, also multicast and broadcast ones: a rule looks up the two
//! ports of the bridge. ARP passes on purpose: otherwise the kernel would mark neighbours as
//! failed, and keep nodes apart for a second or more after healing. So a cut differs from a pulled
//! plug, which silences ARP too. The detour cannot carry IPv6, so the bridge passes
//! none. The rules are stateless: an established TCP stream stalls, as in a real partition, and is
//! not reset.
//!
//! **Impaired links use a detour.** Not every kernel has netem, and an ordinary user cannot load
//! it. So a rule drops the packets of a directed pair with an [`Impairment`] in the kernel, and the
//! `detour` delivers them: late, twice, corrupted or not at all. All other traffic (other links and
//! ARP) stays in the kernel, without extra cost. A pair that is cut *and* impaired is cut.
//! When an impairment begins, the detour listens before the kernel's path is closed, and when it
//! ends, that path is opened before the detour stops. So a few packets may arrive twice, but none
//! is lost. Packets that are still delayed arrive when they are due, after newer ones that took the
//! direct path. They hold up no packet of a later impairment, and do not count for it.
//!
//! **Evidence.** Each directed pair has a counter in the kernel, created with the fabric, of the
//! packets that cuts dropped. Cuts neither create nor remove counters, so [`Fabric::dropped`]
//! covers all cuts. Packets that took the detour are not dropped, and are counted separately:
//! [`Fabric::carried`].
//!
//! *Limits*: at most 50 nodes, so that every partition fits into one message to the kernel.
//! Addresses follow the order of the given names. Only one fabric can exist at a time: building one
//! removes what an earlier one left.

mod cable;
mod capture;
mod detour;
mod error;
mod fate;
mod filter;
mod link;
mod packet;
mod tap;
mod waiting;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::time::Duration;

use nix::sched::{CloneFlags, setns};
use tokio::net::TcpStream;
use tokio::time::Instant;

pub use cable::{Interface, enable_loopback};
pub use capture::Capture;
pub use error::FabricError;
pub use link::LinkCounters;

use crate::isolation;
use crate::isolation::namespaces::new_network;
use crate::network::NODES_MAX;
use crate::network::grudge::Grudge;
use crate::network::impairment::Impairment;
use crate::network::nftables::{self, Port};
use crate::seed::Seed;
use cable::Attachment;
pub(crate) use cable::try_link_kinds;
use detour::{Carrier, Detour};
use filter::Filter;
pub(crate) use filter::try_filter;
use link::Route;

/// Address from which the harness's clients connect.
pub const HARNESS_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 66, 0, 254);
/// The name of that address in partitions.
pub const CLIENTS: &str = "clients";
const LOOK_AGAIN: Duration = Duration::from_millis(1);
/// How long a new link may take until the first packet passes.
const LINK_DEADLINE: Duration = Duration::from_secs(10);

type Pair = nftables::Pair<Port>;

#[derive(Debug)]
struct Place {
    address: Ipv4Addr,
    attachment: Attachment,
    network: OwnedFd,
}

/// The network of a run. After it is dropped, the nodes' namespaces end with their last processes.
#[derive(Debug)]
pub struct Fabric {
    places: BTreeMap<String, Place>,
    /// The nodes and then the clients.
    endpoints: Vec<(String, Attachment)>,
    seed: Seed,
    filter: Filter,
    cuts: Vec<Pair>,
    held: Vec<Pair>,
    /// Impairments by pair. Those of cut pairs are kept, and apply again when the cut ends.
    impairments: BTreeMap<Pair, Impairment>,
    /// Started with the first impairment.
    detour: Option<Detour>,
}

impl Fabric {
    /// Builds the network. Returns once every node's link is up. The effect of impairments on each
    /// packet is drawn from `seed`.
    ///
    /// *Requires*: names without duplicates, and a process inside the sandbox, otherwise an error
    /// is returned.
    pub async fn build(nodes: &[String], seed: Seed) -> Result<Fabric, FabricError> {
        Fabric::with_interfaces(&Interface::numbered(nodes), seed).await
    }

    /// Builds a network of nodes with addresses of their own choice.
    pub async fn with_interfaces(nodes: &[Interface], seed: Seed) -> Result<Fabric, FabricError> {
        if isolation::inside().is_none() {
            return Err(FabricError::Outside);
        }
        if nodes.len() > NODES_MAX {
            return Err(FabricError::TooManyNodes { asked: nodes.len(), most: NODES_MAX });
        }
        let bridge = cable::Bridge::raise(HARNESS_ADDRESS).await?;
        let mut places = BTreeMap::new();
        for (number, interface) in (1u8..).zip(nodes) {
            let Interface { node, address, .. } = interface.clone();
            let network = new_network().map_err(FabricError::Namespace)?;
            let attachment = bridge.connect_node(number, interface, nodes, network.as_fd()).await?;
            if places.insert(node.clone(), Place { address, attachment, network }).is_some() {
                return Err(FabricError::NamedTwice(node));
            }
        }
        let endpoints = places.iter().map(|(name, place)| (name.clone(), place.attachment));
        let endpoints: Vec<_> = endpoints.chain([(CLIENTS.to_owned(), bridge.clients)]).collect();
        let filter = Filter::load(&pairs(&endpoints), bridge.inlet)?;
        let fabric = Fabric {
            places,
            endpoints,
            seed,
            filter,
            cuts: Vec::new(),
            held: Vec::new(),
            impairments: BTreeMap::new(),
            detour: None,
        };
        fabric.await_links().await?;
        Ok(fabric)
    }

    /// Returns the names of the nodes, in order.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.places.keys().map(String::as_str)
    }

    /// Returns the address of a node.
    ///
    /// *Panics* if the fabric was built without this node.
    pub fn address(&self, node: &str) -> Ipv4Addr {
        self.place(node).address
    }

    /// Returns the network namespace of a node.
    ///
    /// *Panics* if the fabric was built without this node.
    pub fn namespace(&self, node: &str) -> BorrowedFd<'_> {
        self.place(node).network.as_fd()
    }

    fn place(&self, node: &str) -> &Place {
        self.places.get(node).expect("a plan names only nodes of its own cluster")
    }

    /// Runs `work` in the network namespace of a node, on a new thread. Sockets that it creates
    /// there stay in that namespace, and can be used from anywhere.
    pub fn within<T: Send>(
        &self,
        node: &str,
        work: impl FnOnce() -> T + Send,
    ) -> Result<T, FabricError> {
        let network = self.namespace(node);
        within_network(network, work).map_err(FabricError::Namespace)
    }

    /// Replaces all cuts by those of `grudge` atomically: no packet sees a part of the change.
    ///
    /// An empty partition heals. After an error the previous cuts are in force. This is not
    /// `async`, because it sends one message to the kernel, which answers before the call returns.
    /// Impairments stay in force, but packets that are still delayed on a cut pair are discarded.
    pub fn set_cut(&mut self, grudge: &Grudge) -> Result<(), FabricError> {
        let cuts = self.addressed(grudge)?;
        self.reroute(cuts, self.impairments.clone())
    }

    /// Replaces all impairments by these, each for a directed pair `(from, to)`.
    ///
    /// An empty map heals. An empty impairment sends packets through the detour without changing
    /// them. After an error the previous impairments are in force.
    pub fn set_impairments(
        &mut self,
        impairments: &BTreeMap<(String, String), Impairment>,
    ) -> Result<(), FabricError> {
        let addressed = impairments.iter().map(|((from, to), impairment)| {
            let refuse = |why| FabricError::Impairment { from: from.clone(), to: to.clone(), why };
            impairment.validate_sum().map_err(|nonsense| refuse(nonsense.to_string()))?;
            match (self.attachment(from), self.attachment(to)) {
                (Some(_), Some(_)) if from == to => {
                    Err(refuse("both ends are the same node".to_owned()))
                }
                (Some(sender), Some(receiver)) => {
                    Ok((Pair { from: sender.port, to: receiver.port }, *impairment))
                }
                _ => Err(refuse("no such link in this network".to_owned())),
            }
        });
        let addressed = addressed.collect::<Result<_, _>>()?;
        self.reroute(self.cuts.clone(), addressed)
    }

    /// Holds the packets of exactly these links. *Requires* that each has an impairment, which may be empty.
    pub fn set_held(&mut self, links: &Grudge) -> Result<(), FabricError> {
        self.held = self.addressed(links)?;
        if let Some(detour) = &self.detour {
            let pairs = self.held.clone();
            detour.ask(|carrier| carrier.hold(pairs));
        }
        Ok(())
    }

    /// Returns what the detour did since the fabric was built, for each pair `(from, to)` that was
    /// ever impaired.
    pub fn carried(&self) -> BTreeMap<(String, String), LinkCounters> {
        let carried = self.detour.as_ref().map(|detour| detour.ask(Carrier::carried));
        let named = |(pair, carried): (Pair, _)| (self.named(pair), carried);
        carried.into_iter().flatten().map(named).collect()
    }

    /// Changes which pairs are cut or take the detour, without losing packets of others: first the
    /// detour starts to listen, then the rules of the kernel change, then the detour stops
    /// listening for pairs it no longer carries. (The exception is a packet that stays between tap
    /// and filter for the 200 µs it takes to change the rules. Waiting for it would take 10 ms, and
    /// duplicate all packets of that time.)
    fn reroute(
        &mut self,
        cuts: Vec<Pair>,
        impairments: BTreeMap<Pair, Impairment>,
    ) -> Result<(), FabricError> {
        let mut detours = impairments.clone();
        detours.retain(|pair, _| !cuts.contains(pair));
        let detoured: Vec<Pair> = detours.keys().copied().collect();
        let changed = self.listen(&detours).and_then(|()| self.filter.replace(&cuts, &detoured));
        if changed.is_ok() {
            (self.cuts, self.impairments) = (cuts, impairments);
        }
        // After an error, this releases what `listen` has opened.
        self.settle();
        changed
    }

    fn listen(&mut self, detours: &BTreeMap<Pair, Impairment>) -> Result<(), FabricError> {
        if detours.is_empty() {
            return Ok(());
        }
        let routes: Vec<_> = detours.iter().map(|(pair, it)| (self.route(*pair), *it)).collect();
        let detour = match self.detour.take() {
            Some(detour) => detour,
            None => Detour::start(self.held.clone()).map_err(FabricError::Detour)?,
        };
        let detour = self.detour.insert(detour);
        detour.ask(move |carrier| carrier.listen(routes)).map_err(FabricError::Detour)
    }

    fn settle(&self) {
        let Some(detour) = &self.detour else { return };
        let (cuts, mut detours) = (self.cuts.clone(), self.impairments.clone());
        detours.retain(|pair, _| !cuts.contains(pair));
        detour.ask(move |carrier| carrier.settle(&detours, &cuts));
    }

    fn route(&self, pair: Pair) -> Route {
        let (sender, from) = self.endpoint(pair.from);
        let (receiver, to) = self.endpoint(pair.to);
        Route {
            from: *from,
            to: *to,
            random: self.seed.stream(&format!("link/{sender}/{receiver}")),
        }
    }

    /// Returns the packets dropped by cuts since the fabric was built, for each pair `(from, to)`
    /// that lost any.
    pub fn dropped(&mut self) -> Result<BTreeMap<(String, String), u64>, FabricError> {
        let counts = self.filter.counts()?.into_iter().filter(|(_, packets)| *packets > 0);
        Ok(counts.map(|(pair, packets)| (self.named(pair), packets)).collect())
    }

    fn addressed(&self, grudge: &Grudge) -> Result<Vec<Pair>, FabricError> {
        let find = |node: &str| {
            let port = self.attachment(node).map(|it| it.port);
            port.ok_or_else(|| FabricError::NoSuchNode(node.into()))
        };
        let pairs = grudge.pairs();
        pairs.map(|(from, to)| Ok(Pair { from: find(from)?, to: find(to)? })).collect()
    }

    fn attachment(&self, name: &str) -> Option<Attachment> {
        self.endpoints.iter().find(|(it, _)| it == name).map(|(_, attachment)| *attachment)
    }

    fn endpoint(&self, port: Port) -> &(String, Attachment) {
        let endpoint = self.endpoints.iter().find(|(_, it)| it.port == port);
        endpoint.expect("pairs are made from endpoints, which are never removed")
    }

    fn named(&self, pair: Pair) -> (String, String) {
        (self.endpoint(pair.from).0.clone(), self.endpoint(pair.to).0.clone())
    }

    /// Waits until all links are up, which the kernel does shortly after it was told to. A refused
    /// connection is a sign that packets travel in both directions.
    async fn await_links(&self) -> Result<(), FabricError> {
        let deadline = Instant::now() + LINK_DEADLINE;
        for (node, place) in &self.places {
            loop {
                let attempt = TcpStream::connect((place.address, 1));
                let answer = tokio::time::timeout(Duration::from_millis(100), attempt).await;
                match answer {
                    Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
                        break;
                    }
                    _ if Instant::now() > deadline => {
                        return Err(FabricError::Silent {
                            node: node.clone(),
                            address: place.address,
                        });
                    }
                    _ => tokio::time::sleep(LOOK_AGAIN).await,
                }
            }
        }
        Ok(())
    }
}

fn pairs(endpoints: &[(String, Attachment)]) -> Vec<Pair> {
    let ports = || endpoints.iter().map(|(_, attachment)| attachment.port);
    let all = ports().flat_map(|from| ports().map(move |to| Pair { from, to }));
    all.filter(|pair| pair.from != pair.to).collect()
}

/// Runs `work` on a new thread that has moved into `network`. No long-lived thread may move: the
/// tasks that a runtime's worker runs later would move with it.
pub(crate) fn within_network<T: Send>(
    network: BorrowedFd<'_>,
    work: impl FnOnce() -> T + Send,
) -> std::io::Result<T> {
    std::thread::scope(|scope| {
        let guest = move || -> std::io::Result<T> {
            setns(network, CloneFlags::CLONE_NEWNET)?;
            Ok(work())
        };
        let thread = std::thread::Builder::new().name("netns-guest".into());
        match thread.spawn_scoped(scope, guest)?.join() {
            Ok(done) => done,
            Err(panic) => std::panic::resume_unwind(panic),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_machines_own_network_is_left_alone() {
        let refused = Fabric::build(&["n1".to_owned()], Seed(1)).await.err();
        assert!(matches!(refused, Some(FabricError::Outside)), "{refused:?}");
    }
}
