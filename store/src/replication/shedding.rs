//! Load shedding: decides from the [backlogs](crate::peer::backlog) of a key's replicas whether a request
//! begins, and which replicas it leaves out.
//!
//! A request is refused before anything is sent if its quorum would need a replica whose backlog is full.
//! A replica that is far behind, and that the quorum does not need, gets a hint instead of the write. So
//! one slow node neither delays clients nor collects requests that it could only answer too late.

use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::peer::backlog::Fill;
use crate::replication::quorum::{Progress, WriteQuorum};

/// The replicas of a key, and how many of them must answer.
#[derive(Clone, Copy)]
pub struct Demand<'a> {
    /// The replicas that are asked.
    pub replicas: &'a Owners,
    /// The nodes that replace unreachable ones.
    pub fallbacks: &'a [NodeId],
    /// The answers that are needed.
    pub level: Level,
}

impl Demand<'_> {
    /// The replica because of which the request must be refused. `fill` is `None` for an unreachable node.
    pub fn bottleneck(self, fill: impl Fn(&NodeId) -> Option<Fill>) -> Option<NodeId> {
        let mut quorum = WriteQuorum::of(self.replicas.clone(), self.level);
        let mut fallbacks = self.fallbacks.iter().filter_map(&fill);
        let mut bottleneck = None;
        for replica in self.replicas.iter() {
            match fill(replica).or_else(|| fallbacks.next()) {
                Some(Fill::Open) => drop(quorum.add(replica)),
                Some(_) if quorum.tally().counts(replica) => bottleneck = Some(replica),
                _ => {}
            }
        }
        bottleneck.filter(|_| quorum.progress() != Progress::Met).cloned()
    }

    /// Whether a write leaves `replica` out.
    pub fn skips(self, replica: &NodeId, fill: impl Fn(&NodeId) -> Option<Fill>) -> bool {
        let mut quorum = WriteQuorum::of(self.replicas.clone(), self.level);
        for node in self.replicas.iter().filter(|node| fill(node) == Some(Fill::Open)) {
            quorum.add(node);
        }
        fill(replica) == Some(Fill::Overfull) && quorum.progress() == Progress::Met
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::replication::version::test_records::node;

    /// `fills` has a letter for each of n1 to n4: open, full, overfull (`F`) or unreachable. n4 is a fallback.
    /// Returns the bottleneck, and whether n3 is left out.
    fn decide(fills: &str, w: usize, is_sloppy: bool) -> (Option<NodeId>, bool) {
        let replicas = Owners::from(Arc::<[NodeId]>::from(["n1", "n2", "n3"].map(node)));
        let fallbacks = &[node("n4")][..usize::from(is_sloppy)];
        let fill = |it: &NodeId| match fills.as_bytes()[usize::from(it.as_bytes()[1] - b'1')] {
            b'o' => Some(Fill::Open),
            b'f' => Some(Fill::Full),
            b'F' => Some(Fill::Overfull),
            _ => None,
        };
        let demand = Demand { replicas: &replicas, fallbacks, level: Level::Count(w) };
        (demand.bottleneck(fill), demand.skips(&node("n3"), fill))
    }

    #[test]
    fn a_request_is_refused_only_if_its_quorum_needs_a_full_replica() {
        assert_eq!(decide("oof-", 2, false), (None, false));
        assert_eq!(decide("ooF-", 2, false), (None, true));
        assert_eq!(decide("ooF-", 3, false), (Some(node("n3")), false));
        assert_eq!(decide("ofF-", 2, false), (Some(node("n3")), false));
        assert_eq!(decide("of--", 2, false), (Some(node("n2")), false));
        assert_eq!(decide("o---", 2, false), (None, false), "a partition is no overload");
    }

    #[test]
    fn a_fallback_counts_for_an_unreachable_replica() {
        assert_eq!(decide("of-o", 2, true).0, None);
        assert_eq!(decide("o--f", 2, true).0, Some(node("n2")));
    }
}
