//! Networks between nodes, with partitions and impaired links.

pub(crate) mod dns;
pub mod fabric;
pub mod grudge;
pub mod impairment;
pub mod names;
pub mod nftables;
pub mod relays;
pub mod silence;

/// The 2450 directed pairs of 50 nodes are cut in a few milliseconds. Above 57 nodes the largest
/// partition would not fit into one netlink message, and cuts would not be atomic.
pub const NODES_MAX: usize = 50;

/// Name of the relay tier in reports.
pub const ON_RELAYS: &str = "relays (loopback)";
