//! Stores [checkpoints](crate::cluster::roster::Checkpoint), by which members recognise old copies of a
//! data directory.

use std::sync::Arc;
use std::time::Duration;

use super::status::Survey;
use super::{Maps, TICK, blocking};
use crate::node::claim;
use crate::peer::message::TellMap;
use crate::replication::layout;

/// Timeout for a member to store a checkpoint and report it.
const TIMEOUT: Duration = Duration::from_secs(10);

impl Maps {
    /// Has every member announce a checkpoint, before tombstones are forgotten.
    pub(in crate::node) async fn checkpoint_all(self: Arc<Self>) -> Result<(), String> {
        let request = TellMap { wants_checkpoint: true, ..TellMap::default() };
        let others = self.exchange_with(self.coordinator.peers.nodes(), request, TIMEOUT);
        let (own, others) = tokio::join!(self.announce_checkpoint(), others);
        own.and(require_all(others))
    }

    /// Stores a new checkpoint, and returns once all members know it.
    pub(super) async fn announce_checkpoint(self: &Arc<Self>) -> Result<(), String> {
        self.store_checkpoint(true).await?;
        require_all(self.survey().await)
    }

    /// Before a shutdown: stores and reports what the next tick would have.
    pub(in crate::node) async fn flush(self: &Arc<Self>) {
        self.record_used_keyspaces();
        if let Err(why) =
            self.store_checkpoint(self.has_new_removals()).await.and(self.store_roster().await)
        {
            tracing::warn!("failed to update identity.yaml: {why}");
        }
        self.exchange_with(self.coordinator.peers.nodes(), TellMap::default(), TICK).await;
    }

    pub(super) fn has_new_removals(&self) -> bool {
        self.volatile().removals != self.coordinator.replica.removals()
    }

    /// Begins a new generation, which `outdates_copies` if it has a higher checkpoint.
    pub(super) async fn store_checkpoint(&self, outdates_copies: bool) -> Result<(), String> {
        let _turn = self.checkpointing.lock().await;
        let (file, removals) = (self.identity.clone(), self.coordinator.replica.removals());
        let generation = file.read(|it| it.generation.unwrap_or(0)) + 1;
        let stored = claim::remember(file.engine(), &[(layout::GENERATION, generation)]).await;
        stored.map_err(|error| error.to_string())?;
        let update = move || {
            file.sync_data()?;
            file.update(|identity| {
                identity.generation = Some(generation);
                identity.checkpoint.get_or_insert_default().removals += u64::from(outdates_copies);
            })
        };
        blocking(update).await?;
        self.volatile().removals = removals;
        Ok(())
    }
}

fn require_all(answers: Survey) -> Result<(), String> {
    answers
        .into_iter()
        .try_for_each(|(node, answer)| answer.map(drop).map_err(|error| format!("{node}: {error}")))
}
