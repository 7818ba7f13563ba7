//! Holds the traffic of links, and releases it without loss.
//!
//! In namespaces, packets wait in the thread that also delays them. Relays hold bytes during any partition.

use anyhow::Result;

use super::{Cluster, Network};
use crate::plan::fault::Impaired;
use crate::plan::grudge::Grudge;
use crate::plan::impairment::Impairment;

impl Cluster {
    /// Holds the traffic of `links` on behalf of `fault`.
    pub(crate) fn hold(&mut self, fault: u64, links: &Grudge) -> Result<()> {
        if !matches!(self.network, Network::Namespaces(_)) {
            return self.cut(fault, links);
        }
        self.impair(fault, &Impaired { links: links.clone(), how: Impairment::default() })?;
        self.network_faults.holds.insert(fault, links.clone());
        self.apply_holds()
    }

    /// Delivers the traffic that only `fault` holds, before any later packet.
    pub(crate) fn release(&mut self, fault: u64) -> Result<()> {
        self.network_faults.holds.remove(&fault);
        self.apply_holds()?;
        self.repair(fault)?;
        self.mend(fault)
    }

    /// Returns running totals for `links`: the packets that have entered a queue, and those that were dropped there.
    pub(crate) fn queued_packets(&mut self, links: &Grudge) -> Result<(u64, u64)> {
        if !matches!(self.network, Network::Namespaces(_)) {
            let held = self.dropped()?.into_iter().filter(|((from, to), _)| links.cuts(from, to));
            return Ok((held.map(|(_, chunks)| chunks).sum(), 0));
        }
        let totals = self.carried().into_iter().filter(|((from, to), _)| links.cuts(from, to));
        Ok(totals.fold((0, 0), |(queued, dropped), (_, it)| {
            (queued + it.packets, dropped + it.overflowed + it.cut + it.lost)
        }))
    }

    fn apply_holds(&mut self) -> Result<()> {
        if let Network::Namespaces(fabric) = &mut self.network {
            fabric.set_held(
                &self.network_faults.holds.values().fold(Grudge::none(), Grudge::union),
            )?;
        }
        Ok(())
    }
}
