//! Records how much each server has written, which tells whether a run can have reached its compactions and snapshots.

use anyhow::Result;
use checker::notes::DiskWrites;
use itertools::Itertools as _;

use super::Supervisor;

/// Records the writes of the nodes whose disks the harness sees. Long values are there to cause compactions, so a
/// suite that has them gets a note if none happened.
pub(crate) fn record_disk_writes(supervisor: &mut Supervisor<'_>) -> Result<()> {
    let Supervisor { run, cluster, .. } = supervisor;
    let mut writes = DiskWrites::default();
    for name in cluster.tested_nodes().map(|(name, _)| name.clone()).collect_vec() {
        writes.0.extend(cluster.disk(&name)?.writes()?.map(|it| (name, it)));
    }
    if writes.0.is_empty() {
        return Ok(());
    }
    let has_long_values =
        run.clients.workloads.iter().any(|it| it.describe().client_options.long_values);
    if has_long_values && writes.0.values().all(|it| it.replaced_files == 0) {
        run.recorder.record_unchecked(
            "compactions and snapshots, because no node replaced a file; if the server has them, lower their thresholds",
        )?;
    }
    run.recorder.record_note(&writes)
}
