//! The members of a working cluster of the bundled store: what they say of their map, and the spare
//! nodes that can join.
//!
//! ```text
//! Spare -admit-> Joining -settled-> Member -let_leave-> Leaving -ended-> Spare
//!   ^--- refused ---'                  '------ lose (killed, disk erased) ---^
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use futures_util::future::join_all;
use store::client::command::ChangeOfMembers;
use store::client::resp::Reply;
pub(crate) use store::cluster::map::ClusterMap;
use store::cluster::ring::Site;
use workloads::Trouble;
use workloads::connection::Connection;

use super::Cluster;
use super::maintenance::{is_refusal, read_config, write_config};
use super::node::Node;
use crate::cluster::control;
use crate::cluster::process::ExitEvidence;
use crate::plan::configuration::Configuration;
use crate::plan::fault::Membership;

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

/// The addresses where nodes are asked, by name.
pub(crate) type Addresses = BTreeMap<String, SocketAddr>;

/// What the members say of their cluster at one time.
#[derive(Clone, Debug)]
pub(crate) struct Survey {
    /// The latest map that any of them uses.
    pub(crate) map: ClusterMap,
    /// The part of all keys of which each member is the first replica.
    pub(crate) shares: BTreeMap<String, f64>,
    /// Bytes that each member has received since its start to compare and repair its copies.
    pub(crate) received_bytes: BTreeMap<String, u64>,
}

impl Cluster {
    /// Returns the entry for node `name` in the configuration of `seen_by`.
    pub(super) fn member(&self, name: &str, seen_by: &str, weight: u32) -> store::Member {
        let (client, peer) = (self.network.client(name), self.network.peer(name, seen_by));
        let Site { datacentre, rack } = self.sites.get(name).cloned().unwrap_or_default();
        store::Member { weight, datacentre, rack, ..store::Member::new(name, client, peer) }
    }

    /// Returns whether a node is no member, and does not run.
    pub(crate) fn is_spare(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|node| matches!(node.role, Role::Spare(_)))
    }

    /// Returns the members and spare nodes. `held` are the nodes that faults hold.
    pub(crate) fn membership(&mut self, held: BTreeSet<String>) -> Result<Membership> {
        let Configuration { keyspaces, weights, .. } = self.configuration()?;
        let replicas = keyspaces.values().map(|keyspace| keyspace.n).max().unwrap_or(1);
        let datacentres =
            self.sites.iter().map(|(node, it)| (node.clone(), it.datacentre.clone())).collect();
        let mut now = Membership { replicas, datacentres, busy: held, ..Membership::default() };
        for (name, node) in &mut self.nodes {
            node.update_role()?;
            if let Role::Spare(_) = node.role {
                let own = read_config(node)?.members.into_iter().find(|it| it.node == *name);
                now.spares.insert(name.clone(), own.map_or(1, |it| it.weight));
                continue;
            }
            now.weights.insert(name.clone(), weights.get(name).copied().unwrap_or(1));
            if !node.is_running() {
                now.busy.insert(name.clone());
            }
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
        let node = self.node(name)?;
        let mut config = read_config(node)?;
        (config.join, config.replaces) = (true, replaces.map(str::to_owned));
        write_config(node, &config)?;
        self.join_again(name).await
    }

    /// Starts a node again that was refused while it joined. It keeps its directory, because the
    /// members may have let it join before one of them refused it.
    pub(crate) async fn join_again(&mut self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        node.role = Role::Joining(None);
        node.start().await
    }

    /// Makes spare nodes of those that were refused, and are not in `map`. The error names a node that is not in it,
    /// but still runs.
    pub(crate) fn dismiss_refused(&mut self, map: &ClusterMap) -> Result<(), String> {
        for (name, node) in self.nodes.iter_mut().filter(|(name, _)| !map.has_member(name)) {
            match node.role {
                Role::Joining(Some(_)) => node.role = Role::Spare(None),
                Role::Joining(None) => return Err(format!("{name} has yet to join")),
                Role::Leaving => return Err(format!("{name} is no member, but has yet to end")),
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

    /// Writes the members of `map` into the configuration of each, as an operator does after a
    /// change. A member that has lost its disk finds the others by it.
    ///
    /// *Requires* that all members use this map or a later one: a node without a map would take other
    /// members in its configuration for a change that was made while it was stopped.
    pub(crate) fn record_members(&mut self, map: &ClusterMap) -> Result<()> {
        for member in &map.members {
            let entry = |it: &store::Member| store::Member {
                token_seed: it.token_seed.clone(),
                ..self.member(&it.node, &member.node, it.weight)
            };
            let members = map.members.iter().map(entry).collect();
            let node = self.node(&member.node)?;
            if node.role == Role::Joining(None) {
                node.role = Role::Member;
            }
            let config =
                store::Config { members, join: false, replaces: None, ..read_config(node)? };
            write_config(node, &config)?;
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

/// Asks all `nodes` for their map, shares and traffic. Those that do not answer are left out.
pub(crate) async fn survey(nodes: &Addresses) -> Result<Survey> {
    let asked = nodes.iter().map(async |(name, &node)| {
        let told = async {
            let map = map(node, ANSWER).await?;
            let shares = members(node).await?.into_iter();
            let shares = shares.map(|(member, known)| (member, known.share)).collect();
            anyhow::Ok((map, shares, control::received_bytes(node, ANSWER).await?))
        };
        (name.clone(), told.await)
    });
    let mut last: Option<(ClusterMap, BTreeMap<String, f64>)> = None;
    let (mut received_bytes, mut silence) = (BTreeMap::new(), None);
    for (name, told) in join_all(asked).await {
        match told {
            Ok((map, shares, received)) => {
                received_bytes.insert(name, received);
                if last.as_ref().is_none_or(|(known, _)| known.epoch < map.epoch) {
                    last = Some((map, shares));
                }
            }
            Err(why) => silence = Some(why.context(format!("{name} does not answer"))),
        }
    }
    let silence = || silence.unwrap_or_else(|| anyhow!("there are no members"));
    let (map, shares) = last.ok_or_else(silence)?;
    Ok(Survey { map, shares, received_bytes })
}

/// Returns the map that a node uses.
pub(super) async fn map(node: SocketAddr, timeout: Duration) -> Result<ClusterMap> {
    match control::ask(node, &["KV.MAP"], timeout).await? {
        Reply::Bulk(text) => store::yaml::parse(&text).context("KV.MAP was not answered by a map"),
        other => bail!("KV.MAP was answered by {other:?}"),
    }
}

/// What a node knows of a member.
#[derive(Clone, Debug, PartialEq)]
struct Known {
    share: f64,
    health: String,
}

/// Returns what a node knows of each member.
async fn members(node: SocketAddr) -> Result<BTreeMap<String, Known>> {
    let Reply::Array(rows) = control::ask(node, &["KV.MEMBERS"], ANSWER).await? else {
        bail!("KV.MEMBERS was not answered by a list")
    };
    let known = rows.iter().map(|row| {
        let Reply::Array(row) = row else { return None };
        let field = |name: &str| {
            let mut pairs = row.chunks_exact(2);
            let value = pairs.find_map(|pair| (text(&pair[0])? == name).then(|| text(&pair[1])))?;
            value.map(str::to_owned)
        };
        let known = Known { share: field("share")?.parse().ok()?, health: field("health")? };
        Some((field("node")?, known))
    });
    known.collect::<Option<_>>().context("KV.MEMBERS was not answered by members")
}

fn text(reply: &Reply) -> Option<&str> {
    match reply {
        Reply::Bulk(bytes) => std::str::from_utf8(bytes).ok(),
        _ => None,
    }
}

/// Returns whether all `nodes` that answer believe `member` to be down, and at least one does.
pub(crate) async fn is_down(nodes: &Addresses, member: &str) -> bool {
    let others = nodes.iter().filter(|(name, _)| *name != member);
    let known = join_all(others.map(|(_, &node)| members(node))).await;
    let known = known.iter().flatten().filter_map(|known| known.get(member));
    let health: Vec<&str> = known.map(|known| known.health.as_str()).collect();
    !health.is_empty() && health.iter().all(|health| *health == "down")
}

/// Returns why a change of members is not complete everywhere, or the map that all members use.
pub(crate) async fn settled(nodes: &Addresses) -> Result<ClusterMap, String> {
    let told = |error: anyhow::Error| format!("{error:#}");
    let map = survey(nodes).await.map_err(told)?.map;
    if let Some(change) = &map.change {
        return Err(format!("a change of members is under way (phase `{}`)", change.phase));
    }
    let asked = map.members.iter().map(async |member| {
        let name = &member.node;
        let node = *nodes.get(name).with_context(|| format!("{name} is no node of this run"))?;
        let silent = || format!("{name} does not answer");
        let epoch = self::map(node, ANSWER).await.with_context(silent)?.epoch;
        let work = control::quiet(node, ANSWER).await.with_context(silent)?;
        let misplaced = control::misplaced_records(node, ANSWER).await.with_context(silent)?;
        if epoch != map.epoch {
            bail!("{name} uses the map of epoch {epoch}, not {}", map.epoch);
        }
        if work.catching_up > 0 {
            bail!("{}", super::catch_up::behind(name, work.catching_up));
        }
        if misplaced > 0 {
            bail!("{name} has yet to hand over {misplaced} records");
        }
        Ok(())
    });
    let all: Result<()> = join_all(asked).await.into_iter().collect();
    all.map_err(told)?;
    Ok(map)
}

/// Why a member did not confirm a change.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unconfirmed {
    /// The request had no effect, and never will.
    #[error("{0}")]
    Refused(String),
    /// The members may still decide on the change.
    #[error("{0}")]
    InDoubt(String),
}

impl From<Trouble> for Unconfirmed {
    fn from(trouble: Trouble) -> Unconfirmed {
        let is_definite = match &trouble {
            Trouble::Unsent(_) => true,
            // Members that have voted for the change keep their votes.
            Trouble::Refused(why) => {
                !why.trim_start_matches("ERR ").starts_with(ChangeOfMembers::UNDECIDED)
            }
            Trouble::Timeout | Trouble::Lost(_) | Trouble::Garbled(_) => false,
        };
        let why = trouble.to_string();
        if is_definite { Unconfirmed::Refused(why) } else { Unconfirmed::InDoubt(why) }
    }
}

/// Asks a member for a change, such as `["LEAVE", "n3"]`.
pub(crate) async fn change(
    node: SocketAddr,
    change: &[&str],
    timeout: Duration,
) -> Result<(), Unconfirmed> {
    let opened = Connection::open(node, timeout).await;
    let mut connection = opened.map_err(|error| Unconfirmed::Refused(error.to_string()))?;
    connection.request(&[&["KV.CHANGE"], change].concat()).await?;
    Ok(())
}
