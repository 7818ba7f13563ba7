//! Tracks *overdue* faults: membership changes and `command` faults that are still running after their planned end.
//!
//! They must be polled until they are complete, for example to restart a node whose join was refused, or to start the
//! next node of a data centre that is being rebuilt. The scheduler keeps them in `recovering`, among the other faults
//! whose planned time is over. Each has a *nemesis*: the object that carries out the fault.

use anyhow::Result;
use cluster::Cluster;

use super::{ActiveFault, FaultScheduler};

impl FaultScheduler {
    /// Restarts nodes that exited on corrupt data, polls the faults in `recovering`, and ends completed overdue faults.
    pub(crate) async fn poll_overdue_faults(&mut self, cluster: &mut Cluster) -> Result<()> {
        self.replace_corrupted_disks(cluster).await?;
        for state in self.recovering.values_mut().filter(|state| !state.nemesis.is_over()) {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.poll(context).await?;
        }
        let is_complete = |_: &u64, state: &mut ActiveFault| {
            state.runs_to_completion() && state.nemesis.is_over()
        };
        let complete: Vec<_> = self.recovering.extract_if(.., is_complete).collect();
        complete.iter().try_for_each(|(_, state)| self.finish_fault(state))
    }

    /// Whether a membership change or command is still running after its planned end.
    pub(crate) fn has_overdue_fault(&self) -> bool {
        self.recovering.values().any(ActiveFault::runs_to_completion)
    }

    /// Gives up on the overdue faults. `measure` makes each nemesis record why its fault is not complete.
    pub(crate) async fn abandon_overdue_faults(&mut self, cluster: &mut Cluster) -> Result<()> {
        let overdue: Vec<_> =
            self.recovering.extract_if(.., |_, state| state.runs_to_completion()).collect();
        for (_, mut state) in overdue {
            let (nemesis, context) = state.with_context(cluster);
            nemesis.measure(context).await?;
            self.finish_fault(&state)?;
        }
        Ok(())
    }
}
