//! Repairs corruption while the node runs: removes what the engine has found, and records when anti-entropy has
//! brought the lost ranges back.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::corruption::has_others;
use super::directory;
use super::maps::{End, Maps, blocking};
use crate::cluster::identity::{Identity, IdentityFile, State};
use crate::cluster::ring::Token;
use crate::config::Config;
use crate::events::Mechanism;
use crate::replication::coordinator::Coordinator;
use crate::replication::layout;
use crate::replication::range_repair::keyspaces_in;
use crate::replication::replica::{Dismissal, ReplicaError, Summarizer};
use crate::storage::lsm::KeyRanges;
use crate::storage::lsm::vfs::Vfs;

/// The pause between two steps while a range waits for other replicas.
const REPAIR_INTERVAL: Duration = Duration::from_millis(100);
/// The pause otherwise, which also follows a failed step.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
const IDENTITY_SCRUB_INTERVAL: Duration = Duration::from_mins(1);

/// Repairs the corruption in the directory of one start.
pub(super) struct Repairer {
    pub(super) config: Config,
    pub(super) disk: Arc<dyn Vfs>,
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) identity: Arc<IdentityFile>,
    pub(super) summarizer: Arc<Summarizer>,
    pub(super) maps: Arc<Maps>,
    /// The ranges whose hints and summary are yet to be dropped. Held during each step.
    pub(super) removed: Mutex<KeyRanges>,
}

impl Repairer {
    /// Runs until `stop`.
    pub(super) async fn run(self: Arc<Self>, stop: CancellationToken) {
        let (tree, replica) = (self.identity.engine().tree(), &self.coordinator.replica);
        let (mut scrubbed, mut failure) = (Instant::now(), None);
        let steps = async {
            loop {
                let mut has_news = failure.is_none() && !tree.damaged().is_empty();
                if !has_news {
                    let is_busy = failure.is_none() && replica.is_repairing();
                    let pause = if is_busy { REPAIR_INTERVAL } else { IDLE_INTERVAL };
                    has_news = timeout(pause, tree.damage_found()).await.is_ok();
                }
                // The only member cannot repair its metadata, however often it tries.
                let is_stuck = matches!(failure, Some(ReplicaError::CorruptDirectory(_)));
                if has_news || (!is_stuck && (failure.is_some() || replica.has_losses())) {
                    failure = self.step(false).await.err();
                    if let Some(error) = &failure {
                        tracing::warn!("failed to repair corruption: {error}");
                    }
                }
                if scrubbed.elapsed() >= IDENTITY_SCRUB_INTERVAL {
                    scrubbed = Instant::now();
                    self.scrub_identity().await.unwrap_or_else(|why| tracing::warn!("{why}"));
                }
            }
        };
        stop.run_until_cancelled(steps).await;
    }

    /// Verifies all files now, and removes the corruption in them.
    pub(super) async fn verify(self: &Arc<Self>) -> Result<(), String> {
        let identity = self.identity.clone();
        blocking(move || identity.engine().tree().scrub()).await?;
        self.scrub_identity().await?;
        self.step(false).await.map_err(|error| error.to_string())
    }

    /// Removes known corruption, and records what is repaired. If it `accepts_loss`, so is what cannot be.
    pub(super) async fn step(self: &Arc<Self>, accepts_loss: bool) -> Result<(), ReplicaError> {
        let repairer = self.clone();
        let step = tokio::task::spawn_blocking(move || {
            let mut removed = repairer.removed.lock().unwrap_or_else(PoisonError::into_inner);
            repairer.remove_corruption(&mut removed)?;
            repairer.record_repairs(accepts_loss)
        });
        step.await.unwrap_or(Err(ReplicaError::Lost))
    }

    fn remove_corruption(&self, removed: &mut KeyRanges) -> Result<(), ReplicaError> {
        let Coordinator { replica, hints, .. } = &*self.coordinator;
        let result = replica.remove_corruption(self.identity.engine().tree(), removed);
        if matches!(result, Err(ReplicaError::CorruptDirectory(_)))
            && self.identity.read(|it| has_others(&self.config, it))
        {
            self.maps.end(End::Corrupt);
        }
        result?;
        if !removed.is_empty() {
            let catch_up = |identity: &_| directory::restart_catch_up(identity, &self.coordinator);
            self.identity.demote(Identity::note_corruption, catch_up)?;
            hints.discard_lost(&std::mem::take(removed));
            self.summarizer.rebuild();
        }
        Ok(())
    }

    fn record_repairs(&self, accepts_loss: bool) -> Result<(), ReplicaError> {
        let Coordinator { replica, stats, placement, .. } = &*self.coordinator;
        let is_foreign_empty = !self.identity.is_changed();
        let dismissal = Dismissal { unused: self.unused_ranges(), is_foreign_empty, accepts_loss };
        let before = replica.remaining_losses().unrepairable;
        let is_over = replica.record_repairs(self.identity.engine().tree(), &dismissal)?;
        let after = replica.remaining_losses().unrepairable;
        if accepts_loss && after.is_empty() && !before.is_empty() {
            let keyspaces = keyspaces_in(&placement.get(), &before);
            tracing::warn!(?keyspaces, "the operator has accepted the loss of keys");
        } else if is_over {
            stats.corruption_repairs.add();
            Mechanism::CorruptionRepaired.record(&[], None);
            tracing::info!("repaired: this node has all keys again that corruption had taken");
        } else if before.is_empty() && !after.is_empty() {
            let keyspaces = keyspaces_in(&placement.get(), &after);
            tracing::error!(?keyspaces, "{}", ReplicaError::Unrepairable);
        }
        Ok(())
    }

    /// The ranges of the keyspaces of which no member has had a record. Only other members can confirm that.
    fn unused_ranges(&self) -> KeyRanges {
        // A node that catches up may not have received their reports yet.
        if self.identity.read(|it| it.state == State::New || !has_others(&self.config, it)) {
            return KeyRanges::new();
        }
        let (used, placement) = (self.maps.used_keyspaces(), self.coordinator.placement.now());
        let names = placement.homes_at(Token(0)).map(|home| &*home.keyspace);
        names.filter(|name| !used.contains(*name)).map(layout::keyspace_range).collect()
    }

    async fn scrub_identity(self: &Arc<Self>) -> Result<(), String> {
        let repairer = self.clone();
        blocking(move || repairer.identity.scrub(repairer.disk.clone(), &repairer.config.data))
            .await
    }
}
