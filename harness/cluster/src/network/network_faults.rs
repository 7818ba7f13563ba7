//! Combines the active network faults into one state for each link. A *partition* drops packets, a *hold* queues them
//! until the fault ends, and an *impairment* adds delay, loss or the like. A `Grudge` (Jepsen's term) is a set of
//! directed links. An `ImpairAct` is an impairment together with the links that it applies to.
//!
//! A link is blocked while any fault partitions it. A link that two faults impair has the sum of their delays, and
//! loses each packet that either of them drops.

use std::collections::BTreeMap;

use plan::fault::ImpairAct;
use plan::grudge::Grudge;
use plan::impairment::Impairment;

/// The network's permanent impairments, and its active faults. The maps are keyed by the fault's number in the plan.
#[derive(Debug, Default)]
pub(crate) struct NetworkFaults {
    /// The permanent impairment of the links between data centres.
    pub(crate) wan: Option<ImpairAct>,
    /// The permanent impairment of all links.
    pub(crate) lan: Option<ImpairAct>,
    pub(crate) partitions: BTreeMap<u64, Grudge>,
    pub(crate) impairment_faults: BTreeMap<u64, ImpairAct>,
    pub(crate) holds: BTreeMap<u64, Grudge>,
}

impl NetworkFaults {
    pub(crate) fn partitioned_links(&self) -> Grudge {
        self.partitions.values().fold(Grudge::none(), Grudge::union)
    }

    /// Whether packets pass both ways between `a` and `b`. The fault with the number `except` is ignored.
    pub(crate) fn connects(&self, a: &str, b: &str, except: Option<u64>) -> bool {
        let blocking = self.partitions.iter().chain(&self.holds);
        let mut others = blocking.filter(|(number, _)| Some(**number) != except);
        !others.any(|(_, grudge)| grudge.cuts(a, b) || grudge.cuts(b, a))
    }

    pub(crate) fn impairments(&self) -> BTreeMap<(String, String), Impairment> {
        let mut links = BTreeMap::<(String, String), Impairment>::new();
        for ImpairAct { links: selected, how: impairment } in
            self.wan.iter().chain(&self.lan).chain(self.impairment_faults.values())
        {
            for (from, to) in selected.pairs() {
                let link = links.entry((from.to_owned(), to.to_owned())).or_default();
                *link = link.and(*impairment);
            }
        }
        links
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_impairments_of_a_link_add_up_until_one_ends() {
        let names = ["n1", "n2", "n3"].map(str::to_owned);
        let [n1, n2, n3] = names.each_ref().map(std::slice::from_ref);
        let link = |from: &[String], to: &[String]| (from[0].clone(), to[0].clone());
        let mut network_faults = NetworkFaults::default();
        let slow = ImpairAct { links: Grudge::one_way(n1, &names[1..]), how: Impairment::slow() };
        let flaky = ImpairAct { links: Grudge::one_way(n1, n2), how: Impairment::flaky() };
        network_faults.impairment_faults.extend([(1, slow), (2, flaky)]);
        let both = Impairment { loss: 0.2, ..Impairment::slow() };
        let expected = [(link(n1, n2), both), (link(n1, n3), Impairment::slow())];
        assert_eq!(network_faults.impairments(), expected.into());
        network_faults.impairment_faults.remove(&2);
        assert_eq!(network_faults.impairments()[&link(n1, n2)], Impairment::slow());
    }

    #[test]
    fn the_distance_between_data_centres_adds_to_every_fault_and_outlasts_it() {
        let names = ["n1", "n2"].map(str::to_owned);
        let links = || Grudge::split(&names.each_ref().map(|name| vec![name.clone()]));
        let wan = Some(ImpairAct { links: links(), how: Impairment::slow() });
        let mut network_faults = NetworkFaults { wan, ..NetworkFaults::default() };
        let delay = |faults: &NetworkFaults| {
            let all = faults.impairments();
            all.values().map(|how| how.delay.as_millis()).collect::<Vec<_>>()
        };
        let slow = ImpairAct { links: links(), how: Impairment::slow() };
        network_faults.impairment_faults.insert(1, slow);
        assert_eq!(delay(&network_faults), [100, 100]);
        network_faults.impairment_faults.remove(&1);
        assert_eq!(delay(&network_faults), [50, 50]);
    }
}
