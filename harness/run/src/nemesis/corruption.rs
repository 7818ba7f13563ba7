//! Restarts nodes that exit on a file that `file-corruption` has damaged, which can happen long after the fault.

use anyhow::Result;
use cluster::Cluster;
use plan::fault::FaultTag;

use super::FaultScheduler;
use crate::nemesis::fault::Evidence;

impl FaultScheduler {
    /// Restarts each such node with an empty directory, unless an active fault controls its process. The node of a
    /// one-node cluster gets its intact files back instead, if no operation has succeeded since the corruption. Returns
    /// whether any node was restarted.
    pub(crate) async fn replace_corrupted_disks(&mut self, cluster: &mut Cluster) -> Result<bool> {
        let (faulted, mut has_replaced) = (self.reserved_nodes(), false);
        let nodes = cluster.nodes().iter();
        let corrupted =
            nodes.filter(|(name, node)| node.runs_on_corrupt_data && !faulted.contains(*name));
        for node in corrupted.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let Some(exit) = cluster.disk(&node)?.exit_on_bad_data()? else { continue };
            let (is_restarted, outcome) = if cluster.tested_nodes().count() > 1 {
                cluster.disk(&node)?.erase()?;
                (true, format!("{exit}; restarted with an empty directory"))
            } else if self.recorder.counts().ok == self.successes_at_corruption
                && cluster.disk(&node)?.restore_backup()?
            {
                (true, format!("{exit}; restarted with its intact files"))
            } else {
                cluster.node(&node)?.runs_on_corrupt_data = false;
                (false, format!("{exit}; it has the only copy of its data, and stays down"))
            };
            match self.recovering.values_mut().find(|state| {
                state.planned.act.has_tag(FaultTag::KeepsCorruption)
                    && state.restarted_nodes.contains(&node)
            }) {
                Some(state) => state.evidence.note(Evidence::ON_CORRUPTED_DISK, outcome),
                None => self.recorder.record_unchecked(format!(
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
