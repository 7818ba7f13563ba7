//! Offline recovery: lets a stopped node go on without lost members, or with an outdated directory.

use std::collections::BTreeSet;

use super::machine::Machine;
use super::mismatched::Certainty;
use super::settings::{Running, Settings};
use super::{StartError, check, directory, open};
use crate::cluster::identity::{Identity, IdentityFile};
use crate::cluster::keyspaces::{self, Keyspaces};
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::config::Config;
use crate::replication::replica::ReplicaError;
use crate::storage::engine::Engine;

/// Makes the next start of the node use the members and keyspaces of `config`, whatever the cluster had
/// agreed on. Unless it `accepts_loss`, this only checks. *Returns* the members that are dropped.
///
/// # Errors
///
/// If the node is running or has no data, or if a member that `config` leaves out still answers.
pub async fn recover(config: &Config, accepts_loss: bool) -> Result<BTreeSet<NodeId>, StartError> {
    check(config)?;
    let (disk, path) = (Machine::default().disk, &config.data);
    let unusable = |source: ReplicaError| StartError::Data { path: path.clone(), source };
    let found = directory::look(disk.clone(), config).map_err(unusable)?;
    let mut identity = found.ok_or_else(|| StartError::NothingToRecover(path.clone()))?;
    let engine = open::engine(config, disk).await.map_err(unusable)?;
    identity.accept_loss = true;
    Settings::resolve(config, Some(identity.clone())).await?;
    let members = identity.topologies.last().into_iter().flat_map(|it| it.members.keys());
    let is_dropped = |node: &&NodeId| config.members.iter().all(|it| it.node != node.as_str());
    let dropped = members.filter(is_dropped).cloned().collect();
    if accepts_loss {
        IdentityFile::create(engine.clone(), identity).map_err(|error| unusable(error.into()))?;
    }
    engine.close().map_err(|error| unusable(error.into()))?;
    Ok(dropped)
}

/// Returns the settings with the members of `file` in place of the agreed ones; `None` if these stay.
pub(super) fn settings(
    file: &Config,
    identity: &Identity,
    running: &Running,
) -> Result<Option<Settings>, StartError> {
    let is_listed = |node: &str| file.members.iter().any(|it| it.node == node);
    let refuse = |node: &str, why: &str| {
        let advice = "stop all survivors, list all of them in each file, and run `schism store recover` for each";
        Err(StartError::Join(format!("`{node}` is running, {why}: {advice}")))
    };
    if let Some(node) = running.keys().find(|node| !is_listed(node)) {
        return refuse(node, "and a recovery would drop it");
    }
    let Some(old) = &identity.map else { return Ok(None) };
    if !old.is_recovered() {
        if old.members.iter().all(|it| is_listed(&it.node)) {
            return Ok(None);
        }
        if let Some(former) = file.members.iter().find(|it| !old.has_member(&it.node)) {
            return Err(StartError::Join(format!(
                "`{}` is no member: take it out of `members:`",
                former.node
            )));
        }
    }
    let mut keyspaces = keyspaces::choose(&Keyspaces::of(file), identity.keyspaces.as_ref(), &[]);
    // Keyspaces that were added online stay, although the file may lack them.
    keyspaces.current = keyspaces
        .file
        .iter()
        .fold(keyspaces.current, |all, (name, it)| all.with(name, Some(it.clone())));
    keyspaces.pending_edit = None;
    let new = old.recovered(file.members.clone(), keyspaces.current.clone());
    let topology = |map: &ClusterMap| map.topology(&Topology::of(file));
    let mut maps = running.iter().filter_map(|(node, state)| Some((node, state.map.as_ref()?)));
    match maps.find(|(_, map)| topology(map) != topology(&new)) {
        Some((node, map))
            if map.epoch == new.epoch || !map.members.iter().all(|it| is_listed(&it.node)) =>
        {
            return refuse(node, "with other members, weights or keyspaces");
        }
        // The cluster works, and only this directory is in question.
        Some(_) => return Ok(None),
        None if topology(old) == topology(&new) => return Ok(None),
        None => {}
    }
    check::keyspaces_of(&keyspaces.current.applied_to(file), new.members.clone())?;
    let mut identity = identity.clone();
    identity.departed.retain(|node, _| !is_listed(node.as_str()));
    Ok(Some(Settings {
        found: Some(identity),
        map: Some(new),
        keyspaces,
        certainty: Certainty::Confirmed,
    }))
}
