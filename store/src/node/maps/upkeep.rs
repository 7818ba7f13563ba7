//! Keeps the identity of the directory true while the node runs: stores checkpoints and what members
//! report, and repairs what a new or restored directory has forgotten.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::status::Survey;
use super::{Maps, TICK, blocking};
use crate::cluster::agreement::Votes;
use crate::cluster::identity::Identity;
use crate::node::directory;
use crate::peer::message::TellMap;

/// The shortest time between two checkpoints, each of which costs every member an fsync.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);

impl Maps {
    /// Runs until it is dropped.
    pub(super) async fn maintain_identity(self: &Arc<Self>) {
        let mut next_checkpoint = Instant::now();
        loop {
            sleep(TICK).await;
            let result = async {
                if std::mem::take(&mut self.volatile().is_rolled_back) {
                    self.distrust().await?;
                }
                if Instant::now() >= next_checkpoint && self.has_new_removals() {
                    self.store_checkpoint(true).await?;
                    next_checkpoint = Instant::now() + CHECKPOINT_INTERVAL;
                }
                self.store_roster().await?;
                self.follow_stranger().await;
                self.update_split();
                let peers = &self.coordinator.peers;
                if self.identity.read(|it| it.abstains)
                    && peers.nodes().iter().all(|it| peers.is_connected(it))
                {
                    self.recover_votes(&self.survey().await).await?;
                }
                Ok::<_, String>(())
            };
            if let Err(why) = result.await {
                tracing::warn!("failed to update identity.yaml: {why}");
                sleep(CHECKPOINT_INTERVAL).await;
            }
        }
    }

    pub(super) async fn update_identity(
        &self,
        change: impl FnOnce(&mut Identity) + Send + 'static,
    ) -> Result<(), String> {
        let identity = self.identity.clone();
        blocking(move || identity.update(change)).await
    }

    pub(super) async fn store_roster(&self) -> Result<(), String> {
        let roster = self.volatile().roster.clone();
        if self.identity.read(|it| it.roster != roster) {
            self.update_identity(|it| it.roster = roster).await?;
        }
        Ok(())
    }

    /// Ends an abstention if all other members have reported their votes.
    async fn recover_votes(&self, survey: &Survey) -> Result<(), String> {
        let epoch = self.identity.read(Identity::epoch);
        let mut merged = Votes::default();
        for answer in survey.values() {
            match answer {
                Ok(TellMap { epoch: its, status: Some(status), .. })
                    if *its == epoch && !status.votes.is_empty() =>
                {
                    merged.merge(crate::yaml::parse(&status.votes).map_err(|it| it.to_string())?);
                }
                Ok(TellMap { epoch: its, status: Some(_), .. }) if *its <= epoch => {}
                _ => return Ok(()),
            }
        }
        self.update_identity(move |identity| {
            if identity.abstains && identity.epoch() == epoch {
                identity.votes.merge(merged);
                identity.abstains = false;
            }
        })
        .await
    }

    async fn distrust(&self) -> Result<(), String> {
        tracing::warn!(
            "this node has run with other data since: it catches up with the other replicas"
        );
        self.coordinator.placement.set_restored(true);
        self.update_identity(|it| it.restored = true).await?;
        self.coordinator.peers.reconnect();
        let (identity, coordinator) = (self.identity.clone(), self.coordinator.clone());
        let distrust = |identity: &mut Identity| {
            identity.distrust();
            true
        };
        let catch_up =
            move |identity: &Identity| directory::restart_catch_up(identity, &coordinator);
        blocking(move || identity.demote(distrust, catch_up)).await
    }
}
