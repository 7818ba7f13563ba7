//! Cuts in the kernel's packet filter, through netlink and without the program `nft`.
//!
//! Source: linux/netfilter/nf_tables.h.

pub(super) mod bridge;
mod container;
mod firewall;
mod message;
mod rule;
mod set;
mod socket;

use std::net::Ipv4Addr;
use std::time::Duration;

pub(crate) use container::TrafficCounter;
pub(super) use container::redirect_port;
pub use firewall::Firewall;
pub(super) use socket::Netfilter;

/// The name of the only table that schism creates or changes.
const TABLE: &str = "schism";
/// How long a cut on a host lasts unless it is renewed.
pub const LEASE: Duration = Duration::from_secs(10);

/// A directed pair: packets from one node to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pair {
    pub(super) from: Ipv4Addr,
    pub(super) to: Ipv4Addr,
}

impl Pair {
    /// Returns both addresses as they are in an IPv4 header.
    fn bytes(self) -> Vec<u8> {
        [self.from.octets(), self.to.octets()].concat()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (from, to) = bytes.split_first_chunk::<4>()?;
        Some(Pair { from: (*from).into(), to: <[u8; 4]>::try_from(to).ok()?.into() })
    }
}
