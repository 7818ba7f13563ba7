//! The settings with which the survivors of a lost majority start after `schism store recover`.

use std::collections::BTreeMap;

use super::{Running, Settings};
use crate::cluster::identity::Identity;
use crate::cluster::keyspaces::{self, Keyspaces, StoredKeyspaces};
use crate::cluster::map::ClusterMap;
use crate::cluster::origin::Origin;
use crate::cluster::topology::Topology;
use crate::config::{Config, Keyspace};
use crate::node::mismatched::Certainty;
use crate::node::{StartError, check};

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
                "`{}` is not a member: remove it from `members:`",
                former.node
            )));
        }
    }
    let mut keyspaces = choose_keyspaces(file, old);
    let mut new = old.recovered(file.members.clone(), keyspaces.current.clone());
    // Survivors may know different steps of a change. The first to start decides.
    let first = running.values().filter_map(|it| it.map.as_ref()).find(|it| it.epoch == new.epoch);
    if let Some(decided) = first.and_then(|it| it.keyspaces.clone()) {
        (keyspaces.current, new.keyspaces) = (decided.clone(), Some(decided));
    }
    let topology = |map: &ClusterMap| map.topology(&Topology::of(file));
    let mut maps = running.iter().filter_map(|(node, state)| Some((node, state.map.as_ref()?)));
    match maps.find(|(_, map)| topology(map) != topology(&new)) {
        Some((node, map))
            if map.epoch == new.epoch || !map.members.iter().all(|it| is_listed(&it.node)) =>
        {
            return refuse(node, "with other members or weights");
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
        origin: Origin::default(),
    }))
}

/// The keyspaces that the cluster has agreed on, or else those of `file`. After an online change that may be
/// outdated, so it only supplies `n`, `r` and `w` where the survivors are too few for the agreed ones.
fn choose_keyspaces(file: &Config, old: &ClusterMap) -> StoredKeyspaces {
    let mut chosen = keyspaces::choose(&Keyspaces::of(file), None, old.keyspaces.as_slice());
    let fits = |it: &Keyspace| {
        let config =
            Config { keyspaces: BTreeMap::new(), default: Some(it.clone()), ..file.clone() };
        check::keyspaces_of(&config, file.members.clone()).is_ok()
    };
    for (name, &Keyspace { n, r, w, .. }) in chosen.file.iter() {
        if let Some(agreed) = chosen.current.get(name).filter(|it| !fits(it)).cloned() {
            chosen.current = chosen.current.with(name, Some(Keyspace { n, r, w, ..agreed }));
        }
    }
    chosen
}
