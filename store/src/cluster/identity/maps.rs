//! How an identity follows the maps of its cluster.

use std::collections::BTreeMap;

use super::Identity;
use crate::cluster::agreement::Votes;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;

impl Identity {
    /// The epoch of the map; 0 if there is none.
    pub(crate) fn epoch(&self) -> u64 {
        self.map.as_ref().map_or(0, |map| map.epoch)
    }

    /// Whether reads have switched to another ring in `map` without this directory. That needs every
    /// member, so the node has run with another directory meanwhile.
    pub(crate) fn has_forgotten_steps_to(&self, map: &ClusterMap, topology: &Topology) -> bool {
        let holders = |ring: &BTreeMap<NodeId, u32>| {
            ring.clone().into_iter().filter(|(_, weight)| *weight > 0).collect::<Vec<_>>()
        };
        let Some(last) = self.topologies.last() else { return false };
        let mut known = [&last.members].into_iter().chain(&last.other);
        // A cluster of one decides each map itself.
        let has_missed_own_map =
            last.members.len() == 1 && self.votes.is_empty() && map.members.len() > 1;
        has_missed_own_map || known.all(|ring| holders(ring) != holders(&topology.members))
    }

    /// The keyspaces of the cluster that has `map`. If that has never changed them online and this node has,
    /// it did so apart from its cluster, and returns to its file.
    pub(crate) fn keyspaces_with(&self, map: &ClusterMap) -> Option<Keyspaces> {
        let has_changed = self.map.as_ref().is_some_and(|it| it.keyspaces.is_some());
        let own =
            self.keyspaces.as_ref().map(|it| if has_changed { &it.file } else { &it.current });
        map.keyspaces.as_ref().or(own).cloned()
    }

    /// Records the map that is used from now on.
    pub fn use_map(&mut self, map: ClusterMap) {
        if let (Some(agreed), Some(stored)) = (self.keyspaces_with(&map), &mut self.keyspaces)
            && stored.current != agreed
        {
            stored.change_online(agreed);
        }
        if map.epoch == self.epoch() + 1 {
            self.copied_at = None;
        }
        (self.map, self.votes, self.provisional) = (Some(map), Votes::default(), false);
    }
}
