//! Decides when a node must reopen its directory to use a map, because its records do not fit that.
//!
//! Nodes with empty disks that reach only each other cannot tell whether their cluster is new, so they
//! take writes by their files. If those list no other member, the cluster is *split*: they also answer
//! reads, and count the versions of registers from zero. Such records are
//! [converted](crate::node::conversion). Those of an old copy must not be, so a split needs evidence.

use std::sync::Arc;

use super::Maps;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::{Fence, Topology};
use crate::peer::message::Introduction;
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::ReplicaError;

impl Maps {
    /// Notes a split if a member that the file does not list has known only earlier disks of this node.
    pub(super) fn detect_split(&self, stranger: &Introduction) {
        let (born, own) = self.identity.read(|it| (it.born, it.checkpoint.unwrap_or_default()));
        let is_known = stranger.your_checkpoints.iter().any(|it| it.directory == own.directory);
        let is_later = stranger.your_boots.iter().max().is_some_and(|boot| *boot < born);
        self.volatile().is_split |= is_later && !is_known;
    }

    /// Notes a split if a member reports one, and this directory has known no earlier disk of that member.
    pub(super) fn detect_shared_split(&self, member: &NodeId, introduction: &Introduction) {
        let directory = introduction.checkpoint.unwrap_or_default().directory;
        let volatile = &mut *self.volatile();
        let mut known =
            volatile.roster.members.get(member).into_iter().flat_map(|it| &it.checkpoints);
        volatile.is_split |= introduction.was_split && known.all(|it| it.directory == directory);
    }

    /// Whether records must be converted or set aside before `map` is used. Records a split. Blocks.
    pub(super) fn must_reopen(
        &self,
        map: &ClusterMap,
        topology: &Topology,
        keyspaces: &Keyspaces,
    ) -> Result<bool, ReplicaError> {
        let Coordinator { placement, replica, hints, .. } = &*self.coordinator;
        let is_provisional = self.identity.read(|it| it.provisional);
        let has_records = replica.live_keys() + replica.tombstones() > 0 || hints.pending() > 0;
        let is_split = self.volatile().is_split;
        if is_provisional
            && self
                .identity
                .read(|it| (is_split || it.was_split) && it.has_forgotten_steps_to(map, topology))
        {
            self.identity.update(|it| it.was_split = true)?;
            return Ok(has_records);
        }
        for keyspace in self.keyspaces().incompatible(keyspaces) {
            let was_purged = placement.now().fences().get(&keyspace) == Some(&Fence::Purging);
            // Clients may still write to the keyspace, which was never closed here.
            let may_get_records = is_provisional && has_records;
            if !was_purged && (may_get_records || replica.find_key(&keyspace, |_| true)?.is_some())
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Stores the map with which the directory is reopened. *Requires* that the node has stopped serving.
    pub(in crate::node) async fn prepare_reopening(
        self: &Arc<Self>,
        map: ClusterMap,
    ) -> Result<(), String> {
        // Other nodes of a split must convert their records before this one sends them the cluster's.
        self.tell(self.coordinator.peers.nodes(), &map).await;
        self.store_roster().await?;
        let topology = map.topology(&self.identity.topology());
        self.update_identity(|identity| {
            // Otherwise it may be an old snapshot, whose records were deleted since.
            let provisional =
                identity.is_unproven() || (identity.provisional && identity.was_split);
            identity.distrust();
            identity.adopt(topology);
            identity.use_map(map);
            identity.provisional = provisional;
        })
        .await
    }
}
