//! Offline recovery: lets a stopped node go on without lost members, or with an outdated directory.

use std::collections::BTreeSet;

use super::conversion::Conversion;
use super::machine::Machine;
use super::settings::Settings;
use super::{ConfigError, StartError, check, mismatched, open};
use crate::cluster::identity::{IdentityFile, State};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::placement::Placement;
use crate::cluster::ring::NodeId;
use crate::config::Config;
use crate::peer::Transport;
use crate::replication::replica::ReplicaError;
use crate::storage::engine::Engine;

const CAUSALITY_CHANGE: &str = "replicated siblings cannot change their `causality`, because deleted \
    values could return. Undo the edit, run `schism store backup`, and load the archive into a new \
    cluster with `schism store restore --convert`";

const NOT_CAUGHT_UP: &str = "the node has not caught up since its last recovery or restore, so another \
    change of policy could bring old values back. Undo the edit on all nodes, start them all, and wait until each \
    answers reads. If a member is lost, first recover without it and with the same policy";

/// The effects of a recovery on the next start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Recovery {
    /// The members that are dropped.
    pub dropped: BTreeSet<NodeId>,
    /// The number of keys that get another keyspace or policy, and keep their values.
    pub converted: u64,
    /// The number of keys that are moved to a file, because they would lose siblings or an expiry time.
    pub set_aside: u64,
    /// The number of converted keys that are also copied to a file, because a concurrent sibling on another
    /// replica could replace their value.
    pub copied: u64,
    /// How the keyspaces that the node will use differ from those of its file; empty if they do not.
    pub keyspace_difference: String,
}

/// Calls [`recover_directory`], and returns the members that are dropped.
pub async fn recover(config: &Config, accepts_loss: bool) -> Result<BTreeSet<NodeId>, StartError> {
    Ok(recover_directory(config, accepts_loss).await?.dropped)
}

/// Makes the next start of the node use the members and keyspaces of `config`, whatever the cluster had
/// agreed on. Unless it `accepts_loss`, this only checks.
///
/// # Errors
///
/// If the node is running or has no data, if a member that `config` leaves out still answers, or if
/// replicated siblings would get another causality. A change to or from siblings also needs a node that has
/// caught up.
pub async fn recover_directory(
    config: &Config,
    accepts_loss: bool,
) -> Result<Recovery, StartError> {
    check(config)?;
    let transport = Transport::load(config).map_err(|why| ConfigError(vec![why]))?;
    let (disk, path) = (Machine::default().disk, &config.data);
    let unusable = |source: ReplicaError| StartError::Data { path: path.clone(), source };
    let found = open::identity(config, disk.clone()).await.map_err(unusable)?;
    let mut identity = found.ok_or_else(|| StartError::NothingToRecover(path.clone()))?;
    let engine = open::engine(config, disk).await.map_err(unusable)?;
    identity.accept_loss = true;
    let settings = Settings::resolve(config, &transport, Some(identity.clone())).await?;
    let members = identity.topologies.last().into_iter().flat_map(|it| it.members.keys());
    let is_dropped = |node: &&NodeId| config.members.iter().all(|it| it.node != node.as_str());
    let mut recovery =
        Recovery { dropped: members.filter(is_dropped).cloned().collect(), ..Recovery::default() };
    let active = settings.config(config);
    let placement =
        Placement::with(&active, &settings.topology(&active)).expect("the names were validated");
    recovery.keyspace_difference =
        Keyspaces::of(&active).describe_difference(&Keyspaces::of(config));
    let conversion = Conversion::new(&placement, &identity, config);
    let (mut loses_causality, mut changes_ordering) = (false, false);
    let counted = mismatched::for_each(&engine, &placement, |key, record| {
        loses_causality |= conversion.loses_causality(key, record);
        changes_ordering |= conversion.changes_ordering(key, record);
        recovery.copied += u64::from(conversion.may_lose_to_sibling(key, record));
        if conversion.is_lossless(key, record) {
            recovery.converted += u64::from(record.has_value());
        } else {
            recovery.set_aside += 1;
        }
    });
    counted.map_err(unusable)?;
    if loses_causality {
        return Err(ConfigError(vec![CAUSALITY_CHANGE.to_owned()]).into());
    }
    // Versions that were converted twice cannot be compared with those of a replica that missed both conversions.
    let is_edited =
        identity.keyspaces.as_ref().is_some_and(|it| it.current != Keyspaces::of(&active));
    if changes_ordering && is_edited && identity.state == State::New && !identity.provisional {
        return Err(ConfigError(vec![NOT_CAUGHT_UP.to_owned()]).into());
    }
    if accepts_loss {
        IdentityFile::create(engine.clone(), identity).map_err(|error| unusable(error.into()))?;
    }
    engine.close().map_err(|error| unusable(error.into()))?;
    Ok(recovery)
}
