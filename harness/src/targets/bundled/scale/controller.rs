//! The control loop: asks the members for their load, decides, and carries that out.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use store::client::ConnectOptions;
use store::cluster::map::ClusterMap;
use store::net::Address;
use tokio::time::{Instant, sleep_until};

use super::journal::Journal;
use super::policy_file::PolicyFile;
use super::starter::{self, Progress, Started};
use crate::plan::scale::{Action, Meter, Scaler, Survey};
use crate::targets::bundled::{membership, survey};
use crate::targets::membership::{Change, ChangeError};
use crate::targets::yaml::Definition;

/// How long a member may take to have a change decided. It gives up by itself before that.
const DECISION: Duration = Duration::from_secs(8);

/// Watches one cluster.
pub(crate) struct Controller {
    /// Where the policy says that members are reached.
    given: BTreeSet<Address>,
    /// Where members were reached last. An address of a former member may be that of another cluster now.
    known: BTreeSet<Address>,
    nodes: BTreeMap<String, SocketAddr>,
    options: ConnectOptions,
    definition: Definition,
    directory: PathBuf,
    every: Duration,
    meter: Meter,
    scaler: Scaler,
    journal: Journal,
    is_dry_run: bool,
    /// The node that was started last, until it has joined.
    started: Option<Started>,
}

impl Controller {
    /// Prepares to follow `policy`, and to write decisions to `log` and to the terminal with `print`.
    pub(crate) fn new(
        policy: PolicyFile,
        options: ConnectOptions,
        log: &Path,
        print: fn(&str) -> Result<()>,
        is_dry_run: bool,
    ) -> Result<Controller> {
        let definition = policy.definition().map_err(|mistake| anyhow::anyhow!(mistake.message))?;
        let PolicyFile { cluster, scale, nodes, directory, .. } = policy;
        Ok(Controller {
            given: cluster.into_iter().collect(),
            known: BTreeSet::new(),
            options,
            definition,
            directory,
            every: scale.every,
            meter: Meter::new(nodes.keys().cloned()),
            nodes,
            scaler: Scaler::new(scale),
            journal: Journal::open(log, print)?,
            is_dry_run,
            started: None,
        })
    }

    /// Looks at the cluster again and again. Returns an error if no member is reached at the first look.
    pub(crate) async fn run(&mut self) -> Result<Infallible> {
        let (map, _) =
            survey::ask(&self.given, &self.options).await.context("failed to reach the cluster")?;
        self.check_names(&map)?;
        let start = Instant::now();
        let mut next = start;
        loop {
            sleep_until(next).await;
            self.look(start).await?;
            next = (next + self.every).max(Instant::now());
        }
    }

    /// Refuses a policy whose nodes are other members of the cluster, which it would then remove.
    fn check_names(&self, map: &ClusterMap) -> Result<()> {
        for member in &map.members {
            if let Some(client) = self.nodes.get(&member.node).filter(|it| **it != member.client) {
                let (node, real) = (&member.node, member.client_address());
                bail!("the policy has {node} at {client}, but the member {node} is at {real}");
            }
        }
        Ok(())
    }

    async fn look(&mut self, start: Instant) -> Result<()> {
        let addresses = &self.given | &self.known;
        let (map, mut survey) = match survey::ask(&addresses, &self.options).await {
            Ok((map, survey)) => (Some(map), survey),
            Err(_) => (None, Survey::default()),
        };
        if let Some(map) = &map {
            self.known = map.members.iter().map(store::Member::client_address).collect();
            self.follow_started(map, &mut survey)?;
        }
        let observation = self.meter.add(start.elapsed(), &survey);
        let decision = self.scaler.decide(&observation);
        self.journal.decided(&decision, &observation)?;
        match map {
            Some(map) if !self.is_dry_run => match decision.action {
                Action::Hold => Ok(()),
                Action::Grow => self.grow(&map),
                Action::Shrink => self.shrink(&map).await,
            },
            _ => Ok(()),
        }
    }

    /// Reports what has become of the node that was started last. Until it has joined, that is a change
    /// under way.
    fn follow_started(&mut self, map: &ClusterMap, survey: &mut Survey) -> Result<()> {
        let Some(started) = &mut self.started else { return Ok(()) };
        let event = match started.look(map)? {
            Progress::Joining(why) => {
                survey.change.get_or_insert(why);
                return Ok(());
            }
            Progress::Joined => "has joined".to_owned(),
            Progress::Failed(why) => why,
        };
        self.journal.noted(&started.node, &event)?;
        self.started = None;
        Ok(())
    }

    /// Starts the first of the policy's nodes that is no member.
    fn grow(&mut self, map: &ClusterMap) -> Result<()> {
        let mut nodes = self.nodes.iter().zip(1..);
        let Some(((node, &client), number)) = nodes.find(|((node, _), _)| !map.has_member(node))
        else {
            return Ok(());
        };
        let started =
            starter::start(&self.definition, &self.directory, (node, number, client), map);
        match started {
            Ok(started) => {
                self.started = Some(started);
                self.journal.noted(node, &format!("was started, and joins at {client}"))
            }
            Err(why) => self.journal.noted(node, &format!("was not started: {why:#}")),
        }
    }

    /// Asks the members to let the last of the policy's nodes leave.
    async fn shrink(&mut self, map: &ClusterMap) -> Result<()> {
        let is_member = |node: &&String| map.has_member(node);
        let Some(node) = self.nodes.keys().rev().find(is_member).cloned() else { return Ok(()) };
        let (mut refusal, mut doubt) = ("no other member is known".to_owned(), None);
        for member in map.members.iter().filter(|member| member.node != node) {
            match membership::request(
                self.options.endpoint(member.client_address()),
                &Change::Leave { node: node.clone() },
                DECISION,
            )
            .await
            {
                Ok(()) => return self.journal.noted(&node, "leaves"),
                Err(ChangeError::Refused(why)) => refusal = why,
                Err(ChangeError::Indeterminate(why)) => doubt = Some(why),
            }
        }
        let event = match doubt {
            Some(why) => format!("was asked to leave, and may still do so: {why}"),
            None => format!("cannot leave now: {refusal}"),
        };
        self.journal.noted(&node, &event)
    }
}
