//! Restarts nodes that exit when they read a file corrupted by the `file-corruption` fault, even long after it ended.

use anyhow::Result;
use cluster::Cluster;
use plan::fault::FaultTag;

use super::FaultScheduler;
use crate::nemesis::fault::Evidence;

impl FaultScheduler {
    /// Restarts the nodes that exited on corrupted data, unless an active fault has reserved them for its own use.
    /// Returns whether it restarted any. A node normally gets an empty directory, and fetches its data from its peers.
    /// The only node of a cluster gets a backup from before the corruption instead. If the count of successful client
    /// operations (`counts().ok`) has grown since then, the backup may be outdated, so the node stays down.
    pub(crate) async fn replace_corrupted_disks(&mut self, cluster: &mut Cluster) -> Result<bool> {
        let (reserved, mut any_restarted) = (self.reserved_nodes(), false);
        let nodes = cluster.nodes().iter();
        let corrupted =
            nodes.filter(|(name, node)| node.runs_on_corrupt_data && !reserved.contains(*name));
        for node in corrupted.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            let Some(exit) = cluster.disk(&node)?.poll_exit_on_bad_data()? else { continue };
            let (should_restart, outcome) = if cluster.tested_nodes().count() > 1 {
                cluster.disk(&node)?.erase()?;
                (true, format!("{exit}; restarted with an empty directory"))
            } else if self.recorder.counts().ok == self.successes_at_corruption
                && cluster.disk(&node)?.restore_backup()?
            {
                (true, format!("{exit}; restarted with its intact files"))
            } else {
                cluster.node(&node)?.runs_on_corrupt_data = false; // Later calls then skip this node.
                (false, format!("{exit}; it has the only copy of its data, and stays down"))
            };
            // Add the outcome to the evidence of the fault that left the corrupted file (`KeepsCorruption`), if it is
            // among the ended faults that are still `recovering`. Otherwise the report lists the exit as not checked.
            match self.recovering.values_mut().find(|fault| {
                fault.planned.act.has_tag(FaultTag::KeepsCorruption)
                    && fault.restarted_nodes.contains(&node)
            }) {
                Some(fault) => fault.evidence.note(Evidence::ON_CORRUPTED_DISK, outcome),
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
