//! Maintenance of nodes as an operator does it: orderly shutdown, changed configuration, moved
//! disks.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::future::join_all;
use sandbox::process::ExitEvidence;
use tokio::time::{Instant, sleep};

use super::Cluster;
use super::instance::Request;
use super::node::{Excuse, Node};
use crate::plan::configuration::{Configuration, Site};
use crate::plan::targets::membership::View;
use crate::plan::targets::{Capability, Launch};

/// The configuration of a node of the bundled store, in its directory.
pub(crate) const CONFIG_FILE: &str = "node.yaml";
/// How long a node may take to accept or refuse a disk. After that the run continues without the
/// answer.
const START_DEADLINE: Duration = Duration::from_secs(3);
/// How long a node may take for one answer, and the interval between two questions.
const ANSWER: Duration = Duration::from_millis(250);
const ASK_AGAIN: Duration = Duration::from_millis(5);
/// Exit code of a Rust program that panicked.
const PANICKED: i32 = 101;

/// Response of a node to the disk it was started on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FirstSteps {
    /// The node answers clients.
    Runs,
    /// The node exited by itself. Contains the end of its log.
    Refused(String),
    /// The node is still starting, or it crashed, which is reported like any crash.
    Unknown,
}

impl Cluster {
    /// Stops nodes with their stop signal, all at the same time. Returns how each ended, and `None` for nodes
    /// that were not running.
    pub(crate) async fn stop_in_order(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, Option<ExitEvidence>>> {
        self.finish_restarts(names).await?;
        let asked = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let stops = asked.map(|(name, node)| async { Ok((name.clone(), node.terminate().await?)) });
        join_all(stops).await.into_iter().collect()
    }

    /// Sets the nodes whose next exit `fault` excuses.
    pub(crate) fn allow_exit(&mut self, fault: u64, names: &[String]) {
        for (name, node) in &mut self.nodes {
            node.may_exit_by.remove(&fault);
            node.may_exit_by.extend(names.contains(name).then_some(fault));
        }
    }

    /// Returns how a node has exited after [`Cluster::allow_exit`]. The caller must restart it.
    pub(crate) fn take_allowed_exit(&mut self, name: &str) -> Result<Option<ExitEvidence>> {
        let node = self.node(name)?;
        node.update_role()?;
        if let Some(exit) = node.ended()?
            && node.excuse(exit)? == Some(Excuse::Command)
        {
            node.is_started = false;
        }
        Ok(node.allowed_exit)
    }

    /// Lets a stopped node run another program from its next start on; `None`: the one of this run.
    pub(crate) fn set_program(&mut self, name: &str, program: Option<&str>) -> Result<()> {
        if let (Some(target), Some(node)) = (&self.definition, self.nodes.get_mut(name)) {
            let launch = target.launch_with(&node.probe.node, program)?;
            return relaunch(node, launch);
        }
        let node = self.node(name)?;
        if node.probe.target.supports(Capability::Upgrade) {
            return node.runner.ask(Request::SetProgram(program.map(str::to_owned)));
        }
        Ok(())
    }

    /// Returns the executables of a node's processes, as the kernel reports them.
    pub(crate) fn executables(&mut self, name: &str) -> Result<Vec<String>> {
        self.node(name)?.runner.ask(Request::Executables)
    }

    /// Returns the configuration that the nodes have now, or will have after their next start.
    pub(crate) fn configuration(&self) -> Result<Configuration> {
        let member = self.nodes.iter().find(|(name, _)| !self.is_spare(name));
        let (_, node) = member.context("the cluster has no members")?;
        let store::Config { keyspaces, members, .. } = read_config(node)?;
        let site = |it: &store::Member| {
            let (datacentre, rack) = (it.datacentre.clone(), it.rack.clone());
            (it.node.clone(), Site { datacentre, rack })
        };
        let sites = members.iter().map(site).collect();
        let seeds = members
            .iter()
            .filter_map(|it| Some((it.node.clone(), it.token_seed.clone()?)))
            .collect();
        let weights = members.into_iter().map(|member| (member.node, member.weight)).collect();
        Ok(Configuration { keyspaces, weights, sites, seeds })
    }

    /// Writes `configuration` to the configuration file of every node. Nodes read it when they
    /// start.
    pub(crate) fn configure(&mut self, configuration: &Configuration) -> Result<()> {
        self.nodes.values_mut().try_for_each(|node| {
            edit_config(node, |config| {
                config.keyspaces.clone_from(&configuration.keyspaces);
                for member in &mut config.members {
                    let weight = configuration.weights.get(&member.node);
                    member.weight = weight.copied().unwrap_or(member.weight);
                }
            })
        })
    }

    /// Writes the members of `view` into the file of a node, which finds them by it after a lost disk.
    pub(super) fn list_members(&mut self, name: &str, view: &View) -> Result<()> {
        let entries = view.members.iter().map(|(node, member)| {
            let Site { datacentre, rack } = self.sites.get(node).cloned().unwrap_or_default();
            let (weight, token_seed) = (member.weight.unwrap_or(1), member.token_seed.clone());
            let entry =
                store::Member::new(node, self.network.client(node), self.network.peer(node, name));
            store::Member { weight, datacentre, rack, token_seed, ..entry }
        });
        let members = entries.collect();
        edit_config(self.node(name)?, |it| {
            (it.members, it.join, it.replaces) = (members, false, None);
        })
    }

    /// Waits until each of these nodes answers or does not run. Returns one that does neither in time.
    pub(crate) async fn wait_for_starts(&mut self, names: &[String]) -> Result<Option<String>> {
        let deadline = Instant::now() + START_DEADLINE;
        for name in names {
            let node = self.node(name)?;
            while node.is_running() && node.probe.answers(ANSWER).await.is_err() {
                if Instant::now() >= deadline {
                    return Ok(Some(name.clone()));
                }
                sleep(ASK_AGAIN).await;
            }
        }
        Ok(None)
    }

    /// Gives each of two stopped nodes the data directory of the other.
    pub(crate) fn swap_disks(&mut self, one: &str, other: &str) -> Result<()> {
        for name in [one, other] {
            assert!(
                !self.node(name)?.is_running(),
                "{name} must be stopped before its disk is moved"
            );
        }
        let disk_of = |name: &str| {
            self.nodes[name].runner.local_disk().context("disks cannot be moved between hosts")
        };
        disk_of(one)?.swap(disk_of(other)?)
    }

    /// Starts stopped nodes, and waits until each has accepted or refused its disk.
    pub(crate) async fn start_and_watch(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, FirstSteps>> {
        self.start_again(names).await?;
        let deadline = Instant::now() + START_DEADLINE;
        let watched = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let steps =
            watched.map(|(name, node)| async { Ok((name.clone(), watch(node, deadline).await?)) });
        join_all(steps).await.into_iter().collect()
    }
}

/// Applies the differences between `launch` and the node's last one. The server may have rewritten its other files.
fn relaunch(node: &mut Node, launch: Launch) -> Result<()> {
    let Launch { command, mut environment, mut files, program, .. } = launch.clone();
    environment.retain(|name, value| node.launch.environment.get(name) != Some(&*value));
    files.retain(|name, text| node.launch.files.get(name) != Some(&*text));
    files.into_iter().try_for_each(|(name, text)| node.write(&name, text))?;
    node.launch = launch;
    node.runner.ask(Request::SetCommand { command, environment, program })
}

async fn watch(node: &mut Node, deadline: Instant) -> Result<FirstSteps> {
    while Instant::now() < deadline {
        match node.ended()? {
            Some(exit) if is_refusal(exit) => {
                node.is_started = false;
                return Ok(FirstSteps::Refused(node.end_of_log()));
            }
            Some(_) => return Ok(FirstSteps::Unknown),
            None if node.probe.answers(ANSWER).await.is_ok() => {
                return Ok(FirstSteps::Runs);
            }
            None => sleep(ASK_AGAIN).await,
        }
    }
    Ok(FirstSteps::Unknown)
}

/// Returns whether a node that ended like this refused to run with an error, rather than crashed.
pub(super) fn is_refusal(exit: ExitEvidence) -> bool {
    exit.code.is_some_and(|code| code != 0 && code != PANICKED)
}

/// Returns the weight of a node, and the highest `n` of its keyspaces. Both are 1 without keyspaces.
pub(super) fn weight_and_replicas(node: &Node) -> Result<(u32, usize)> {
    if !node.probe.target.supports(Capability::Keyspaces) {
        return Ok((1, 1));
    }
    let config = read_config(node)?;
    let weight = config.members.iter().find(|it| it.node == config.node).map_or(1, |it| it.weight);
    Ok((weight, config.keyspaces.values().map(|it| it.n).max().unwrap_or(1)))
}

fn read_config(node: &Node) -> Result<store::Config> {
    let path = node.directory.join(CONFIG_FILE);
    let text =
        fs::read_to_string(&path).with_context(|| format!("failed to read {}", path.display()))?;
    store::yaml::parse(&text).with_context(|| format!("failed to parse {}", path.display()))
}

/// Changes the configuration file of a node, if its target has one.
pub(super) fn edit_config(node: &mut Node, edit: impl FnOnce(&mut store::Config)) -> Result<()> {
    if !node.probe.target.supports(Capability::Keyspaces) {
        return Ok(());
    }
    let mut config = read_config(node)?;
    edit(&mut config);
    let text =
        serde_yaml::to_string(&config).context("failed to write a node's configuration as YAML")?;
    node.write(CONFIG_FILE, text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_an_exit_with_an_error_that_is_no_panic() {
        let exit = |code, signal| ExitEvidence { code, signal };
        assert!(is_refusal(exit(Some(255), None)));
        for crash in [exit(Some(0), None), exit(Some(PANICKED), None), exit(None, Some(6))] {
            assert!(!is_refusal(crash), "{crash}");
        }
    }
}
