//! Exchanges maps and [`Status`] reports with the other members.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use rand::Rng;
use rand::rngs::ChaCha8Rng;
use tokio::time::sleep;

use super::dissent::Opinion;
use super::{Maps, POLL_TIMEOUT, TICK, text};
use crate::cluster::identity::{Identity, State};
use crate::cluster::ring::NodeId;
use crate::cluster::roster::{Roster, is_routable, push_latest};
use crate::node::settings::own_entry;
use crate::peer::CallError;
use crate::peer::message::{Answer, Ask, Introduction, RosterEntry, Status, TellMap};
use crate::replication::coordinator::Coordinator;

/// While no change is under way, a random member is polled only at every so many ticks.
const QUIET_TICKS: u64 = 10;
/// Timeout for a report that a command needs. A link to a silent member fails sooner.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(3);

/// The answers of all other live members.
pub(super) type Survey = BTreeMap<NodeId, Result<TellMap, CallError>>;

/// Introduces the node of `identity` to the member `to`.
pub(in crate::node) fn introduction(identity: &Identity, to: &str) -> Introduction {
    let history = NodeId::new(to).ok().and_then(|to| identity.roster.members.get(&to));
    let is_known = NodeId::new(to).is_ok_and(|to| identity.remembers(&to));
    let history = history.cloned().unwrap_or_default();
    Introduction {
        boot: identity.boot,
        checkpoint: identity.copied_at.filter(|_| !is_known).or(identity.checkpoint),
        addresses: identity.addresses.iter().map(ToString::to_string).collect(),
        keyspaces: identity.keyspaces.as_ref().map_or(0, |it| it.current.digest()),
        your_checkpoints: history.checkpoints,
        your_boots: history.boots,
        previous_boot: identity.previous_boot,
        is_unproven: identity.is_unproven(),
        record_format: crate::replication::version::LATEST_RECORD_FORMAT.into(),
        anonymous_rights: None,
        credentials: None,
    }
}

/// The entries that the member `to` may lack: those of members that have moved or removed records.
fn roster_entries(roster: &Roster, to: &NodeId) -> Vec<RosterEntry> {
    let notable = roster.members.iter().filter(|(node, it)| {
        *node != to && (it.addresses.len() > 1 || it.checkpoints.iter().any(|it| it.removals > 0))
    });
    let entries = notable.map(|(node, history)| RosterEntry {
        node: node.to_string(),
        addresses: history.addresses.iter().map(ToString::to_string).collect(),
        checkpoints: history.checkpoints.clone(),
    });
    entries.collect()
}

impl Maps {
    /// Reports to every member after a new connection and after news, and regularly to a random one,
    /// in case this node has missed a map.
    pub(super) async fn poll_members(self: &Arc<Self>, mut random: ChaCha8Rng) {
        let (peers, mut reported) = (&self.coordinator.peers, BTreeMap::new());
        for tick in 0_u64..=u64::MAX {
            sleep(TICK).await;
            let mut due = peers.nodes();
            due.retain(|node| peers.is_connected(node));
            reported.retain(|node, _| due.contains(node));
            if (tick.is_multiple_of(QUIET_TICKS) || !self.current().is_complete())
                && let Some(at) = random.next_u64().checked_rem(due.len() as u64)
            {
                reported.remove(&due[at as usize]);
            }
            self.record_used_keyspaces();
            let checkpoint = self.identity.read(|it| it.checkpoint);
            let news = (checkpoint, self.volatile().roster.used.len());
            due.retain(|node| reported.get(node) != Some(&news));
            let answers = self.exchange_with(due, TellMap::default(), POLL_TIMEOUT).await;
            reported.extend(
                answers.into_iter().filter(|(_, it)| it.is_ok()).map(|(node, _)| (node, news)),
            );
        }
    }

    /// Asks all other live members for their reports. Afterwards this node has the latest of their maps.
    pub(super) async fn survey(self: &Arc<Self>) -> Survey {
        loop {
            let members = self.coordinator.peers.nodes();
            let survey = self.exchange_with(members, TellMap::default(), SURVEY_TIMEOUT).await;
            if survey.keys().eq(&self.coordinator.peers.nodes()) {
                return survey;
            }
        }
    }

    /// Sends `request` with this node's report to `members`, and takes in their answers.
    pub(super) async fn exchange_with(
        self: &Arc<Self>,
        members: Vec<NodeId>,
        request: TellMap,
        timeout: Duration,
    ) -> Survey {
        let calls = members.into_iter().map(async |node| {
            let TellMap { epoch, status, .. } = self.report(&node);
            let ask = Ask::Map(TellMap { epoch, status, ..request.clone() });
            let answer =
                match self.coordinator.peers.call(&node, ask, Instant::now() + timeout).await {
                    Ok(Answer::Map(report)) => self
                        .receive(&node, &report)
                        .await
                        .map(|()| report)
                        .map_err(CallError::Refused),
                    Ok(_) => Err(CallError::Confused),
                    Err(error) => Err(error),
                };
            (node, answer)
        });
        join_all(calls).await.into_iter().collect()
    }

    /// Takes in the report of another member. Returns this node's, with the map if that is later.
    pub(in crate::node) async fn answer(
        self: &Arc<Self>,
        from: &NodeId,
        request: TellMap,
    ) -> Answer {
        let answer = async {
            self.receive(from, &request).await?;
            if request.wants_checkpoint {
                self.announce_checkpoint().await?;
            }
            let found_key =
                self.find_value(request.must_be_empty).await.map_err(|it| it.to_string())?;
            self.record_used_keyspaces();
            let report = self.report(from);
            let map = (report.epoch > request.epoch).then(|| self.text());
            Ok::<_, String>(Answer::Map(TellMap { map, found_key, ..report }))
        };
        answer.await.unwrap_or_else(|why| Answer::refused(format!("ERR {why}")))
    }

    /// The epoch and the status of this node, for the member `to`.
    pub(super) fn report(&self, to: &NodeId) -> TellMap {
        let used = self.volatile().roster.used.iter().cloned().collect();
        let (backlog, is_complete) = (self.backlog(), self.coordinator.replica.is_complete());
        let credentials = self.gate.credentials(to.as_str()).map(Box::new);
        self.identity.read(|identity| {
            let status = Status {
                introduction: Introduction { credentials, ..introduction(identity, to.as_str()) },
                client: own_entry(&self.file).client_address().to_string(),
                format: crate::cluster::identity::FORMAT,
                used,
                pending_edit: identity
                    .keyspaces
                    .as_ref()
                    .and_then(|it| Some(it.pending_edit.as_ref()?.digest())),
                roster: roster_entries(&identity.roster, to),
                votes: if identity.votes.is_empty() {
                    String::new()
                } else {
                    text(&identity.votes)
                },
                abstains: identity.abstains,
                has_lost_disk: identity.state == State::New && !is_complete,
                backlog,
            };
            TellMap {
                epoch: identity.epoch(),
                status: Some(Box::new(status)),
                ..TellMap::default()
            }
        })
    }

    /// Whether the last reports of all other live members satisfy `condition`.
    pub(super) fn all_report(&self, condition: impl Fn(&Status) -> bool) -> bool {
        let reports = &self.volatile().reports;
        let status = |node| reports.get(&node)?.status.as_deref();
        self.coordinator.peers.nodes().into_iter().all(|node| status(node).is_some_and(&condition))
    }

    /// See [`Status::backlog`].
    pub(super) fn backlog(&self) -> String {
        let Coordinator { replica, hints, peers, .. } = &*self.coordinator;
        if self.identity.state() == State::Settled {
            String::new()
        } else if let Some(node) = peers.nodes().iter().find(|node| !peers.is_connected(node)) {
            format!("has no connection to {node}")
        } else if !replica.is_whole() {
            "is catching up with the other replicas".to_owned()
        } else if replica.misplaced_to_hand_over() > 0 {
            "is handing records over to their new replicas".to_owned()
        } else {
            hints.oldest_copy().map_or_else(String::new, |_| "is replaying hints".to_owned())
        }
    }

    async fn receive(self: &Arc<Self>, from: &NodeId, report: &TellMap) -> Result<(), String> {
        self.adopt_from_report(report).await?;
        if let Some(status) = &report.status {
            self.record_introduction(from, &status.introduction);
            let is_unproven = status.introduction.is_unproven;
            self.record_opinion(from, Opinion { other_keyspaces: None, is_unproven });
            let roster = &mut self.volatile().roster;
            roster.used.extend(status.used.iter().cloned());
            for entry in &status.roster {
                let node = NodeId::new(&entry.node).map_err(|error| error.to_string())?;
                let addresses: Vec<_> =
                    entry.addresses.iter().filter_map(|it| it.parse().ok()).collect();
                roster.members.entry(node).or_default().merge(&addresses, &entry.checkpoints);
            }
        }
        self.volatile().reports.insert(from.clone(), report.clone());
        if let Some(map) = &report.map {
            let map =
                crate::yaml::parse(map).map_err(|error| format!("invalid cluster map: {error}"))?;
            self.adopt(map).await;
        }
        self.confirm_settings(report.epoch);
        Ok(())
    }

    /// Notes that a member with the map of `epoch` is connected, which it is only with the same keyspaces.
    pub(super) fn confirm_settings(&self, epoch: u64) {
        if epoch <= self.identity.read(Identity::epoch) {
            self.coordinator.placement.set_confirmed(true);
        }
    }

    pub(super) fn record_introduction(&self, from: &NodeId, introduction: &Introduction) {
        let mut volatile = self.volatile();
        let history = volatile.roster.members.entry(from.clone()).or_default();
        history.record(introduction.boot, introduction.checkpoint.unwrap_or_default());
        if introduction.peer().is_none() {
            // It has a host name or listens on all interfaces, so only files and the map say where it is.
            return history.addresses.clear();
        }
        for address in
            introduction.addresses.iter().filter_map(|it| it.parse().ok()).filter(is_routable)
        {
            push_latest(&mut history.addresses, address);
        }
    }

    /// The keyspaces of which any member is known to have had records.
    pub(crate) fn used_keyspaces(&self) -> BTreeSet<String> {
        self.record_used_keyspaces();
        self.volatile().roster.used.clone()
    }

    /// Notes the keyspaces of which this node has records. The others must know them after it has died.
    pub(super) fn record_used_keyspaces(&self) {
        let (placement, trees) =
            (self.coordinator.placement.now(), self.coordinator.replica.trees());
        let used = &mut self.volatile().roster.used;
        for (id, tree) in placement.my_trees() {
            if !used.contains(&*tree.keyspace) && trees.root(id).is_some_and(|root| root != 0) {
                used.insert(tree.keyspace.to_string());
            }
        }
    }
}
