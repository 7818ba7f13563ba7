//! Executes the commands of operators: computes the next map, checks it against the reports of all
//! members, and has it decided.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::status::Survey;
use super::{ChangeError, Maps, TICK, set_addresses};
use crate::client::command::ClusterChangeCommand;
use crate::cluster::map::{ClusterMap, Refusal, Wish};
use crate::cluster::ring::NodeId;
use crate::cluster::topology::name;
use crate::node::check::WEIGHT_MAX;
use crate::peer::message::Status;

/// How long a change waits for the end of the last one. Shorter than a handshake.
const SETTLING: Duration = Duration::from_millis(1200);
/// How often a command is repeated if a step of a change is decided at the same time.
const RETRIES: usize = 3;

impl Maps {
    /// Executes the command `KV.CHANGE`. Returns when its first step is decided.
    pub(in crate::node) async fn carry_out(
        self: &Arc<Self>,
        command: ClusterChangeCommand,
    ) -> Result<ClusterMap, ChangeError> {
        for _ in 0..RETRIES {
            match self.attempt(&command).await {
                Err(ChangeError::Overtaken) => {}
                result => return result,
            }
        }
        Err(ChangeError::Overtaken)
    }

    async fn attempt(
        self: &Arc<Self>,
        command: &ClusterChangeCommand,
    ) -> Result<ClusterMap, ChangeError> {
        let name =
            |node: &str| NodeId::new(node).map_err(|it| ChangeError::Invalid(it.to_string()));
        let wish = match command {
            ClusterChangeCommand::Cancel => return self.cancel().await,
            ClusterChangeCommand::Leave(node) => Wish::Leave(name(node)?),
            ClusterChangeCommand::Remove { node, .. } => Wish::Remove(name(node)?),
            ClusterChangeCommand::Weight(_, weight) if *weight > WEIGHT_MAX => {
                return Err(ChangeError::Invalid(format!("a weight is at most {WEIGHT_MAX}")));
            }
            ClusterChangeCommand::Weight(node, weight) => Wish::Reweigh(name(node)?, *weight),
            ClusterChangeCommand::AddKeyspace(name, settings) => {
                self.add_keyspace(name, settings)?
            }
            ClusterChangeCommand::AlterKeyspace(name, settings) => {
                return self.alter_keyspace(name, settings).await;
            }
            ClusterChangeCommand::DropKeyspace { name, accepts_loss } => {
                self.drop_keyspace(name, *accepts_loss)?
            }
        };
        self.change(
            wish,
            matches!(command, ClusterChangeCommand::Remove { accepts_loss: true, .. }),
        )
        .await
    }

    /// Begins the change that fulfils `wish`.
    pub(super) async fn change(
        self: &Arc<Self>,
        wish: Wish,
        accepts_loss: bool,
    ) -> Result<ClusterMap, ChangeError> {
        let survey = self.survey_majority().await?;
        let (current, topology) = (self.current(), self.identity.topology());
        let mut next = current.begin(wish.clone(), &topology)?;
        match wish {
            // With a dead member, the others may never settle.
            Wish::Remove(_) => {}
            Wish::Replace(dead, member) => {
                if !self.is_settled_in(&current) {
                    next = current.replace_later(dead, member, &topology)?;
                }
            }
            other => {
                if let Some((node, _)) = survey.iter().find(|(_, answer)| answer.is_err()) {
                    return Err(ChangeError::Away(node.clone()));
                }
                self.wait_until_settled(&current).await?;
                if let Wish::Keyspaces(change) = other {
                    self.check_keyspace_change(&change).await?;
                }
            }
        }
        self.decide(&current, next, &survey, accepts_loss).await
    }

    /// Undoes the change that is under way. A member that it was to add is declared dead if it is down.
    async fn cancel(self: &Arc<Self>) -> Result<ClusterMap, ChangeError> {
        let survey = self.survey_majority().await?;
        let current = self.current();
        let is_joining = |node: &NodeId| current.change.as_ref().is_some_and(|it| it.adds(node));
        let dead = survey.keys().filter(|node| is_joining(node) && !self.is_alive(node, &survey));
        match current.cancel(dead.cloned().collect(), &self.identity.topology()) {
            Err(Refusal::Cancelled) => Ok(current),
            next => self.decide(&current, next?, &survey, false).await,
        }
    }

    /// Surveys the members, and fails if too few of them can vote.
    async fn survey_majority(self: &Arc<Self>) -> Result<Survey, ChangeError> {
        let survey = self.survey().await;
        // If all are up, those that abstain are about to recover their votes.
        if survey.values().all(Result::is_ok) {
            return Ok(survey);
        }
        let (statuses, current) = (self.statuses(&survey), self.current());
        let can_vote = |node: &NodeId| {
            survey.get(node).is_none_or(Result::is_ok)
                && statuses.get(node).is_none_or(|it| !it.abstains)
        };
        let (able, all) = (current.voters().filter(can_vote).count(), current.voters().count());
        if able * 2 > all { Ok(survey) } else { Err(ChangeError::NoMajority { able, all }) }
    }

    /// Has `next` decided, with the addresses that the members report. Every command ends here.
    async fn decide(
        self: &Arc<Self>,
        current: &ClusterMap,
        mut next: ClusterMap,
        survey: &Survey,
        accepts_loss: bool,
    ) -> Result<ClusterMap, ChangeError> {
        let statuses = self.statuses(survey);
        if let Some(node) = next.dead.difference(&current.dead).find(|it| self.is_alive(it, survey))
        {
            return Err(ChangeError::Alive(node.clone()));
        }
        if !accepts_loss {
            let lost_disks = statuses.iter().filter(|(_, it)| it.has_lost_disk);
            self.refuse_loss(current, &next, &lost_disks.map(|(node, _)| node.clone()).collect())?;
        }
        for member in &mut next.members {
            if let Some(status) = statuses.get(&name(member)) {
                set_addresses(
                    member,
                    status.client.parse().ok(),
                    status.introduction.peer().map(Into::into),
                );
            }
        }
        self.propose(next).await
    }

    fn refuse_loss(
        &self,
        current: &ClusterMap,
        next: &ClusterMap,
        lost_disks: &BTreeSet<NodeId>,
    ) -> Result<(), ChangeError> {
        self.record_used_keyspaces();
        let used = self.volatile().roster.used.clone();
        let is_used = |keyspace: &str| used.contains(keyspace);
        let mut topology = self.identity.topology();
        let loss = current.loss(next, &topology, lost_disks, is_used).or_else(|| {
            // After the files were edited, records may still be on their former replicas.
            topology.members.retain(|node, _| !next.dead.contains(node));
            let is_by_files = current.epoch == 0 && !next.dead.is_empty();
            is_by_files.then(|| self.identity.read(|it| it.loss(&topology, is_used)))?
        });
        loss.map_or(Ok(()), |loss| Err(ChangeError::Loss(loss.keyspace)))
    }

    /// The statuses in `survey`, and that of this node.
    fn statuses(&self, survey: &Survey) -> BTreeMap<NodeId, Box<Status>> {
        let own = Ok(self.report(self.me()));
        let all = survey.iter().chain([(self.me(), &own)]);
        all.filter_map(|(node, answer)| Some((node.clone(), answer.as_ref().ok()?.status.clone()?)))
            .collect()
    }

    fn is_alive(&self, node: &NodeId, survey: &Survey) -> bool {
        self.coordinator.view.is_up(node) || survey.get(node).is_some_and(Result::is_ok)
    }

    /// Waits for a short time until all members have settled in `map`.
    async fn wait_until_settled(&self, map: &ClusterMap) -> Result<(), ChangeError> {
        let deadline = Instant::now() + SETTLING;
        while !self.is_settled_in(map) {
            if Instant::now() > deadline {
                return Err(ChangeError::Unsettled);
            }
            sleep(TICK).await;
        }
        Ok(())
    }
}
