//! Handles the requests of other nodes.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::bug::Bug;
use crate::cluster::identity::{Identity, IdentityFile, State};
use crate::cluster::origin::Credentials;
use crate::cluster::origin::credentials::Relation;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::peer::frame::{Hello, OUTDATED};
use crate::peer::grace::Entered;
use crate::peer::message::{
    Answer, Ask, Done, Holdings, KeyRange, OwnCopy, ReplicaUpdate, ReplicaWrite, Request,
    TellHoldings, Updated,
};
use crate::peer::{Asker, Handler};
use crate::replication::anti_entropy::Answers;
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::Source;
use crate::replication::settle::Settling;
use crate::replication::version::Record;

use super::maps::{Maps, blocking};
use super::{directory, gate};

/// Handles the requests of other nodes.
pub(super) struct Asks {
    pub(super) cluster: String,
    pub(super) coordinator: Arc<Coordinator>,
    pub(super) exchanges: Answers,
    pub(super) settling: Arc<Settling>,
    pub(super) identity: Arc<IdentityFile>,
    pub(super) maps: Arc<Maps>,
}

impl Handler for Asks {
    fn judge(&self, hello: &Hello) -> Option<String> {
        if Bug::OneWayLivelock.is_planted() && self.has_lost(&hello.from) {
            return Some(format!("{} cannot be reached from here", hello.from));
        }
        if Bug::RemovedStillServed.is_planted() {
            return hello.refusal_to_join(&self.cluster, self.me().as_str());
        }
        if let Some(refusal) = hello.refusal_to_join(&self.cluster, self.me().as_str()) {
            return Some(refusal);
        }
        let delay = match self.maps.gate.check_hello(hello) {
            Ok(delay) => delay,
            Err(foreign) => return Some(foreign),
        };
        if let Some(why) = self.maps.refusal(&hello.from, hello.epoch) {
            let way_on = "start it with an empty directory and `join: true` to add it";
            return Some(format!("{OUTDATED}{why} of the cluster any more: {way_on}"));
        }
        self.maps.note_stranger(hello);
        let others = self.coordinator.peers.nodes();
        let others: Vec<&str> = others.iter().map(NodeId::as_str).collect();
        let me = self.coordinator.placement.me().as_str();
        if let Some(refusal) = hello.refusal(&self.cluster, me, &others) {
            return Some(refusal);
        }
        self.coordinator.replica.note_deadline(Duration::from_millis(hello.deadline_ms));
        self.is_outdated(&hello.from, hello.born).then(|| {
            format!(
                "{OUTDATED}its data directory is from before `{}` was removed from the cluster, \
                 and may bring back what was deleted since: start it with an empty one, which the \
                 other replicas fill. (Where two nodes refuse each other, empty the directory of \
                 one of them only)",
                hello.from
            )
        }).or_else(|| self.maps.vet(hello, delay))
    }

    fn credentials(&self, hello: &Hello) -> Option<Credentials> {
        let is_addressed = hello.refusal_to_join(&self.cluster, self.me().as_str()).is_none();
        self.maps.gate.credentials(&hello.from).filter(|_| is_addressed)
    }

    fn born(&self) -> u64 {
        self.identity.born()
    }

    async fn join(&self, hello: &Hello) -> Result<String, String> {
        let me = self.coordinator.placement.me().as_str();
        if let Some(refusal) = hello.refusal_to_join(&self.cluster, me) {
            return Err(refusal);
        }
        if let Some(other) = hello.credentials()
            && self.maps.gate.relation_to(&hello.from, other) == Some(Relation::Foreign)
        {
            return Err(gate::describe_foreign(
                &hello.from,
                &other.origin,
                me,
                &self.maps.origin(),
            ));
        }
        if hello.joins.as_ref().is_none_or(String::is_empty) {
            return self.maps.answer_query(hello).await;
        }
        // In a task of its own, because the handshake may time out in the middle of a decision.
        let (maps, hello) = (self.maps.clone(), hello.clone());
        let admitted = tokio::spawn(async move { maps.admit(&hello).await }).await;
        admitted.map_err(|error| error.to_string())?
    }

    fn serves(&self, from: &str) -> bool {
        self.coordinator.peers.has(from) || Bug::RemovedStillServed.is_planted()
    }

    fn expect(&self, asks: &[Request]) {
        let keys = asks.iter().filter_map(|request| match &request.ask {
            Some(Ask::Read(read)) => Some(&read.key[..]),
            Some(Ask::Write(write) | Ask::Propose(write)) => Some(&write.key[..]),
            _ => None,
        });
        self.coordinator.replica.expect(keys);
        for request in asks.iter().filter(|request| request.is_background) {
            if let Some(Ask::Write(hint)) = &request.ask {
                self.coordinator.replica.note_repair(Source::Hints, hint.record.len());
            }
        }
    }

    fn begin(&self, ask: Ask, asker: Asker) -> Option<(Ask, Asker)> {
        let replica = &self.coordinator.replica;
        match ask {
            Ask::Read(read) if read.held_for.is_none() => asker.tell(replica.answer_read(&read)),
            Ask::Write(write) if write.held_for.is_none() => {
                replica.begin_answer_write(&write, |answer| asker.tell(answer));
            }
            Ask::Propose(proposal) => replica.begin_vote(&proposal, |answer| asker.tell(answer)),
            other => return Some((other, asker)),
        }
        None
    }

    /// Every request except `Settle`, which waits for a grace period and would wait for itself.
    fn enter(&self, ask: &Ask) -> Option<Entered> {
        (!matches!(ask, Ask::Settle(_))).then(|| self.coordinator.grace.enter())
    }

    fn lead(&self) {
        self.coordinator.replica.lead();
    }

    async fn handle(&self, from: &str, ask: Ask) -> Answer {
        let from = NodeId::new(from).expect("the handshake accepts only members");
        let replica = &self.coordinator.replica;
        match ask {
            Ask::Ping(_) => Answer::Done(Done {}),
            Ask::Propose(_) => unreachable!("`begin` answers all proposals"),
            Ask::Scan(request) => replica.answer_scan(&request),
            Ask::Time(()) => Answer::Time(replica.now_ms()),
            Ask::Read(read) => match &read.held_for {
                Some(owner) => self.read_held(owner, &read.key),
                None => replica.answer_read(&read),
            },
            Ask::Write(write) => match &write.held_for {
                Some(owner) if Bug::HintOverwrites.is_planted() && owner == self.me().as_str() => {
                    replica.answer_overwrite(write).await
                }
                Some(owner) => self.hold(owner, &write).await,
                None => replica.answer_write(write).await,
            },
            Ask::Update(update) => match replica.refusal(&update.key) {
                Some(refusal) => refusal,
                None => self.update(update).await,
            },
            Ask::Gossip(gossip) => Answer::Gossip(self.coordinator.view.answer(&gossip)),
            Ask::Settle(_) => match self.settling.settle().await {
                Ok(calm) => Answer::Calm(calm),
                Err(why) => Answer::refused(format!("ERR {} {why}", self.me())),
            },
            Ask::Holdings(ask) => match self.learn(&ask).await {
                Ok(()) => Answer::Holdings(self.holdings()),
                Err(why) => Answer::refused(format!("ERR {why}")),
            },
            Ask::Vote(ask) => self.maps.vote(&from, ask).await,
            Ask::Map(told) => self.maps.answer(&from, told).await,
            Ask::Roots(_)
            | Ask::Children(_)
            | Ask::List(_)
            | Ask::Fetch(_)
            | Ask::Mend(_)
            | Ask::Copies(_)
            | Ask::Forget(_) => self.exchanges.answer(&from, ask).await,
        }
    }
}

impl Asks {
    fn me(&self) -> &NodeId {
        self.coordinator.placement.me()
    }

    fn is_outdated(&self, node: &str, born: u64) -> bool {
        NodeId::new(node).is_ok_and(|node| self.identity.is_outdated(&node, born))
    }

    /// Learns of topologies that were in use while this node was down, and whether the asking node
    /// needs exchanges.
    async fn learn(&self, told: &TellHoldings) -> Result<(), String> {
        let TellHoldings { topologies, changes, exchanges_since_ms, wants_sync } = told;
        if *wants_sync {
            let identity = self.identity.clone();
            blocking(move || identity.sync_data()).await?;
        }
        if let Some(age_ms) = exchanges_since_ms {
            self.coordinator.replica.want_exchanges(Duration::from_millis(*age_ms));
        }
        if topologies.is_empty() {
            return Ok(());
        }
        let topologies: Vec<Topology> =
            crate::yaml::parse(topologies).map_err(|error| error.to_string())?;
        let (identity, changes, coordinator) =
            (self.identity.clone(), *changes, self.coordinator.clone());
        let catch_up = move |identity: &Identity| {
            tracing::warn!(
                "the cluster was changed without this directory: this node catches up with the other replicas"
            );
            let Coordinator { replica, placement, limits, .. } = &*coordinator;
            replica.catch_up_anew(directory::catch_up(identity, *limits, &placement.get()));
        };
        blocking(move || identity.learn(&topologies, changes, catch_up)).await
    }

    /// The records and hints that this node holds for other nodes.
    fn holdings(&self) -> Holdings {
        let Coordinator { replica, hints, .. } = &*self.coordinator;
        let misplaced = replica.misplaced_to_hand_over();
        let (departed, changes) = self.identity.departures();
        // Rounded up, because an age that is too low could make an old hint look new.
        let age_ms = |age: Duration| (age.as_millis() + 1).try_into().unwrap_or(u64::MAX);
        Holdings {
            topology: self.identity.topology().digest(),
            misplaced,
            hint_age_ms: hints.oldest_copy().map(age_ms),
            is_complete: replica.is_whole() && !replica.is_repairing(),
            // Read after the misplaced records, which a loss makes fewer.
            lost: KeyRange::list(&replica.lost_ranges().0),
            is_settled: misplaced == 0 && self.identity.state() == State::Settled,
            deadline_ms: replica.longest_deadline().as_millis() as u64,
            changes,
            exchanges_age_ms: replica.exchanges_age().map(age_ms),
            adopted_ms: self.maps.adopted_age().map(|age| age.as_millis() as u64),
            departed: departed.into_iter().map(|(node, since)| (node.to_string(), since)).collect(),
        }
    }

    /// Whether there is no connection to `node`, although this node has been connected to every
    /// other before.
    fn has_lost(&self, node: &str) -> bool {
        let Coordinator { peers, replica, .. } = &*self.coordinator;
        let is_connected = NodeId::new(node).is_ok_and(|node| peers.is_connected(&node));
        replica.is_complete() && !is_connected
    }

    fn read_held(&self, owner: &str, key: &Bytes) -> Answer {
        let Ok(owner) = NodeId::new(owner) else { return no_member(owner) };
        self.coordinator.hints.try_held(&owner, key).map_or_else(Answer::refused, |held| {
            Answer::Record(OwnCopy { record: held.map(|it| it.encode()), ..OwnCopy::default() })
        })
    }

    async fn hold(&self, owner: &str, write: &ReplicaWrite) -> Answer {
        let record = match Record::decode(&write.record) {
            Ok(record) => record,
            Err(error) => return Answer::refused(format!("ERR a record cannot be read: {error}")),
        };
        let is_other = |owner: &NodeId| self.coordinator.peers.has(owner.as_str());
        let Some(owner) = NodeId::new(owner).ok().filter(is_other) else {
            return no_member(owner);
        };
        let allowed = self.coordinator.placement.home(&write.key).settings.siblings_allowed();
        match self.coordinator.hints.hold(&owner, &write.key, &record, allowed).await {
            Ok(()) => Answer::Done(Done {}),
            Err(error) => Answer::refused(error.to_string()),
        }
    }

    async fn update(&self, update: ReplicaUpdate) -> Answer {
        let key = update.key.clone();
        match self.coordinator.serve_update(update).await {
            Ok(context) => Answer::Updated(Updated { context: context.to_text(&key).into() }),
            Err(failure) => Answer::refused(failure.to_string()),
        }
    }
}

fn no_member(name: &str) -> Answer {
    Answer::refused(format!("ERR `{name}` is not a peer of this node"))
}
