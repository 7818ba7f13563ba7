//! Follows the membership changes and commands that go on after their planned end.
//!
//! They need the harness until they are complete: it restarts a node that was refused, and starts the next
//! node of a data centre that is rebuilt.

use anyhow::Result;
use cluster::Cluster;

use super::{ActiveFault, FaultScheduler};

impl FaultScheduler {
    /// Polls the changes that the cluster goes on with, and ends those that are complete.
    pub(crate) async fn follow_changes(&mut self, cluster: &mut Cluster) -> Result<()> {
        self.replace_corrupted_disks(cluster).await?;
        for state in self.recovering.values_mut().filter(|state| !state.nemesis.is_over()) {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.poll(context).await?;
        }
        let is_complete =
            |_: &u64, state: &mut ActiveFault| state.ends_by_itself() && state.nemesis.is_over();
        let complete: Vec<_> = self.recovering.extract_if(.., is_complete).collect();
        complete.iter().try_for_each(|(_, state)| self.finish(state))
    }

    /// Returns whether a change goes on after its planned end.
    pub(crate) fn has_overdue_change(&self) -> bool {
        self.recovering.values().any(ActiveFault::ends_by_itself)
    }

    /// Stops following the changes that still go on, and records what each waits for.
    pub(crate) async fn abandon_changes(&mut self, cluster: &mut Cluster) -> Result<()> {
        let late: Vec<_> =
            self.recovering.extract_if(.., |_, state| state.ends_by_itself()).collect();
        for (_, mut state) in late {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.measure(context).await?;
            self.finish(&state)?;
        }
        Ok(())
    }
}
