//! Restarts nodes that exit when they read a file corrupted by the `file-corruption` fault, even long after it ended.

use anyhow::Result;
use cluster::Cluster;
use plan::fault::FaultTag;

use super::FaultScheduler;
use crate::nemesis::fault::Evidence;

impl FaultScheduler {
    /// Restarts each node that exited on corrupted data with an empty directory, unless an active fault controls it. In
    /// a one-node cluster that would lose all data, so a backup from before the corruption is restored instead. If an
    /// operation has succeeded since that backup, the node stays down. Returns whether any node was restarted.
    pub(crate) async fn replace_corrupted_disks(&mut self, cluster: &mut Cluster) -> Result<bool> {
        let (reserved, mut any_restarted) = (self.reserved_nodes(), false);
        let nodes = cluster.nodes().iter();
        let corrupted =
            nodes.filter(|(name, node)| node.runs_on_corrupt_data && !reserved.contains(*name));
        for node in corrupted.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let Some(exit) = cluster.disk(&node)?.exit_on_bad_data()? else { continue };
            let (should_restart, outcome) = if cluster.tested_nodes().count() > 1 {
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
            // Add the outcome to the fault's evidence if that is still open. Otherwise list it as not checked.
            match self.recovering.values_mut().find(|state| {
                state.planned.act.has_tag(FaultTag::KeepsCorruption)
                    && state.restarted_nodes.contains(&node)
            }) {
                Some(state) => state.evidence.note(Evidence::ON_CORRUPTED_DISK, outcome),
                None => self.recorder.record_unchecked(format!(
                    "whether an earlier file corruption is why {node} {outcome}"
                ))?,
            }
            if should_restart {
                cluster.restart(&[node]).await?;
                any_restarted = true;
            }
        }
        Ok(any_restarted)
    }
}
