//! Quotas: how many of which replicas must answer, by the consistency level of a request.

use std::fmt;

use smallvec::SmallVec;

use crate::bug::Bug;
use crate::cluster::owners::{ByCentre, Owners};
use crate::cluster::ring::NodeId;
use crate::config::Level;

/// A number of answers that are needed from some of the replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Quota {
    /// The indices of these replicas in the list of all.
    pub(super) places: SmallVec<u16, 8>,
    pub(super) needed: usize,
}

/// More answers than any quota has replicas: the level asks for more replicas than there are.
const IMPOSSIBLE: usize = usize::MAX;

/// The answers needed from `n` replicas that are one group.
pub(super) fn needed(level: Level, n: usize) -> usize {
    match level {
        // A quorum of none would be met without any answer.
        Level::Count(count) => count.max(1),
        level => level.of(n).unwrap_or(IMPOSSIBLE),
    }
}

/// The quotas of a request at `level`, all of which must be met; `None` if all replicas are one group.
pub(super) fn quotas(owners: &Owners, level: Level) -> Option<Box<[Quota]>> {
    let rings = owners.rings()?;
    if Bug::RingsCountedTogether.is_planted() && owners.are_changing() {
        return None;
    }
    let mut quotas: Vec<Quota> = Vec::new();
    for quota in rings.iter().flat_map(|ring| of_ring(owners, ring, level)) {
        // Where no replica moves, both rings ask the same.
        if !quotas.contains(&quota) {
            quotas.push(quota);
        }
    }
    Some(quotas.into())
}

fn of_ring(owners: &Owners, ring: &ByCentre, level: Level) -> SmallVec<Quota, 2> {
    let quota = |nodes: &mut dyn Iterator<Item = &NodeId>| {
        let place = |node: &NodeId| owners.iter().position(|it| it == node);
        let places = nodes.filter_map(|node| u16::try_from(place(node)?).ok());
        let mut places: SmallVec<_, _> = places.collect();
        places.sort_unstable();
        Quota { needed: needed(level, places.len()), places }
    };
    if level == Level::EachQuorum {
        return ring.centres().map(|centre| quota(&mut centre.iter())).collect();
    }
    // Where this node's data centre has no replica of the key, those of all others count.
    let is_local = level.is_local() && !ring.local.is_empty();
    let all = ring.centres().flatten();
    let one = if is_local { quota(&mut ring.local.iter()) } else { quota(&mut all.into_iter()) };
    SmallVec::from_iter([one])
}

impl Quota {
    /// Whether the replica at this index is one of them.
    pub(super) fn has(&self, place: usize) -> bool {
        self.places.iter().any(|at| usize::from(*at) == place)
    }

    /// Prints `2 of n1, n2, n3`.
    pub(super) fn describe(&self, f: &mut fmt::Formatter<'_>, all: &[NodeId]) -> fmt::Result {
        let names: Vec<&str> =
            self.places.iter().map(|at| all[usize::from(*at)].as_str()).collect();
        write!(f, "{} of {}", self.needed, names.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::ring::{KeyNodes, PreferenceList, Site, Sites};
    use crate::replication::quorum::{Progress, WriteQuorum};
    use crate::replication::version::test_records::node;

    /// The replicas `e1`, `e2`, `e3` in the east and `w1`, `w2`, `w3` in the west, seen from `me`; the
    /// key moves from `e3` to `e4` if it `moves`.
    fn owners(me: &str, moves: bool) -> Owners {
        let all = ["e1", "e2", "e3", "w1", "w2", "w3"].map(node);
        let site = |node: NodeId| {
            let site = Site { datacentre: node.as_str()[..1].to_owned(), rack: String::new() };
            (node, site)
        };
        let sites: Sites = all.iter().cloned().chain([node("e4")]).map(site).collect();
        let other = ["e1", "e2", "e4", "w1", "w2", "w3"].map(node).to_vec();
        let list = PreferenceList { primaries: all.to_vec(), fallbacks: Vec::new() };
        Owners::of(&KeyNodes { list, other: moves.then_some(other) }, &node(me), &sites)
    }

    /// What is known after each of these acknowledgements.
    fn states(owners: &Owners, level: Level, nodes: &str) -> Vec<Progress> {
        let mut quorum = WriteQuorum::of(owners.clone(), level);
        nodes.split(' ').map(|name| quorum.add(&node(name))).collect()
    }

    #[test]
    fn answers_count_where_the_level_says() {
        use Progress::{Met, Pending};
        let (east, west) = (owners("e1", false), owners("w1", false));
        assert_eq!(
            states(&east, Level::LocalQuorum, "w1 e1 w2 e2"),
            [Pending, Pending, Pending, Met]
        );
        assert_eq!(states(&west, Level::LocalQuorum, "w1 e1 w2"), [Pending, Pending, Met]);
        assert_eq!(states(&east, Level::EachQuorum, "e1 e2 e3 w1 w2")[3..], [Pending, Met]);
        assert_eq!(states(&east, Level::Quorum, "e1 e2 e3 w1")[2..], [Pending, Met]);
        assert_eq!(states(&east, Level::LocalOne, "w1 e3"), [Pending, Met]);
        assert_eq!(
            states(&owners("x1", false), Level::LocalQuorum, "w1 w2 e1 e2")[2..],
            [Pending, Met]
        );
    }

    #[test]
    fn a_key_that_moves_needs_its_old_and_new_replicas_in_the_data_centre() {
        use Progress::{Met, Pending};
        let moving = owners("e1", true);
        assert_eq!(states(&moving, Level::LocalQuorum, "e1 e3 e4"), [Pending, Pending, Met]);
        let quorum = WriteQuorum::of(moving, Level::LocalQuorum);
        let text = "write needs 2 of e1, e2, e3 and 2 of e1, e2, e4, 0 acknowledged";
        assert!(quorum.to_string().starts_with(text), "{quorum}");
    }

    #[test]
    fn a_lost_data_centre_makes_only_levels_unreachable_that_need_it() {
        for (level, expected) in [
            (Level::LocalQuorum, Progress::Pending),
            (Level::EachQuorum, Progress::Unreachable),
            (Level::Quorum, Progress::Unreachable),
            (Level::Count(3), Progress::Pending),
        ] {
            let mut quorum = WriteQuorum::of(owners("e1", false), level);
            for name in ["w1", "w2", "w3"] {
                quorum.refuse(&node(name));
            }
            assert_eq!(quorum.progress(), expected, "{level}");
        }
    }
}
