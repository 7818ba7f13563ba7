//! Tracks membership changes. A *spare* is a stopped node that can join, a *view* is the member list that one node
//! reports, and an *epoch* is the version of that list. A *group* is a set of nodes that run the same kind of server.
//!
//! ```text
//! Spare -start_joining-> Joining -record_members-> Member -mark_leaving-> Leaving -exit-> Spare
//!   ^------ refused -------'                         '------ destroy (kill, erase) -------^
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use plan::configuration::Configuration;
use plan::fault::MembershipSnapshot;
use plan::targets::NodeGroup;
use plan::targets::keyspaces::{CONFIG_FILE, ConfigEdit};
use plan::targets::membership::MembershipView;
use sandbox::process::ExitEvidence;

use super::Cluster;
use super::maintenance::is_error_exit;
use super::node::Node;
use crate::probe::NodeProbe;
use crate::tasks::join_all;

const REPLY_TIMEOUT: Duration = Duration::from_millis(500);

/// The membership state of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum MemberState {
    /// The node is a member, or will be one after the first start.
    #[default]
    Member,
    /// The node was started to join. The value is `None` until the cluster refuses it, and then the node's last output.
    Joining(Option<String>),
    /// The node was asked to leave, or is being removed. Its exit is then expected.
    Leaving,
    /// The node is not a member, and does not run. If it has left the cluster, this holds its exit status.
    Spare(Option<ExitEvidence>),
}

/// The handles for querying nodes, by node name. Spares are included.
pub type NodeProbes = BTreeMap<String, NodeProbe>;

/// The views of all nodes at one time.
#[derive(Clone, Debug)]
pub struct MembershipViews {
    /// The view with the highest epoch.
    pub latest: MembershipView,
    /// The view of each node, or why it gave none.
    pub views: BTreeMap<String, Result<MembershipView, String>>,
}

/// Tracks which nodes of a cluster are members, and starts and stops those that join and leave.
pub struct Members<'a> {
    pub(super) cluster: &'a mut Cluster,
}

impl Members<'_> {
    /// Returns the nodes in the group of the node `member`, spares included.
    pub fn peers_of(&self, member: &str) -> NodeProbes {
        let peers =
            self.cluster.nodes.iter().filter(|(_, node)| node.probe.node.group().contains(member));
        peers.map(|(name, node)| (name.clone(), node.probe.clone())).collect()
    }

    /// Returns the configured keyspaces and node weights (shares of the hash ring), even if a restart is still pending.
    pub fn configuration(&self) -> Result<Configuration> {
        let (_, member) =
            self.cluster.probes().pop_first().context("the cluster has no members")?;
        self.cluster.target.require_keyspaces()?.configuration(&member.node)
    }

    /// Edits a node's configuration file. Does nothing for a database without keyspaces (separately replicated tables).
    pub fn edit_config(&mut self, name: &str, edit: ConfigEdit<'_>) -> Result<()> {
        let target = self.cluster.target.clone();
        let Some(api) = target.keyspaces() else { return Ok(()) };
        let node = self.cluster.node(name)?;
        node.write_file(CONFIG_FILE, api.edit_config(&node.probe.node, edit)?)
    }

    /// Lists the members and spares of `group`, from which a fault chooses its change. Other faults use `busy` nodes.
    pub fn snapshot(
        &mut self,
        group: &NodeGroup,
        busy: BTreeSet<String>,
    ) -> Result<MembershipSnapshot> {
        let (sites, target) = (self.cluster.plan.suite.sites(), self.cluster.target.clone());
        let datacentres = sites.into_iter().map(|(node, site)| (node, site.datacentre)).collect();
        let mut snapshot = MembershipSnapshot {
            datacentres,
            busy,
            replication_factor: group.min_members,
            ..MembershipSnapshot::default()
        };
        for name in &group.nodes {
            let (node, mut weight) = (self.cluster.node(name)?, 1);
            node.update_member_state()?;
            if let Some(api) = target.keyspaces() {
                let Configuration { keyspaces, weights, .. } =
                    api.configuration(&node.probe.node)?;
                weight = weights.get(name).copied().unwrap_or(1);
                let replication_factors = keyspaces.values().map(|keyspace| keyspace.n);
                snapshot.replication_factor = replication_factors.max().unwrap_or(1);
            }
            if let MemberState::Spare(_) = node.member_state {
                snapshot.spares.insert(name.clone(), weight);
                continue;
            }
            snapshot.weights.insert(name.clone(), weight);
            if !node.is_running() {
                snapshot.busy.insert(name.clone());
            }
        }
        Ok(snapshot)
    }

    /// Returns the membership state of a node.
    pub fn state(&mut self, name: &str) -> Result<MemberState> {
        let node = self.cluster.node(name)?;
        node.update_member_state()?;
        Ok(node.member_state.clone())
    }

    /// Starts a spare on an empty directory, so that it joins. With `replaces`, it takes that dead member's place.
    pub async fn start_joining(&mut self, name: &str, replaces: Option<&str>) -> Result<()> {
        self.cluster.disk(name)?.erase()?;
        self.edit_config(name, ConfigEdit::Join { replaces })?;
        self.join_again(name).await
    }

    /// Retries a refused join. The node keeps its data, because the cluster may have admitted it despite the refusal.
    pub async fn join_again(&mut self, name: &str) -> Result<()> {
        let node = self.cluster.node(name)?;
        node.member_state = MemberState::Joining(None);
        node.start().await
    }

    /// Updates the nodes of `group` that `view` does not list. One whose join was refused becomes a spare again.
    /// If one is still joining or leaving, returns that as the error.
    pub fn reset_failed_joins(
        &mut self,
        group: &NodeGroup,
        view: &MembershipView,
    ) -> Result<(), String> {
        let is_absent = |name: &str| group.contains(name) && !view.has_member(name);
        for (name, node) in self.cluster.nodes.iter_mut().filter(|(name, _)| is_absent(name)) {
            match node.member_state {
                MemberState::Joining(Some(_)) => node.member_state = MemberState::Spare(None),
                MemberState::Joining(None) => return Err(format!("{name} has yet to join")),
                MemberState::Leaving => {
                    return Err(format!("{name} is no longer a member, but has not exited yet"));
                }
                MemberState::Member | MemberState::Spare(_) => {}
            }
        }
        Ok(())
    }

    /// Records that a member is leaving or being removed, so that its exit is not a crash.
    pub fn mark_leaving(&mut self, name: &str) -> Result<()> {
        self.cluster.node(name)?.member_state = MemberState::Leaving;
        Ok(())
    }

    /// Undoes [`Members::mark_leaving`] for a node that remains a member.
    pub fn cancel_leave(&mut self, name: &str) -> Result<()> {
        let node = self.cluster.node(name)?;
        if node.member_state == MemberState::Leaving {
            node.member_state = MemberState::Member;
        }
        Ok(())
    }

    /// Kills a former member, unless the target's nodes exit by themselves when they are removed.
    pub async fn stop_removed(&mut self, name: &str) -> Result<()> {
        let node = self.cluster.node(name)?;
        if !node.probe.membership().exits_when_removed()
            && let Some(exit) = node.kill().await?
        {
            node.member_state = MemberState::Spare(Some(exit));
        }
        Ok(())
    }

    /// Kills a member and deletes its data for good. Returns `None` if it had ended by itself.
    pub async fn destroy(&mut self, name: &str) -> Result<Option<ExitEvidence>> {
        Ok(self.destroy_nodes(&[name.to_owned()]).await?.remove(name))
    }

    /// Kills members concurrently, and deletes their data. Skips nodes that had already exited by themselves.
    pub async fn destroy_nodes(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, ExitEvidence>> {
        let killed = self.cluster.kill(names).await?.into_iter();
        let exits: BTreeMap<_, _> = killed.filter_map(|(name, exit)| Some((name, exit?))).collect();
        for name in exits.keys() {
            self.cluster.disk(name)?.erase()?;
            self.cluster.node(name)?.member_state = MemberState::Spare(None);
        }
        Ok(exits)
    }

    /// Records a completed change in the nodes' states and files. *Requires* that all members have seen `view`.
    pub fn record_members(&mut self, view: &MembershipView) -> Result<()> {
        for name in view.members.keys() {
            let node = self.cluster.node(name)?;
            if node.member_state == MemberState::Joining(None) {
                node.member_state = MemberState::Member;
                self.cluster.disk(name)?.mark_ready()?;
            }
            self.edit_config(name, ConfigEdit::Members(view, &self.cluster.plan.clone().suite))?;
        }
        Ok(())
    }
}

impl Node {
    /// Updates the state if a leaving node has exited, or a joining node has exited with a refusal. Neither is a crash.
    pub(super) fn update_member_state(&mut self) -> Result<()> {
        if !matches!(self.member_state, MemberState::Joining(_) | MemberState::Leaving) {
            return Ok(());
        }
        let Some(exit) = self.poll_exit()? else { return Ok(()) };
        // A disk error causes the same exit code. The disk fault restarts the node, and a non-member then exits again.
        if is_error_exit(exit) && self.has_disk_failed()? {
            return Ok(());
        }
        let has_left = self.member_state == MemberState::Leaving
            && (exit.code == Some(0) || is_error_exit(exit));
        if has_left {
            self.member_state = MemberState::Spare(Some(exit));
        } else if is_error_exit(exit) {
            self.member_state = MemberState::Joining(Some(self.log_excerpt()));
        } else {
            return Ok(());
        }
        self.is_started = false;
        Ok(())
    }
}

/// Asks all `nodes` for their views. Returns an error if none answers.
pub async fn query_views(nodes: &NodeProbes) -> Result<MembershipViews> {
    query_views_during(nodes, None).await
}

/// Asks all `nodes` for their views while `subject` joins or leaves. If the target has no epochs, the most common view
/// counts as the latest. The view of `subject` is then ignored, because it may have formed a cluster of its own.
pub async fn query_views_during(
    nodes: &NodeProbes,
    subject: Option<&str>,
) -> Result<MembershipViews> {
    let queries = nodes.iter().map(async |(name, node)| {
        let view = node.membership_view(REPLY_TIMEOUT).await;
        (name.clone(), view.map_err(|why| format!("{name} does not answer: {why:#}")))
    });
    let views: BTreeMap<_, _> = join_all(queries).await.into_iter().collect();
    let trusted = views.iter().filter(|(name, view)| {
        subject != Some(name.as_str()) || !view.as_ref().is_ok_and(|it| it.lacks_epoch)
    });
    let trusted: Vec<_> = trusted.map(|(_, view)| view).collect();
    let without_epoch = || trusted.iter().copied().flatten().filter(|it| it.lacks_epoch);
    let votes =
        |view: &MembershipView| without_epoch().filter(|it| it.has_same_members(view)).count();
    let latest =
        trusted.iter().max_by_key(|view| view.as_ref().ok().map(|it| (it.epoch, votes(it))));
    let latest = latest.copied().ok_or_else(|| anyhow!("there is no other member"))?;
    let latest = latest.clone().map_err(|why| anyhow!(why))?;
    Ok(MembershipViews { latest, views })
}

impl MembershipViews {
    /// Whether at least one other node lists `member`, and all that do have marked it down.
    pub fn is_down(&self, member: &str) -> bool {
        let others = self.views.iter().filter(|(name, _)| *name != member);
        let mut entries =
            others.filter_map(|(_, view)| view.as_ref().ok()?.members.get(member)).peekable();
        entries.peek().is_some() && entries.all(|it| !it.is_marked_up)
    }

    /// Fails with the reason unless all members agree on the latest view, and have finished the change.
    pub fn check_converged(&self) -> Result<(), String> {
        let MembershipView { epoch, members, phase, .. } = &self.latest;
        if let Some(phase) = phase {
            return Err(format!("a membership change is in progress (phase `{phase}`)"));
        }
        members.keys().try_for_each(|name| {
            let view = self.views.get(name);
            let view = view.ok_or_else(|| format!("{name} is not a node of this run"))?.as_ref()?;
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
