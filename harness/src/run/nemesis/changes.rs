//! Follows the changes of members that go on after their planned end.
//!
//! They need the harness until they are complete: it restarts a node that was refused, and starts the next
//! node of a data centre that is rebuilt.

use anyhow::Result;

use super::{InForce, Nemesis};
use crate::cluster::Cluster;
use crate::run::fault::NOT_COMPLETE;

impl Nemesis {
    /// Polls the changes that the cluster goes on with, and ends those that are complete.
    pub(crate) async fn follow_changes(&mut self, cluster: &mut Cluster) -> Result<()> {
        for state in self.behind.values_mut().filter(|state| !state.action.is_over()) {
            let (action, target) = state.on(cluster);
            action.poll(target).await?;
        }
        let is_complete =
            |_: &u64, state: &mut InForce| state.is_change() && state.action.is_over();
        let complete: Vec<_> = self.behind.extract_if(.., is_complete).collect();
        complete.iter().try_for_each(|(_, state)| self.ended(state))
    }

    /// Returns whether a change goes on after its planned end.
    pub(crate) fn has_late_change(&self) -> bool {
        self.behind.values().any(InForce::is_change)
    }

    /// Stops following the changes that still go on. Returns a sentence for each that says what it waits for.
    pub(crate) async fn abandon_changes(&mut self, cluster: &mut Cluster) -> Result<Vec<String>> {
        let late: Vec<_> = self.behind.extract_if(.., |_, state| state.is_change()).collect();
        let mut reasons = Vec::new();
        for (_, mut state) in late {
            let (action, target) = state.on(cluster);
            action.measure(target).await?;
            self.ended(&state)?;
            let act = &state.fault.act;
            let why = state.evidence.notes().get(NOT_COMPLETE).and_then(|why| why.as_str());
            reasons.extend(why.map(|why| format!("`{} {act}` is not complete: {why}", act.kind())));
        }
        Ok(reasons)
    }
}
