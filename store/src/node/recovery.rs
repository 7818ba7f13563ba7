//! Offline recovery: lets a stopped node go on without lost members, or with an outdated directory.

use std::collections::BTreeSet;

use super::machine::Machine;
use super::settings::Settings;
use super::{ConfigError, StartError, check, open};
use crate::cluster::identity::IdentityFile;
use crate::cluster::ring::NodeId;
use crate::config::Config;
use crate::peer::Transport;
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
    let transport = Transport::load(config).map_err(|why| ConfigError(vec![why]))?;
    let (disk, path) = (Machine::default().disk, &config.data);
    let unusable = |source: ReplicaError| StartError::Data { path: path.clone(), source };
    let found = open::identity(config, disk.clone()).await.map_err(unusable)?;
    let mut identity = found.ok_or_else(|| StartError::NothingToRecover(path.clone()))?;
    let engine = open::engine(config, disk).await.map_err(unusable)?;
    identity.accept_loss = true;
    Settings::resolve(config, &transport, Some(identity.clone())).await?;
    let members = identity.topologies.last().into_iter().flat_map(|it| it.members.keys());
    let is_dropped = |node: &&NodeId| config.members.iter().all(|it| it.node != node.as_str());
    let dropped = members.filter(is_dropped).cloned().collect();
    if accepts_loss {
        IdentityFile::create(engine.clone(), identity).map_err(|error| unusable(error.into()))?;
    }
    engine.close().map_err(|error| unusable(error.into()))?;
    Ok(dropped)
}
