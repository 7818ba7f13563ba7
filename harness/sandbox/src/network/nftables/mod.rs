//! Cuts in the kernel's packet filter, through netlink and without the program `nft`.
//!
//! Source: linux/netfilter/nf_tables.h.

pub(super) mod bridge;
mod container;
mod firewall;
mod message;
mod rule;
mod set;
mod silence;
mod socket;

use std::net::Ipv4Addr;
use std::time::Duration;

pub(crate) use container::TrafficCounter;
pub(super) use container::redirect_port;
pub use firewall::Firewall;
pub(super) use silence::SilenceFilter;
pub(super) use socket::{Netfilter, split_messages};

/// The name of the only table that schism creates or changes.
const TABLE: &str = "schism";
/// How long a cut on a host lasts unless it is renewed.
pub const LEASE: Duration = Duration::from_secs(10);

/// A directed pair: packets from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair<E = Ipv4Addr> {
    pub(super) from: E,
    pub(super) to: E,
}

/// A port of a bridge, as its interface number. It identifies a node whatever the addresses of its packets are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Port(pub(super) u32);

impl Port {
    /// Packets from and to the bridge's own address have no interface on that side.
    pub(super) const LOCAL: Port = Port(0);
}

/// An end of a [`Pair`], with its bytes as the filter loads them.
pub(super) trait End: Copy {
    fn bytes(self) -> [u8; 4];
    fn from_bytes(bytes: [u8; 4]) -> Self;
}

impl End for Ipv4Addr {
    fn bytes(self) -> [u8; 4] {
        self.octets()
    }

    fn from_bytes(bytes: [u8; 4]) -> Self {
        bytes.into()
    }
}

impl End for Port {
    fn bytes(self) -> [u8; 4] {
        self.0.to_ne_bytes()
    }

    fn from_bytes(bytes: [u8; 4]) -> Self {
        Port(u32::from_ne_bytes(bytes))
    }
}

impl<E: End> Pair<E> {
    /// Returns the pair as a key of a set.
    fn bytes(self) -> Vec<u8> {
        [self.from.bytes(), self.to.bytes()].concat()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (from, to) = bytes.split_first_chunk::<4>()?;
        Some(Pair { from: E::from_bytes(*from), to: E::from_bytes(to.try_into().ok()?) })
    }
}
