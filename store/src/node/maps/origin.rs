//! Stores what the [gate](crate::node::gate) has decided, and gives a cluster its ID.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Maps, TICK};
use crate::cluster::identity::Identity;
use crate::cluster::origin::{Credentials, Origin};
use crate::node::gate::Adoption;
use crate::peer::message::TellMap;

/// Pause after the identity could not be stored.
const RETRY_DELAY: Duration = Duration::from_secs(1);

impl Maps {
    pub(in crate::node) fn origin(&self) -> Origin {
        self.identity.read(|it| it.origin.clone())
    }

    /// Runs until it is dropped. `random` becomes the ID if this node founds the cluster.
    pub(super) async fn maintain_origin(self: &Arc<Self>, random: u64) {
        let mut awaited = BTreeSet::new();
        loop {
            if let Some(why) = self.gate.expulsion() {
                self.coordinator.peers.declare_outdated(why);
            }
            let result = async {
                self.adopt_from_handshake().await?;
                self.admit_if_approved(&mut awaited).await?;
                self.found_cluster(random).await
            };
            if let Err(why) = result.await {
                tracing::warn!("failed to update identity.yaml: {why}");
                sleep(RETRY_DELAY).await;
            }
            timeout(TICK, self.gate.news.notified()).await.ok();
        }
    }

    /// Stores the origin that a handshake has asked for, if there is one.
    pub(super) async fn adopt_from_handshake(&self) -> Result<(), String> {
        if let Some(adoption) = self.gate.adoption_from(&self.origin()) {
            let may_have_blank_peers = adoption.from.ancestor.is_none();
            self.store_origin(adoption, None).await?;
            if may_have_blank_peers {
                // One of them may be adopting the origin of another cluster right now.
                self.coordinator.peers.reconnect();
            }
        }
        Ok(())
    }

    /// Takes the ID from the report of a connected member, if this node has none.
    pub(super) async fn adopt_from_report(&self, report: &TellMap) -> Result<(), String> {
        let from = self.origin();
        match credentials(report) {
            Some(other) if other.origin.has_id() && !from.has_id() => {
                self.store_origin(Adoption { to: from.adopting(&other.origin), from }, None).await
            }
            _ => Ok(()),
        }
    }

    /// Changes nothing if the origin, or the `epoch` of the map, has changed meanwhile.
    async fn store_origin(&self, adoption: Adoption, epoch: Option<u64>) -> Result<(), String> {
        self.update_identity(move |identity| {
            if identity.origin == adoption.from && epoch.is_none_or(|it| it == identity.epoch()) {
                tracing::info!("the data directory has {}", adoption.to.describe());
                identity.origin = adoption.to;
            }
        })
        .await
    }

    /// `awaited` has the nodes that the log has named last.
    async fn admit_if_approved(&self, awaited: &mut BTreeSet<String>) -> Result<(), String> {
        let missing = self.identity.read(|it| it.restored.then(|| self.gate.missing_approvals(it)));
        let Some(missing) = missing else { return Ok(()) };
        if missing.is_empty() {
            if self.gate.has_witness() {
                self.update_identity(|it| it.restored = false).await?;
            } else {
                self.update_identity(Identity::admit_without_witness).await?;
            }
            self.coordinator.placement.set_restored(false);
            tracing::info!("the restored data directory is admitted");
        } else if missing != *awaited {
            let names = missing.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            tracing::warn!(
                "the restored data directory waits for an intact member, or else for all of {names}"
            );
        }
        *awaited = missing;
        Ok(())
    }

    /// Draws the ID if this is the first member, and all members report that they have none.
    async fn found_cluster(self: &Arc<Self>, random: u64) -> Result<(), String> {
        let from = self.origin();
        if from.has_id() || !self.may_found_cluster() {
            return Ok(());
        }
        let epoch = self.identity.read(Identity::epoch);
        let agrees = |report: &TellMap| {
            report.epoch == epoch
                && credentials(report)
                    .is_some_and(|it| !it.origin.has_id() && it.defers_to.is_empty())
        };
        let survey = self.survey().await;
        if survey.values().all(|it| it.as_ref().is_ok_and(agrees)) {
            let to = from.founded(random, survey.len() + 1, self.file.is_new_cluster);
            self.store_origin(Adoption { from, to }, Some(epoch)).await?;
            // Tells the others.
            self.survey().await;
        }
        Ok(())
    }

    fn may_found_cluster(&self) -> bool {
        let peers = &self.coordinator.peers;
        peers.nodes().iter().all(|node| self.me() < node && peers.is_connected(node))
            && self.all_report(|it| it.introduction.credentials.is_some())
            && !self.identity.read(|it| it.restored)
    }
}

fn credentials(report: &TellMap) -> Option<&Credentials> {
    report.status.as_ref()?.introduction.credentials.as_deref()
}
