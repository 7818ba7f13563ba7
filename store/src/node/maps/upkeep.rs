//! Keeps the identity of the directory true while the node runs: stores checkpoints and what members
//! report, and repairs what a new or restored directory has forgotten.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::status::Survey;
use super::{Maps, TICK, blocking};
use crate::cluster::agreement::Votes;
use crate::cluster::identity::Identity;
use crate::node::join::{self, ANSWER_TIMEOUT, ClusterState};
use crate::node::{directory, settings};
use crate::peer::CallError;
use crate::peer::frame::Hello;
use crate::peer::message::{Introduction, TOO_OLD, TellMap};
use crate::replication::coordinator::Coordinator;

/// The shortest time between two checkpoints, each of which costs every member an fsync.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// Members of a small cluster dial a node that was down several times within this.
const REDIAL_WINDOW: Duration = Duration::from_millis(500);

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
        for (node, answer) in survey {
            match answer {
                Ok(TellMap { epoch: its, status: Some(status), .. })
                    if *its == epoch && !status.votes.is_empty() =>
                {
                    merged.merge(crate::yaml::parse(&status.votes).map_err(|it| it.to_string())?);
                }
                Ok(TellMap { epoch: its, status: None, .. }) if *its == epoch => {
                    let Some(votes) = self.fetch_votes(node, epoch + 1).await else {
                        return Ok(());
                    };
                    merged.merge(votes);
                }
                Ok(report) if report.epoch <= epoch => {}
                Err(CallError::Refused(why)) if why == TOO_OLD => {}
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
        let (identity, coordinator) = (self.identity.clone(), self.coordinator.clone());
        let catch_up = move |identity: &Identity| {
            let Coordinator { replica, placement, limits, .. } = &*coordinator;
            replica.catch_up_anew(directory::catch_up_since(
                identity,
                *limits,
                &placement.get(),
                replica.age(),
            ));
        };
        blocking(move || identity.distrust(catch_up)).await
    }

    /// Notes a dialler that is unknown here and has a later map: this node's members may all be gone.
    pub(in crate::node) fn note_stranger(&self, hello: &Hello) {
        if hello.refusal_to_join(self.cluster(), &self.file.node).is_none()
            && !self.coordinator.peers.has(&hello.from)
            && hello.epoch > self.identity.read(Identity::epoch)
        {
            hello.introduction.iter().for_each(|it| self.detect_split(it));
            let address = hello.introduction.as_ref().and_then(Introduction::peer);
            self.volatile().stranger = address.map(|address| (hello.from.clone(), address));
        }
    }

    async fn follow_stranger(self: &Arc<Self>) {
        let Some((node, address)) = self.volatile().stranger.clone() else { return };
        let introduction =
            Introduction { boot: self.coordinator.nonces.boot(), ..Introduction::default() };
        let answer = join::query(&self.file, (&node, address), introduction, ANSWER_TIMEOUT).await;
        if let Ok(Some(ClusterState { map: Some(map), .. })) = answer {
            self.adopt(map).await;
        }
        self.volatile().stranger = None;
    }

    /// Lets a cluster find this node before it serves, if its directory is new or restored and knows no
    /// other member: it may be the first node of a cluster that has grown since.
    pub(in crate::node) async fn await_former_cluster(&self) {
        let is_reachable = settings::own_entry(&self.file).peer.port() != 0;
        if self.identity.read(|it| it.abstains) && self.current().members.len() == 1 && is_reachable
        {
            sleep(REDIAL_WINDOW).await;
            let followed = async {
                while self.volatile().stranger.is_some() {
                    sleep(TICK).await;
                }
            };
            timeout(ANSWER_TIMEOUT * 5, followed).await.ok();
        }
    }
}
