//! Handles nodes that dial this one as a member of their cluster, and that it does not know.
//!
//! A node with a new or restored directory and an outdated file takes itself for a smaller cluster. Once it
//! is dialled, it serves no client until it has the map of the stranger or, without one, a corrected file.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::{Maps, TICK};
use crate::cluster::identity::Identity;
use crate::cluster::origin::credentials::{REJOIN_PERIOD, Relation};
use crate::cluster::ring::NodeId;
use crate::config::Limits;
use crate::node::join::{self, ANSWER_TIMEOUT, ClusterState};
use crate::node::settings;
use crate::peer::frame::Hello;
use crate::peer::message::Introduction;

/// Members of a small cluster dial a node that was down several times within this.
const REDIAL_WINDOW: Duration = Duration::from_millis(500);
/// How many tombstones a node keeps that may have forgotten its cluster.
const GRACE_TOMBSTONES: u64 = 1_000_000;

impl Maps {
    /// Notes a dialler if it is no member here.
    pub(in crate::node) fn note_stranger(&self, hello: &Hello) {
        let (Ok(node), Some(introduction)) = (NodeId::new(&hello.from), &hello.introduction) else {
            return;
        };
        if hello.refusal_to_join(self.cluster(), &self.file.node).is_some()
            || self.coordinator.peers.has(&hello.from)
            || self.end_if_unprotected(&node, introduction)
        {
            return;
        }
        self.note_later_map(hello);
        if self.has_forgotten(&node, introduction) && self.volatile().forgotten.insert(node) {
            tracing::warn!(
                "`{}` has run in a cluster with this node, whose file does not list it: clients are refused \
                 until this node knows all members",
                hello.from
            );
            self.update_split();
        }
    }

    /// Notes where to fetch the map of a dialler that cannot connect, if that is later than this node's.
    pub(super) fn note_later_map(&self, hello: &Hello) {
        if hello.epoch > self.identity.read(Identity::epoch) {
            let listening = hello.introduction.as_ref().and_then(Introduction::peer);
            let address = hello.named_address.parse().ok().or(listening.map(Into::into));
            self.volatile().stranger = address.map(|address| (hello.from.clone(), address));
        }
    }

    /// Whether `node` remembers an earlier start of this node, whose directory knows nothing of it.
    pub(super) fn has_forgotten(&self, node: &NodeId, introduction: &Introduction) -> bool {
        self.identity.read(|it| {
            let has_met = introduction.your_boots.iter().any(|boot| *boot != it.boot);
            has_met && !it.remembers(node)
        })
    }

    /// Refuses clients as long as a forgotten node may be a member.
    pub(super) fn update_split(&self) {
        let mut known = self.coordinator.peers.nodes();
        // A node that looked related to a blank directory may be foreign to the cluster that it has joined.
        let strangers = self.volatile().forgotten.clone();
        let is_foreign =
            |node: &NodeId| self.gate.current_relation(node.as_str()) == Some(Relation::Foreign);
        known.extend(strangers.into_iter().filter(is_foreign));
        self.identity.read(|it| {
            let forgotten = &mut self.volatile().forgotten;
            forgotten.retain(|node| !known.contains(node) && !it.remembers(node));
            self.coordinator.placement.set_split(!forgotten.is_empty());
        });
    }

    /// Fetches the later map of a stranger: the members that this node knows may all be gone.
    pub(super) async fn follow_stranger(self: &Arc<Self>) {
        let Some((node, address)) = self.volatile().stranger.clone() else { return };
        let introduction =
            Introduction { boot: self.coordinator.nonces.boot(), ..Introduction::default() };
        self.adopt_from_handshake().await.ok();
        let transport = self.coordinator.peers.transport();
        let answer =
            join::query(&self.file, transport, (&node, &address), introduction, ANSWER_TIMEOUT)
                .await;
        if let Ok(Some(ClusterState { map: Some(map), credentials, .. })) = answer
            && credentials
                .is_none_or(|it| self.gate.relation_to(&node, &it) == Some(Relation::Same))
        {
            self.adopt(map).await;
        }
        self.update_split();
        self.volatile().stranger = None;
    }

    /// Whether tombstones must stay, because members that this node has forgotten may hold older values.
    ///
    /// A wiped first node cannot tell itself from a new cluster of one, so both wait for a grace period.
    /// An operator who sets a short reaping interval gets none.
    pub(in crate::node) fn keeps_tombstones(&self) -> bool {
        let now = self.coordinator.clock.micros();
        let is_recent = self.identity.read(|it| {
            let since = if it.copied_at.is_some() { it.boot } else { it.born };
            Duration::from_micros(now.saturating_sub(since)) < REJOIN_PERIOD
        });
        let has_grace = is_recent
            && self.is_alone_and_reachable()
            && self.file.limits.reap_every_ms >= Limits::default().reap_every_ms
            && self.coordinator.replica.tombstones() + self.coordinator.replica.expiring()
                <= GRACE_TOMBSTONES;
        has_grace || self.coordinator.placement.read_refusal().is_some()
    }

    fn is_alone_and_reachable(&self) -> bool {
        self.current().members.len() == 1 && settings::own_entry(&self.file).peer.port() != 0
    }

    /// Lets a cluster find this node before it serves, if its directory is new or restored and knows no
    /// other member: it may be the first node of a cluster that has grown since.
    pub(in crate::node) async fn await_former_cluster(&self) {
        if self.identity.read(|it| it.abstains) && self.is_alone_and_reachable() {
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
