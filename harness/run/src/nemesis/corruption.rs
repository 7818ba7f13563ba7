//! Replaces the disks of nodes that exit on a corrupted file, also long after the fault.

use anyhow::Result;
use cluster::Cluster;
use plan::fault::FaultTag;

use super::FaultScheduler;
use crate::nemesis::fault::Evidence;

impl FaultScheduler {
    /// Restarts each node that has exited on a corrupted file with an empty directory, unless a fault holds it.
    /// A single node gets its intact files instead, if that loses nothing. Returns whether there was one.
    pub(crate) async fn replace_corrupted_disks(&mut self, cluster: &mut Cluster) -> Result<bool> {
        let (held, mut has_replaced) = (self.held_nodes(), false);
        let nodes = cluster.nodes().iter();
        let corrupted = nodes.filter(|(name, node)| node.keeps_corruption && !held.contains(*name));
        for node in corrupted.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let Some(exit) = cluster.disk(&node)?.exit_on_old_copy()? else { continue };
            let (is_restarted, outcome) = if cluster.tested_nodes().count() > 1 {
                cluster.disk(&node)?.erase()?;
                (true, format!("{exit}; restarted with an empty directory"))
            } else if self.recorder.tally().ok == self.served_before_corruption
                && cluster.disk(&node)?.restore_backup()?
            {
                (true, format!("{exit}; restarted with its intact files"))
            } else {
                cluster.node(&node)?.keeps_corruption = false;
                (false, format!("{exit}; it has the only copy of its data, and stays down"))
            };
            match self.recovering.values_mut().find(|it| {
                it.fault.act.has(FaultTag::KeepsCorruption) && it.started.contains(&node)
            }) {
                Some(state) => state.evidence.note(Evidence::ON_CORRUPTED_DISK, outcome),
                None => self.recorder.not_checked(format!(
                    "whether an earlier file corruption is why {node} {outcome}"
                ))?,
            }
            if is_restarted {
                cluster.restart(&[node]).await?;
                has_replaced = true;
            }
        }
        Ok(has_replaced)
    }
}
