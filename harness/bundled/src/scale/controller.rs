//! The control loop of `schism scale`: polls the load of a cluster's members, lets `Autoscaler` decide, and adds or
//! removes a node. The *policy* file sets the load thresholds and lists the nodes that may be started.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use plan::scale::{Autoscaler, LoadMeter, LoadSurvey, ScalingAction};
use plan::targets::membership::{Change, ChangeError};
use resp::{Address, ConnectOptions};
use store::cluster::map::ClusterMap;
use targets::yaml::YamlTarget;
use tokio::time::{Instant, sleep_until};

use super::decision_log::DecisionLog;
use super::policy_file::PolicyFile;
use super::starter::{self, JoinProgress, JoiningNode};
use super::survey;
use crate::membership;

/// The timeout for a membership change request. The member's own timeout for reaching consensus is shorter.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(8);

/// Scales one cluster according to a policy file.
pub struct ScaleController {
    policy: PolicyFile,
    /// The current members' addresses. Those of former members are dropped, because another cluster may reuse them.
    member_addresses: BTreeSet<Address>,
    options: ConnectOptions,
    launch_template: YamlTarget, // Gives the command line and the files of a new node.
    /// Turns the members' cumulative counters into rates.
    meter: LoadMeter,
    scaler: Autoscaler,
    log: DecisionLog,
    is_dry_run: bool,
    /// The node that was started last, until it has joined.
    joining: Option<JoiningNode>,
}

impl ScaleController {
    /// Prepares to follow `policy`, and to write decisions to `log` and to the terminal with `print`.
    pub fn new(
        policy: PolicyFile,
        options: ConnectOptions,
        log: &Path,
        print: fn(&str) -> Result<()>,
        is_dry_run: bool,
    ) -> Result<ScaleController> {
        Ok(ScaleController {
            member_addresses: BTreeSet::new(),
            options,
            launch_template: policy.launch_template().map_err(|error| anyhow!(error.message))?,
            meter: LoadMeter::new(policy.nodes.keys().cloned()),
            scaler: Autoscaler::new(policy.scale.clone()),
            policy,
            log: DecisionLog::open(log, print)?,
            is_dry_run,
            joining: None,
        })
    }

    /// Polls the cluster forever. Returns an error if the first poll reaches no member.
    pub async fn run(&mut self) -> Result<Infallible> {
        let first_survey = survey::collect(&self.policy.cluster, &self.options).await;
        let (map, _) = first_survey.context("failed to reach the cluster")?;
        self.check_names(&map)?;
        let start = Instant::now();
        let mut next_poll = start;
        loop {
            sleep_until(next_poll).await;
            self.poll(start).await?;
            next_poll = (next_poll + self.policy.scale.every).max(Instant::now());
        }
    }

    /// Fails if the policy and the cluster have different addresses for one node name. The member is then not the
    /// policy's node, but scaling down would remove it, because it picks nodes by name.
    fn check_names(&self, map: &ClusterMap) -> Result<()> {
        for member in &map.members {
            let configured = self.policy.nodes.get(&member.node);
            if let Some(client) = configured.filter(|address| **address != member.client) {
                let (node, actual) = (&member.node, member.client_address());
                bail!("the policy has {node} at {client}, but the member {node} is at {actual}");
            }
        }
        Ok(())
    }

    async fn poll(&mut self, start: Instant) -> Result<()> {
        let addresses = &self.policy.cluster | &self.member_addresses;
        let (map, mut survey) = match survey::collect(&addresses, &self.options).await {
            Ok((map, survey)) => (Some(map), survey),
            Err(_) => (None, LoadSurvey::default()),
        };
        if let Some(map) = &map {
            self.member_addresses = map.members.iter().map(store::Member::client_address).collect();
            self.poll_joining(map, &mut survey)?;
        }
        let observation = self.meter.observe(start.elapsed(), &survey);
        let decision = self.scaler.decide(&observation);
        self.log.record_decision(&decision, &observation)?;
        match map {
            Some(map) if !self.is_dry_run => match decision.action {
                ScalingAction::Hold => Ok(()),
                ScalingAction::Grow => self.grow(&map),
                ScalingAction::Shrink => self.shrink(&map).await,
            },
            _ => Ok(()),
        }
    }

    /// Logs when the newest node has joined or failed. Until then, `survey` (the load reports) gets a pending change.
    fn poll_joining(&mut self, map: &ClusterMap, survey: &mut LoadSurvey) -> Result<()> {
        let Some(joining) = &mut self.joining else { return Ok(()) };
        let event = match joining.poll(map)? {
            JoinProgress::Joining(reason) => {
                survey.change.get_or_insert(reason);
                return Ok(());
            }
            JoinProgress::Joined => "has joined".to_owned(),
            JoinProgress::Failed(reason) => reason,
        };
        self.log.record_event(&joining.node, &event)?;
        self.joining = None;
        Ok(())
    }

    /// Starts the first of the policy's nodes that is not a member yet.
    fn grow(&mut self, map: &ClusterMap) -> Result<()> {
        let PolicyFile { nodes, directory, .. } = &self.policy;
        let spare = nodes.iter().zip(1..).find(|((node, _), _)| !map.has_member(node));
        let Some(((node, &client), position)) = spare else { return Ok(()) };
        match starter::start(&self.launch_template, directory, (node, position, client), map) {
            Ok(joining) => {
                self.joining = Some(joining);
                self.log.record_event(node, &format!("was started, and joins at {client}"))
            }
            Err(reason) => self.log.record_event(node, &format!("was not started: {reason:#}")),
        }
    }

    /// Decommissions the last of the policy's nodes that is a member, trying each other member as the coordinator.
    async fn shrink(&mut self, map: &ClusterMap) -> Result<()> {
        let last_member = self.policy.nodes.keys().rev().find(|node| map.has_member(node));
        let Some(node) = last_member.cloned() else { return Ok(()) };
        let leave = Change::Leave { node: node.clone() };
        let (mut refusal, mut indeterminate) = ("no other member is known".to_owned(), None);
        for member in map.members.iter().filter(|member| member.node != node) {
            let endpoint = self.options.endpoint(member.client_address());
            match membership::request(endpoint, &leave, CHANGE_TIMEOUT).await {
                Ok(()) => return self.log.record_event(&node, "leaves"),
                Err(ChangeError::Refused(reason)) => refusal = reason,
                Err(ChangeError::Indeterminate(reason)) => indeterminate = Some(reason),
            }
        }
        let event = match indeterminate {
            Some(reason) => format!("was asked to leave, and may still do so: {reason}"),
            None => format!("cannot leave now: {refusal}"),
        };
        self.log.record_event(&node, &event)
    }
}
