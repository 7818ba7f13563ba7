//! The members of a running cluster, their views of it, and the spare nodes that can join.
//!
//! ```text
//! Spare -admit-> Joining -settled-> Member -let_leave-> Leaving -ended-> Spare
//!   ^--- refused ---'                  '------ lose (killed, disk erased) ---^
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, anyhow};
use futures_util::future::join_all;
use sandbox::process::ExitEvidence;

use super::Cluster;
use super::maintenance::{edit_config, is_refusal, weight_and_replicas};
use super::node::Node;
use crate::cluster::probe::Probe;
use crate::plan::fault::Membership;
use crate::plan::targets::membership::View;

/// How long a node may take for one answer.
const ANSWER: Duration = Duration::from_millis(500);

/// What a node is to its cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Role {
    /// It is a member, or will be one after the first start.
    #[default]
    Member,
    /// It was started to join. If it was refused, its process has ended with this message.
    Joining(Option<String>),
    /// It was asked to leave, or is taken out. It ends by itself when it is no member any more.
    Leaving,
    /// It is no member, and does not run. If it was a member and left, this is how it ended.
    Spare(Option<ExitEvidence>),
}

/// All nodes by name, spare ones included.
pub(crate) type Nodes = BTreeMap<String, Probe>;

/// What the members report of their cluster at one time.
#[derive(Clone, Debug)]
pub(crate) struct Survey {
    /// The view with the highest epoch.
    pub(crate) latest: View,
    /// The view of each node, or why it gave none.
    pub(crate) views: BTreeMap<String, Result<View, String>>,
}

impl Cluster {
    pub(crate) fn all_nodes(&self) -> Nodes {
        self.nodes.iter().map(|(name, node)| (name.clone(), node.probe.clone())).collect()
    }

    /// Returns whether a node is no member, and does not run.
    pub(crate) fn is_spare(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|node| matches!(node.role, Role::Spare(_)))
    }

    /// Returns the members and spare nodes. `held` are the nodes that faults hold.
    pub(crate) fn membership(&mut self, held: BTreeSet<String>) -> Result<Membership> {
        let datacentres =
            self.sites.iter().map(|(node, it)| (node.clone(), it.datacentre.clone())).collect();
        let mut now = Membership { datacentres, busy: held, ..Membership::default() };
        for (name, node) in &mut self.nodes {
            node.update_role()?;
            let weight;
            (weight, now.replicas) = weight_and_replicas(node)?;
            if let Role::Spare(_) = node.role {
                now.spares.insert(name.clone(), weight);
                continue;
            }
            now.weights.insert(name.clone(), weight);
            if !node.is_running() {
                now.busy.insert(name.clone());
            }
        }
        if let Some(target) = &self.definition {
            now.replicas = target.min_members();
        }
        Ok(now)
    }

    /// Returns what a node is to its cluster.
    pub(crate) fn role(&mut self, name: &str) -> Result<Role> {
        let node = self.node(name)?;
        node.update_role()?;
        Ok(node.role.clone())
    }

    /// Starts a spare node with an empty directory, so that it asks the members to let it join. With
    /// `replaces`, it takes the place of that member, which is lost.
    pub(crate) async fn admit(&mut self, name: &str, replaces: Option<&str>) -> Result<()> {
        self.erase(name)?;
        edit_config(self.node(name)?, |it| {
            (it.join, it.replaces) = (true, replaces.map(str::to_owned));
        })?;
        self.join_again(name).await
    }

    /// Starts a node again that was refused while it joined. It keeps its directory, because the
    /// members may have let it join before one of them refused it.
    pub(crate) async fn join_again(&mut self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        node.role = Role::Joining(None);
        node.start().await
    }

    /// Makes spare nodes of those that were refused, and are not in `view`. The error names a node that is not in it,
    /// but still runs.
    pub(crate) fn dismiss_refused(&mut self, view: &View) -> Result<(), String> {
        for (name, node) in self.nodes.iter_mut().filter(|(name, _)| !view.has_member(name)) {
            match node.role {
                Role::Joining(Some(_)) => node.role = Role::Spare(None),
                Role::Joining(None) => return Err(format!("{name} has yet to join")),
                Role::Leaving => {
                    return Err(format!("{name} is no longer a member, but has not exited yet"));
                }
                Role::Member | Role::Spare(_) => {}
            }
        }
        Ok(())
    }

    /// Notes that a member was asked to leave, or is to be taken out. It ends by itself when it is no
    /// member any more.
    pub(crate) fn let_leave(&mut self, name: &str) -> Result<()> {
        self.node(name)?.role = Role::Leaving;
        Ok(())
    }

    /// Notes that a member that was asked to leave stays.
    pub(crate) fn let_stay(&mut self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        if node.role == Role::Leaving {
            node.role = Role::Member;
        }
        Ok(())
    }

    /// Kills a former member, unless it must exit by itself.
    pub(crate) async fn retire(&mut self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        if !node.probe.membership().exits_when_removed()
            && let Some(exit) = node.kill().await?
        {
            node.role = Role::Spare(Some(exit));
        }
        Ok(())
    }

    /// Kills a member and deletes its data for good. Returns `None` if it had ended by itself.
    pub(crate) async fn lose(&mut self, name: &str) -> Result<Option<ExitEvidence>> {
        Ok(self.lose_all(&[name.to_owned()]).await?.remove(name))
    }

    /// Kills members, all before waiting for any of them, and deletes their data for good. Returns how
    /// each ended, without those that had ended by themselves.
    pub(crate) async fn lose_all(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, ExitEvidence>> {
        let killed = self.kill(names).await?.into_iter();
        let exits: BTreeMap<_, _> = killed.filter_map(|(name, exit)| Some((name, exit?))).collect();
        for name in exits.keys() {
            self.erase(name)?;
            self.node(name)?.role = Role::Spare(None);
        }
        Ok(exits)
    }

    /// Notes the members after a change. *Requires* that all of them have this view or a later one.
    pub(crate) fn record_members(&mut self, view: &View) -> Result<()> {
        for name in view.members.keys() {
            let node = self.node(name)?;
            if node.role == Role::Joining(None) {
                node.role = Role::Member;
                self.mark_ready(name)?;
            }
            self.list_members(name, view)?;
        }
        Ok(())
    }
}

impl Node {
    /// Notes whether a process that ended by itself did so because it has left, or because the
    /// members refused to let it join. Neither is a crash.
    pub(super) fn update_role(&mut self) -> Result<()> {
        if !matches!(self.role, Role::Joining(_) | Role::Leaving) {
            return Ok(());
        }
        let Some(exit) = self.ended()? else { return Ok(()) };
        // A failing disk ends a node with the same exit code. The disk fault restarts it, and if it is no member,
        // it then ends again.
        if is_refusal(exit) && self.has_disk_failed()? {
            return Ok(());
        }
        let has_left = self.role == Role::Leaving && (exit.code == Some(0) || is_refusal(exit));
        if has_left {
            self.role = Role::Spare(Some(exit));
        } else if is_refusal(exit) {
            self.role = Role::Joining(Some(self.end_of_log()));
        } else {
            return Ok(());
        }
        self.is_started = false;
        Ok(())
    }
}

/// Asks all `nodes` for their views. Returns an error if none answers.
pub(crate) async fn survey(nodes: &Nodes) -> Result<Survey> {
    survey_during(nodes, None).await
}

/// Asks all `nodes` for their views while `subject` joins or leaves. Without epochs the most common view counts,
/// except that of `subject`, which may be a cluster of its own.
pub(crate) async fn survey_during(nodes: &Nodes, subject: Option<&str>) -> Result<Survey> {
    let asked = nodes.iter().map(async |(name, node)| {
        let view = node.view(ANSWER).await;
        (name.clone(), view.map_err(|why| format!("{name} does not answer: {why:#}")))
    });
    let views: BTreeMap<_, _> = join_all(asked).await.into_iter().collect();
    let trusted = views.iter().filter(|(name, view)| {
        subject != Some(name.as_str()) || !view.as_ref().is_ok_and(|it| it.lacks_epoch)
    });
    let trusted: Vec<_> = trusted.map(|(_, view)| view).collect();
    let votes = |view: &View| {
        trusted
            .iter()
            .copied()
            .flatten()
            .filter(|it| it.lacks_epoch && it.has_same_members(view))
            .count()
    };
    let latest = trusted
        .iter()
        .copied()
        .max_by_key(|view| view.as_ref().ok().map(|it| (it.epoch, votes(it))));
    let latest = latest
        .ok_or_else(|| anyhow!("there is no other member"))?
        .clone()
        .map_err(|why| anyhow!(why))?;
    Ok(Survey { latest, views })
}

impl Survey {
    /// Whether all other nodes that have answered believe `member` to be down, and at least one does.
    pub(crate) fn is_down(&self, member: &str) -> bool {
        let others = self.views.iter().filter(|(name, _)| *name != member);
        let mut entries =
            others.filter_map(|(_, view)| view.as_ref().ok()?.members.get(member)).peekable();
        entries.peek().is_some() && entries.all(|it| !it.is_believed_up)
    }

    /// Returns why the last change is not complete on all members, if so.
    pub(crate) fn check_settled(&self) -> Result<(), String> {
        let View { epoch, members, phase, .. } = &self.latest;
        if let Some(phase) = phase {
            return Err(format!("a membership change is in progress (phase `{phase}`)"));
        }
        members.keys().try_for_each(|name| {
            let view = self
                .views
                .get(name)
                .ok_or_else(|| format!("{name} is not a node of this run"))?
                .as_ref()?;
            if view.epoch != *epoch {
                return Err(format!(
                    "{name} uses the cluster map of epoch {}, not {epoch}",
                    view.epoch
                ));
            }
            if view.lacks_epoch && !view.has_same_members(&self.latest) {
                return Err(format!("{name} lists other members than the rest"));
            }
            view.backlog.as_ref().map_or(Ok(()), |backlog| Err(format!("{name} {backlog}")))
        })
    }
}
