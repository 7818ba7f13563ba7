//! Cuts links, and counts the packets dropped on them.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::{FaultAction, Healed, Target};
use crate::cluster::Dropped;
use crate::plan::grudge::Grudge;

/// A cut in force.
pub(super) struct Cut {
    grudge: Grudge,
    /// The counters before the cut began.
    before: Dropped,
}

impl Cut {
    pub(super) fn new(grudge: Grudge) -> Cut {
        Cut { grudge, before: Dropped::new() }
    }
}

impl FaultAction for Cut {
    fn inject<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.before = to.cluster.dropped()?;
            to.cluster.cut(to.fault, &self.grudge)
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            to.cluster.mend(to.fault)?;
            let packets = dropped_by(&self.grudge, &self.before, &to.cluster.dropped()?);
            to.evidence.has_bitten(packets.values().any(|&count| count > 0));
            to.evidence.note("packets dropped", packets.values().sum::<u64>());
            to.evidence.note("by link", packets);
            Ok(Healed::Over)
        })
    }
}

/// Returns the packets dropped on the links of `grudge` between two readings of the counters.
fn dropped_by(grudge: &Grudge, before: &Dropped, after: &Dropped) -> BTreeMap<String, u64> {
    let count =
        |reading: &Dropped, link: &(String, String)| reading.get(link).copied().unwrap_or(0);
    grudge
        .pairs()
        .map(|(from, to)| {
            let link = (from.to_owned(), to.to_owned());
            let packets = count(after, &link).saturating_sub(count(before, &link));
            (format!("{from} → {to}"), packets)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_is_credited_only_with_what_its_own_links_dropped_meanwhile() {
        let link = |from: &str, to: &str| (from.to_owned(), to.to_owned());
        let before = Dropped::from([(link("n1", "n2"), 5), (link("n3", "n2"), 1)]);
        let after = Dropped::from([(link("n1", "n2"), 12), (link("n3", "n2"), 90)]);
        let grudge = Grudge::one_way(&["n1".to_owned()], &["n2".to_owned()]);
        let packets = dropped_by(&grudge, &before, &after);
        assert_eq!(packets, BTreeMap::from([("n1 → n2".to_owned(), 7)]));
    }
}
