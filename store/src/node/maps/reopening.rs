//! Decides when a node must reopen its directory to use a map, because its records do not fit that.
//! The start then [converts](crate::node::conversion) them.

use std::sync::Arc;

use super::Maps;
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::map::ClusterMap;
use crate::cluster::topology::Fence;
use crate::replication::coordinator::Coordinator;

impl Maps {
    /// Whether records may have to be converted before the node uses these `keyspaces`.
    pub(super) fn must_reopen(&self, keyspaces: &Keyspaces) -> bool {
        let Coordinator { placement, replica, hints, .. } = &*self.coordinator;
        let was_purged =
            |name: &String| placement.now().fences().get(name) == Some(&Fence::Purging);
        let has_records = replica.live_keys() + replica.tombstones() > 0 || hints.pending() > 0;
        has_records && !self.keyspaces().incompatible(keyspaces).iter().all(was_purged)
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
            // Otherwise the directory has missed steps of the change.
            if !map.converts_records()
                || identity
                    .map
                    .as_ref()
                    .is_none_or(|it| it.keyspace_change() != map.keyspace_change())
            {
                identity.distrust();
            }
            identity.adopt(topology);
            identity.use_map(map);
        })
        .await
    }
}
