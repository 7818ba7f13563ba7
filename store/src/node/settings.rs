//! Decides with which map and keyspaces a node starts, from its file, its data directory and the running
//! members. It writes nothing.

mod members;
mod survivors;

use super::join::ClusterState;
use super::mismatched::Certainty;
use super::{StartError, check, maps, seal};
use crate::cluster::identity::Identity;
use crate::cluster::keyspaces::{self, Keyspaces, StoredKeyspaces};
use crate::cluster::map::ClusterMap;
use crate::cluster::origin::Origin;
use crate::cluster::topology::Topology;
use crate::config::{Config, Member};
use crate::peer::Transport;
use members::Running;

/// What a node starts with.
pub(super) struct Settings {
    /// The identity of its directory, if that has one.
    pub(super) found: Option<Identity>,
    /// `None` if the file has the members, or if the node has yet to join.
    pub(super) map: Option<ClusterMap>,
    pub(super) keyspaces: StoredKeyspaces,
    pub(super) certainty: Certainty,
    /// The origin that the directory gets if it is empty.
    pub(super) origin: Origin,
}

impl Settings {
    /// Resolves the settings of a node whose directory has the identity `found`.
    pub(super) async fn resolve(
        file: &Config,
        transport: &Transport,
        found: Option<Identity>,
    ) -> Result<Settings, StartError> {
        let settings = match found {
            Some(identity) => Settings::for_known_directory(file, transport, identity).await?,
            None => {
                Settings::for_new_directory(file, members::query(file, transport, None).await?)?
            }
        };
        if settings.map.as_ref().is_some_and(|map| !map.has_member(&file.node)) {
            let advice = "to add it, start it with an empty directory and `join: true`";
            return Err(StartError::Join(format!("it has left the cluster; {advice}")));
        }
        Ok(settings)
    }

    /// Returns `file` with the keyspaces that the node uses.
    pub(super) fn config(&self, file: &Config) -> Config {
        let active = self.map.as_ref().and_then(ClusterMap::active_keyspaces);
        active.as_ref().unwrap_or(&self.keyspaces.current).applied_to(file)
    }

    /// The placement of keys, for the result of [`Settings::config`].
    pub(super) fn topology(&self, config: &Config) -> Topology {
        let of_file = Topology::of(config);
        self.map.as_ref().map(|map| map.topology(&of_file)).unwrap_or(of_file)
    }

    fn for_new_directory(file: &Config, mut running: Running) -> Result<Settings, StartError> {
        let origin = members::choose_origin(&mut running);
        let (wanted, in_use) = (Keyspaces::of(file), keyspaces_of(&running));
        let mut keyspaces = keyspaces::choose(&wanted, None, &in_use);
        let latest = running.values().filter_map(|it| it.map.clone()).max_by_key(|map| map.epoch);
        if let Some(agreed) = latest.as_ref().and_then(|map| map.keyspaces.clone()) {
            keyspaces.current = agreed;
        }
        let map = latest.filter(|map| !file.join || maps::has_joined(map, own_entry(file)));
        if file.join && map.is_none() && keyspaces.current != wanted {
            let difference = keyspaces.current.describe_difference(&wanted);
            return Err(StartError::Join(format!("{}: {difference}", maps::OTHER_KEYSPACES)));
        }
        // A member that has just started may have the wrong file itself.
        let is_confirmed =
            in_use.contains(&wanted) || map.as_ref().is_some_and(|it| it.keyspaces.is_some());
        // Otherwise a node without `join: true` would take writes until its first handshake is refused.
        let is_denied = !file.join && running.values().any(|it| it.denies_membership);
        let certainty =
            if is_confirmed && !is_denied { Certainty::Confirmed } else { Certainty::Unconfirmed };
        Ok(Settings { found: None, map, keyspaces, certainty, origin })
    }

    async fn for_known_directory(
        file: &Config,
        transport: &Transport,
        mut identity: Identity,
    ) -> Result<Settings, StartError> {
        identity.previous_boot = Some(identity.boot).filter(|boot| *boot > 0);
        let is_copy = seal::is_restored(&file.data, &identity);
        if is_copy {
            tracing::warn!(
                "the data directory is a copy, and may lack writes: it catches up with the other replicas"
            );
            identity.distrust();
            identity.restored = true;
            identity.copied_at = identity.copied_at.or(identity.checkpoint);
        }
        members::check_origin(file, transport, &identity).await?;
        // An ordinary restart does not wait for members that may be unreachable.
        let must_ask = is_copy || identity.accept_loss || is_edited(file, &identity);
        let running = if must_ask {
            members::query(file, transport, Some(&identity)).await?
        } else {
            Running::new()
        };
        let wanted = Keyspaces::of(file);
        if identity.accept_loss
            && let Some(settings) = survivors::settings(file, &identity, &running)?
        {
            return Ok(settings);
        }
        refuse_rolling_membership_change(file, &identity, &running)?;
        let mut map = identity.map.clone();
        let in_use = match &identity.keyspaces {
            // Without stored keyspaces, only the file says what the records mean.
            None => Vec::new(),
            Some(stored) if map.as_ref().is_some_and(|it| it.keyspace_change().is_some()) => {
                vec![stored.current.clone()]
            }
            Some(_) => keyspaces_of(&running),
        };
        let keyspaces = keyspaces::choose(&wanted, identity.keyspaces.as_ref(), &in_use);
        if let Some(agreed) = map.as_mut().and_then(|map| map.keyspaces.as_mut()) {
            agreed.clone_from(&keyspaces.current);
        }
        if let Some(map) = &map
            && identity.keyspaces.as_ref().is_some_and(|it| it.current != keyspaces.current)
        {
            check::keyspaces_of(&keyspaces.current.applied_to(file), map.members.clone())?;
        }
        // The votes stay, because the epoch does.
        identity.map.clone_from(&map);
        let certainty = if is_corrected(&identity, &keyspaces.current, &running) {
            Certainty::Confirmed
        } else {
            certainty(&identity, &keyspaces.current)
        };
        Ok(Settings { found: Some(identity), map, keyspaces, certainty, origin: Origin::default() })
    }
}

/// The entry of the node itself in a validated configuration.
pub(super) fn own_entry(config: &Config) -> &Member {
    let entry = config.members.iter().find(|member| member.node == config.node);
    entry.expect("the configuration was validated")
}

/// The keyspaces in use. Those of new directories count only if no other member has answered.
fn keyspaces_of(running: &Running) -> Vec<Keyspaces> {
    let are_all_unproven = running.values().all(|it| it.is_unproven);
    let counted = running.values().filter(|it| are_all_unproven || !it.is_unproven);
    counted.map(|it| it.keyspaces.clone()).collect()
}

/// Whether the file has changed since the last start in a way that concerns other members.
fn is_edited(file: &Config, identity: &Identity) -> bool {
    let wanted = Keyspaces::of(file);
    identity.keyspaces.as_ref().is_some_and(|it| it.file != wanted || it.pending_edit.is_some())
        || identity.addresses.last().is_some_and(|it| *it != own_entry(file).peer)
        || ring_before_edit(file, identity).is_some()
}

/// Returns the last topology if the files have the members, and this file has other ones now.
fn ring_before_edit<'a>(file: &Config, identity: &'a Identity) -> Option<&'a Topology> {
    let last = identity.topologies.last().filter(|_| identity.map.is_none())?;
    (Topology { keyspaces: last.keyspaces.clone(), ..Topology::of(file) } != *last).then_some(last)
}

/// Quorums of different rings need not overlap, so they must never serve at the same time.
fn refuse_rolling_membership_change(
    file: &Config,
    identity: &Identity,
    running: &Running,
) -> Result<(), StartError> {
    let Some(before) = ring_before_edit(file, identity) else { return Ok(()) };
    let running_with =
        |topology: &Topology| running.iter().find(|(_, it)| it.topology == topology.digest());
    match (running_with(before), running_with(&Topology::of(file))) {
        (Some((node, _)), None) => Err(StartError::Join(format!(
            "its file has other members or weights, and `{node}` still runs with the old ones. Stop all nodes \
             first; or undo the edit, and use `join: true`, `schism store leave` or `schism store weight`"
        ))),
        _ => Ok(()),
    }
}

/// Whether the `chosen` keyspaces are those that the cluster has had while this node ran with others. That one
/// member has accepted an edit of all files is not enough: the edit may be a mistake.
fn is_corrected(identity: &Identity, chosen: &Keyspaces, running: &Running) -> bool {
    let confirms = |member: &ClusterState| {
        let is_ahead = member.map.as_ref().is_some_and(|it| it.epoch > identity.epoch());
        member.keyspaces == *chosen && (is_ahead || (identity.is_unproven() && !member.is_unproven))
    };
    identity.roster.other_keyspaces.contains(&chosen.digest()) || running.values().any(confirms)
}

fn certainty(identity: &Identity, chosen: &Keyspaces) -> Certainty {
    match &identity.keyspaces {
        _ if identity.accept_loss => Certainty::Confirmed,
        Some(stored) if stored.current == *chosen => Certainty::Confirmed,
        _ => Certainty::Unconfirmed,
    }
}
