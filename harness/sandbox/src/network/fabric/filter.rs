//! The packet filter of a run's bridge.

use netlink_packet_netfilter::NetfilterProtoFamily::Bridge;

use super::{FabricError, Pair};
use crate::network::nftables::{Netfilter, Port, bridge};

/// The filter of a run's bridge, in the network namespace of the thread that loaded it.
#[derive(Debug)]
pub(super) struct Filter(Netfilter);

impl Filter {
    /// Loads the filter of a network with these pairs, of which none is cut yet.
    pub(super) fn load(pairs: &[Pair], inlet: Port) -> Result<Self, FabricError> {
        let failed =
            |source| FabricError::Filter { doing: "load a packet filter for the bridge", source };
        let mut netfilter = Netfilter::open().map_err(failed)?;
        netfilter.commit(bridge::install(pairs, inlet)).map_err(failed)?;
        Ok(Filter(netfilter))
    }

    /// Atomically replaces the pairs that are cut, and those that take the detour.
    pub(super) fn replace(&mut self, cuts: &[Pair], detours: &[Pair]) -> Result<(), FabricError> {
        let replaced = self.0.commit(bridge::replace(cuts, detours));
        replaced
            .map_err(|source| FabricError::Filter { doing: "update the partition rules", source })
    }

    /// Returns how many packets each pair has lost to cuts since the filter was loaded.
    pub(super) fn counts(&mut self) -> Result<Vec<(Pair, u64)>, FabricError> {
        let counts = self.0.counts(Bridge);
        counts.map_err(|source| FabricError::Filter { doing: "count dropped packets", source })
    }
}

/// Loads the filter of a network of two nodes, to find out whether the kernel allows it.
///
/// *Requires*: a temporary namespace.
pub(crate) fn try_filter() -> Result<(), FabricError> {
    Filter::load(&[Pair { from: Port(1), to: Port(2) }], Port(3)).map(drop)
}
