//! Decides whether a map may follow another: it must keep enough replicas, overlapping quorums, and a
//! copy of every acknowledged write. The answers depend on the maps, not on the command or the node.

use std::collections::BTreeSet;

use super::{Change, ClusterMap, Phase, Refusal};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::{Loss, Topology, replicas, sites};

impl ClusterMap {
    /// Returns `next`, unless in the end too few members would hold keys, or quorums would no longer
    /// overlap. In a removal the replicas are gone already, so it is refused only if no other data
    /// centre has some.
    pub(super) fn checked(
        &self,
        next: ClusterMap,
        keyspaces: &Topology,
        is_removal: bool,
    ) -> Result<ClusterMap, Refusal> {
        let (sites, before, after) = (sites(&next.members), self.weights(), next.final_weights());
        let own = next.keyspace_change().map(|it| &it.to).or(next.keyspaces.as_ref());
        for (keyspace, it) in
            own.map_or_else(|| keyspaces.keyspaces.clone(), Keyspaces::replication)
        {
            let [was, is] = [&before, &after].map(|weights| replicas(weights, &sites, it.n));
            let all = is.iter().sum::<usize>();
            let may_shrink = is_removal && was.len() > 1 && all > 0;
            if !is.contains(&it.n) && all < was.iter().sum() && !may_shrink {
                let members = is.iter().copied().max().unwrap_or(0);
                let place = if was.len() > 1 { " of one data centre" } else { "" };
                return Err(Refusal::TooFew { keyspace, n: it.n, members, place });
            }
            if it.is_consistent(&was) && !it.is_consistent(&is) && !is_removal {
                return Err(Refusal::Apart { keyspace, replicas: all, r: it.r, w: it.w });
            }
        }
        Ok(next)
    }

    /// Returns the acknowledged writes that may have no copy left once `next` follows this map.
    ///
    /// `keyspaces` count if the map has none. Members with `lost_disks` have not caught up yet.
    /// `is_used` tells whether any member has had a record of a keyspace.
    pub fn loss(
        &self,
        next: &ClusterMap,
        keyspaces: &Topology,
        lost_disks: &BTreeSet<NodeId>,
        is_used: impl Fn(&str) -> bool,
    ) -> Option<Loss> {
        let mut topology = self.topology(keyspaces);
        if let Some((read, _)) = self.keyspace_sides() {
            // Earlier writes did not wait for the larger quorum of the change.
            topology.keyspaces = read.replication();
        }
        // The ring that reads use has every write.
        let holds_keys = |node: &&NodeId| topology.members.get(*node).is_some_and(|it| *it > 0);
        next.dead.difference(&self.dead).find(holds_keys)?;
        let is_intact = |node: &NodeId| !next.dead.contains(node) && !lost_disks.contains(node);
        let mut survivors = topology.clone();
        survivors.members.retain(|node, _| is_intact(node));
        let loss = topology.irreplaceable(&survivors, is_used)?;
        // So has the old ring, to which a cancelled switch returns.
        match (&self.change, &next.change) {
            (
                Some(Change { phase: Phase::Switch, cancelled: false, keyspaces: None, .. }),
                Some(Change { cancelled: true, to, .. }),
            ) if to.keys().all(is_intact) => None,
            _ => Some(loss),
        }
    }
}
