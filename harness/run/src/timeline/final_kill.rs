//! Kills the nodes that have outlived a full disk (*survivors*), once the cluster serves again after its last fault.
//!
//! Such a process may have acknowledged updates that it holds only in memory, or appended them behind a partial record.
//! Only a restart shows that. A restart would also cure a server that refuses updates for ever after `ENOSPC`. So the
//! kill comes after the recovery, and spares a replica that has not written since, which the final reads then compare
//! with the others. A spared survivor leaves the run unknown at best.

use std::time::Duration;

use anyhow::Result;
use checker::Reason;
use itertools::Itertools as _;
use plan::through_yaml::parse_entry;
use serde_json::json;
use tokio::time::Instant;

use super::TimelineRunner;
use crate::nemesis::unplanned_fault;

/// Survivors are killed together only if their disks were freed within this time of each other. A suite that fills one
/// disk at a time does not claim that the cluster tolerates more.
const SIMULTANEOUS: Duration = Duration::from_secs(1);

impl TimelineRunner<'_, '_> {
    /// Kills and restarts the next group of survivors. Returns false if there is none. *Requires* a recovered cluster.
    pub(super) async fn kill_survivors(&mut self) -> Result<bool> {
        let survivors = self.survivors()?;
        // The checker `liveness` would demand operations after the kill, for which the run has no time left.
        if survivors.is_empty()
            || self.checks_liveness()
            || self.supervisor.scheduler.has_seen_crash()
        {
            return Ok(false);
        }
        let is_only_node = self.supervisor.cluster.tested_nodes().count() == 1;
        let (mut victims, mut first) = (Vec::new(), None);
        for (freed_at, name) in survivors {
            if (is_only_node || self.supervisor.cluster.node(&name)?.has_resumed_writing()?)
                && freed_at - *first.get_or_insert(freed_at) <= SIMULTANEOUS
            {
                victims.push(name);
            }
        }
        if victims.is_empty() {
            return Ok(false);
        }
        let names = victims.join(", ");
        self.run
            .progress
            .print_note(&format!("killing {names}, to test the updates since the full disk"));
        let act = parse_entry(&json!({ "kill": victims })).expect("`kill` takes a list of nodes");
        let (position, entry_index) = (self.position(), self.run.plan.suite.faults.len());
        let (scheduler, cluster) = (&mut self.supervisor.scheduler, &mut self.supervisor.cluster);
        let number = scheduler.next_fault_number(cluster);
        let kill = unplanned_fault(number, entry_index, position, Duration::ZERO, act);
        scheduler.begin(cluster, &kill).await?;
        scheduler.heal_all(cluster).await.map(|()| true)
    }

    /// Records a gap for each survivor that was not killed.
    pub(super) fn record_spared_survivors(&mut self) -> Result<()> {
        for (_, name) in self.survivors()? {
            let detail = if self.supervisor.cluster.node(&name)?.has_resumed_writing()? {
                format!("{name} was not restarted after its disk was full; add a later `kill`")
            } else {
                format!(
                    "{name} wrote nothing after its disk was full. If the server needs a restart then, give its \
                     target `restart-after-full-disk: true`"
                )
            };
            self.run.recorder.record_gap(Reason::NotExercised.because(detail).on(&name))?;
        }
        Ok(())
    }

    /// Returns the survivors in the order in which their disks were freed.
    fn survivors(&mut self) -> Result<Vec<(Instant, String)>> {
        let cluster = &mut self.supervisor.cluster;
        let mut survivors = Vec::new();
        for name in cluster.nodes().keys().cloned().collect_vec() {
            survivors.extend(cluster.node(&name)?.outlived_full_disk_at().map(|time| (time, name)));
        }
        survivors.sort();
        Ok(survivors)
    }
}
