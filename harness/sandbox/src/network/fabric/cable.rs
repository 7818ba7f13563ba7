//! The bridge, and the virtual cables that connect nodes to it: links and addresses.
//!
//! A cable is a veth pair whose far end is created inside the node's namespace, as `eth0`, so it
//! never appears outside. Links are removed with the namespace that holds either end.
//!
//! One more cable, the inlet, has both ends outside the nodes. The detour sends the packets for clients into it,
//! because a packet socket on the bridge itself can only send outwards.
//!
//! A netlink socket belongs to the namespace in which its thread was when it opened the socket. So
//! a node's end is configured on a thread that moved there, with a small runtime of its own.

use std::fs;
use std::net::Ipv4Addr;
use std::os::fd::{AsRawFd, BorrowedFd};

use futures_util::TryStreamExt;
use nix::errno::Errno;
use rtnetlink::packet_route::link::{InfoData, InfoVeth, LinkAttribute, LinkMessage};
use rtnetlink::packet_route::route::RouteScope;
use rtnetlink::{
    Handle, LinkBridge, LinkBridgePort, LinkMessageBuilder, LinkUnspec, LinkVeth,
    RouteMessageBuilder,
};

use super::{FabricError, HARNESS_ADDRESS, within_network};
use crate::network::nftables::Port;

const BRIDGE: &str = "schism0";
const CABLE: &str = "cable";
/// The end of the inlet that is not on the bridge.
const INLET: &str = "inlet";
/// Set explicitly. Otherwise the kernel would change the address with each new port, and invalidate
/// the nodes' ARP entries.
const BRIDGE_MAC: Mac = mac(254);
const PREFIX_BITS: u8 = 24;

pub(super) type Mac = [u8; 6];

const fn mac(number: u8) -> Mac {
    [0x02, 0x66, 0, 0, 0, number]
}

/// How a node or the clients are attached to the bridge.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attachment {
    pub(super) port: Port,
    pub(super) mac: Mac,
    /// The number of the interface on which a packet socket sees its frames.
    pub(super) tap: u32,
    /// The number of the interface through which a packet socket reaches it.
    pub(super) outlet: u32,
}

/// The `eth0` of a node.
#[derive(Clone, Debug)]
pub struct Interface {
    /// The node's name.
    pub node: String,
    /// Its address. Nodes in different subnets get direct routes to each other.
    pub address: Ipv4Addr,
    /// The length of its subnet's prefix.
    pub prefix_bits: u8,
    /// Whether it has a default route, by which some servers find their address. It leads nowhere.
    pub has_default_route: bool,
}

impl Interface {
    /// Returns interfaces with the addresses 10.66.0.1, 10.66.0.2 and so on.
    pub fn numbered(nodes: &[String]) -> Vec<Interface> {
        let interface = |(number, node): (u8, &String)| Interface {
            node: node.clone(),
            address: Ipv4Addr::new(10, 66, 0, number),
            prefix_bits: PREFIX_BITS,
            has_default_route: false,
        };
        (1..=u8::MAX).zip(nodes).map(interface).collect()
    }
}

fn share_subnet(one: Ipv4Addr, other: Ipv4Addr, prefix_bits: u8) -> bool {
    (one.to_bits() ^ other.to_bits()).leading_zeros() >= prefix_bits.into()
}

/// A netlink connection to the kernel in the namespace of the thread that called `open`.
struct Netlink {
    handle: Handle,
    carrier: tokio::task::AbortHandle,
}

impl Netlink {
    fn open() -> Result<Self, FabricError> {
        let (connection, handle, _) =
            rtnetlink::new_connection().map_err(FabricError::Namespace)?;
        Ok(Netlink { handle, carrier: tokio::spawn(connection).abort_handle() })
    }

    async fn add(&self, link: LinkMessage, doing: String) -> Result<(), FabricError> {
        let added = self.handle.link().add(link).execute().await;
        added.map_err(|source| FabricError::Link { doing, source })
    }

    /// Removes links that an earlier fabric of this run left. They last as long as the run's
    /// namespace.
    async fn remove_leftovers(&self) -> Result<(), FabricError> {
        let failed = |source| FabricError::Link { doing: "remove an old link".into(), source };
        let links: Vec<LinkMessage> =
            self.handle.link().dump().execute().try_collect().await.map_err(failed)?;
        for link in links.iter().filter(|link| is_ours(link)) {
            match self.handle.link().del_ifindex(link.header.index).execute().await {
                // The link was already removed with the namespace of its other end.
                Err(rtnetlink::Error::NetlinkError(error))
                    if error.code == -(Errno::ENODEV as i32) => {}
                removed => removed.map_err(failed)?,
            }
        }
        Ok(())
    }

    async fn index(&self, name: &str) -> Result<u32, FabricError> {
        let failed = |source| FabricError::Link { doing: format!("find the link {name}"), source };
        let mut found = self.handle.link().dump().match_name(name).execute();
        let link = found.try_next().await.map_err(failed)?;
        link.map(|link| link.header.index).ok_or_else(|| failed(rtnetlink::Error::RequestFailed))
    }

    /// Creates the inlet. The bridge sends nothing to it, and does not take it for the port of the nodes whose
    /// frames it carries.
    async fn add_inlet(&self, bridge: u32) -> Result<Port, FabricError> {
        let name = format!("{CABLE}0");
        let doing = || "create the veth pair for delayed replies".to_owned();
        self.add(LinkVeth::new(&name, INLET).controller(bridge).up().build(), doing()).await?;
        let index = self.index(&name).await?;
        let port = LinkBridgePort::new(index).learning(false);
        let port = port.flood(false).mcast_flood(false).bcast_flood(false).build();
        let changed = self.handle.link().set_port(port).execute().await;
        changed.map_err(|source| FabricError::Link { doing: doing(), source })?;
        self.set_up(INLET, None).await?;
        Ok(Port(index))
    }

    /// Adds a direct route to `neighbour`, or else the default route.
    async fn add_route(&self, link: &str, neighbour: Option<Ipv4Addr>) -> Result<(), FabricError> {
        let route =
            RouteMessageBuilder::<Ipv4Addr>::new_static().output_interface(self.index(link).await?);
        let route = match neighbour {
            Some(address) => route.destination_prefix(address, 32).scope(RouteScope::Link),
            None => route.gateway(HARNESS_ADDRESS),
        };
        let added = self.handle.route().add(route.build()).execute().await;
        added
            .map_err(|source| FabricError::Link { doing: format!("add a route to {link}"), source })
    }

    /// Sets the address of a link, if any, and brings it up.
    async fn set_up(&self, name: &str, address: Option<(Ipv4Addr, u8)>) -> Result<(), FabricError> {
        let index = self.index(name).await?;
        if let Some((address, prefix_bits)) = address {
            let added = self.handle.address().add_ip(index, address.into(), prefix_bits).execute();
            let doing = || format!("give {name} the address {address}");
            added.await.map_err(|source| FabricError::Link { doing: doing(), source })?;
        }
        let up = LinkUnspec::new_with_ifindex(index).up().build();
        let changed = self.handle.link().change(up).execute().await;
        changed.map_err(|source| FabricError::Link { doing: format!("bring {name} up"), source })
    }
}

impl Drop for Netlink {
    fn drop(&mut self) {
        self.carrier.abort();
    }
}

fn is_ours(link: &LinkMessage) -> bool {
    link.attributes.iter().any(|attribute| match attribute {
        LinkAttribute::IfName(name) => name == BRIDGE || name.starts_with(CABLE),
        _ => false,
    })
}

/// The bridge of a run, in the run's own root namespace.
pub(super) struct Bridge {
    netlink: Netlink,
    index: u32,
    pub(super) clients: Attachment,
    /// The end of the inlet that is on the bridge.
    pub(super) inlet: Port,
}

impl Bridge {
    /// Creates the bridge, through which the harness itself reaches the network.
    pub(super) async fn raise(address: Ipv4Addr) -> Result<Self, FabricError> {
        let netlink = Netlink::open()?;
        netlink.remove_leftovers().await?;
        netlink.set_up("lo", None).await?;
        bypass_netfilter();
        // Without spanning tree and multicast snooping, frames pass from the first moment, and the
        // bridge sends none of its own.
        let bridge =
            LinkBridge::new(BRIDGE).address(BRIDGE_MAC.to_vec()).mcast_snooping(false).build();
        netlink.add(bridge, "create the bridge of the run's network".into()).await?;
        netlink.set_up(BRIDGE, Some((address, PREFIX_BITS))).await?;
        let index = netlink.index(BRIDGE).await?;
        let inlet = netlink.add_inlet(index).await?;
        let outlet = netlink.index(INLET).await?;
        let clients = Attachment { port: Port::LOCAL, mac: BRIDGE_MAC, tap: index, outlet };
        Ok(Bridge { netlink, index, clients, inlet })
    }

    /// Creates a cable from the bridge into `network`, where it ends as `interface`.
    pub(super) async fn connect_node(
        &self,
        number: u8,
        interface: &Interface,
        all: &[Interface],
        network: BorrowedFd<'_>,
    ) -> Result<Attachment, FabricError> {
        let (name, address) = (format!("{CABLE}{number}"), interface.address);
        if !share_subnet(address, HARNESS_ADDRESS, PREFIX_BITS) {
            self.netlink.add_route(BRIDGE, Some(address)).await?;
        }
        if interface.has_default_route {
            // As a router without routes, the bridge answers "unreachable". Otherwise connections would time out.
            let _ = fs::write(format!("/proc/sys/net/ipv4/conf/{BRIDGE}/forwarding"), "1");
        }
        let far_end = LinkMessageBuilder::<LinkUnspec>::new()
            .name("eth0".to_owned())
            .address(mac(number).to_vec())
            .setns_by_fd(network.as_raw_fd())
            .build();
        let cable = LinkVeth::new(&name, "eth0")
            .set_info_data(InfoData::Veth(vec![InfoVeth::Peer(far_end)]))
            .controller(self.index)
            .up()
            .build();
        self.netlink.add(cable, format!("create the veth pair to {address}")).await?;
        within_network(network, || set_up_node(interface, all))
            .map_err(FabricError::Namespace)??;
        let index = self.netlink.index(&name).await?;
        Ok(Attachment { port: Port(index), mac: mac(number), tap: index, outlet: index })
    }
}

/// Keeps the frames of the bridge away from the netfilter hooks of IPv4, IPv6 and ARP, where no
/// rules exist. On kernels that pass each frame through them, one reply in a hundred was 5% slower.
///
/// Not all kernels have these settings, and some containers mount `/proc` read-only. Errors are
/// ignored, because they only cost time.
fn bypass_netfilter() {
    for hooks in ["iptables", "ip6tables", "arptables"] {
        let _ = fs::write(format!("/proc/sys/net/bridge/bridge-nf-call-{hooks}"), "0");
    }
}

/// Lets the processes of a sandbox without nodes connect to each other. *Requires* a thread without a runtime.
pub fn enable_loopback() -> Result<(), FabricError> {
    small_runtime()?.block_on(async { Netlink::open()?.set_up("lo", None).await })
}

/// Configures the node's end of a cable. *Requires* a thread in the node's namespace that ends
/// soon.
fn set_up_node(own: &Interface, all: &[Interface]) -> Result<(), FabricError> {
    small_runtime()?.block_on(async {
        let netlink = Netlink::open()?;
        netlink.set_up("lo", None).await?;
        netlink.set_up("eth0", Some((own.address, own.prefix_bits))).await?;
        for other in all.iter().map(|it| it.address).chain([HARNESS_ADDRESS]) {
            if !share_subnet(own.address, other, own.prefix_bits) {
                netlink.add_route("eth0", Some(other)).await?;
            }
        }
        if own.has_default_route {
            netlink.add_route("eth0", None).await?;
        }
        Ok(())
    })
}

fn small_runtime() -> Result<tokio::runtime::Runtime, FabricError> {
    tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()
        .map_err(FabricError::Namespace)
}

/// Creates a bridge and a cable in the namespace of this thread, to find out whether the kernel
/// allows it.
///
/// *Requires*: a temporary namespace.
pub(crate) fn try_link_kinds() -> [Result<(), FabricError>; 2] {
    let attempt = |link: LinkMessage, what: &str| {
        small_runtime()?
            .block_on(async { Netlink::open()?.add(link, format!("make a {what}")).await })
    };
    [
        attempt(LinkBridge::new(BRIDGE).build(), "bridge"),
        attempt(LinkVeth::new("cable1", "cable2").build(), "veth pair"),
    ]
}
