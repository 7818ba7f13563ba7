//! Kills the nodes that have outlived a full disk, once the cluster serves again after its last fault.
//!
//! Such a process may have acknowledged updates that it holds only in memory, or appended them behind a partial record.
//! Only a restart shows that. A restart would also cure a server that refuses updates for ever after `ENOSPC`, so the
//! kill comes after the recovery, and spares a node that has not written since.

use std::time::Duration;

use anyhow::Result;
use itertools::Itertools as _;
use plan::through_yaml::parse_entry;
use serde_json::json;

use super::TimelineRunner;
use crate::nemesis::unplanned_fault;

impl TimelineRunner<'_, '_> {
    /// Returns whether it has killed any node. They are running again then.
    pub(super) async fn kill_survivors_of_full_disk(
        &mut self,
        has_recovered: bool,
    ) -> Result<bool> {
        // The checker `liveness` would demand operations after the kill, for which the run has no time left.
        let may_kill =
            has_recovered && !self.checks_liveness() && !self.supervisor.scheduler.has_seen_crash();
        let (mut victims, mut spared) = (Vec::new(), Vec::new());
        for name in self.supervisor.cluster.nodes().keys().cloned().collect_vec() {
            let node = self.supervisor.cluster.node(&name)?;
            if may_kill && node.has_resumed_writing()? {
                victims.push(name);
            } else if node.has_outlived_full_disk() {
                spared.push(name);
            }
        }
        if !spared.is_empty() {
            self.run.recorder.record_unchecked(format!(
                "a restart of {} after a full disk. If the server is meant to refuse updates until then, give its \
                 target `restart-after-full-disk: true`",
                spared.join(", ")
            ))?;
        }
        if victims.is_empty() {
            return Ok(false);
        }
        let act = parse_entry(&json!({ "kill": victims })).expect("`kill` takes a list of nodes");
        let (position, entry_index) = (self.position(), self.run.plan.suite.faults.len());
        let (scheduler, cluster) = (&mut self.supervisor.scheduler, &mut self.supervisor.cluster);
        let number = scheduler.next_fault_number(cluster);
        let kill = unplanned_fault(number, entry_index, position, Duration::ZERO, act);
        scheduler.begin(cluster, &kill).await?;
        scheduler.heal_all(cluster).await.map(|()| true)
    }
}
