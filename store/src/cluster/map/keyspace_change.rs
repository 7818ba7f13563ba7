//! Which settings keyspaces have in each step of their change.
//!
//! A change of `n` is a change of replica sets. A keyspace that is added or dropped is closed in `copy`,
//! emptied in `switch`, and gets its new settings in `leave`, so that no node stores a record under the new
//! settings while another has one under the old.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Change, ClusterMap, Phase};
use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::topology::{Fence, replicas, sites};
use crate::config::{Keyspace, Level, Quorum};

/// A change of keyspaces.
///
/// ```text
/// phase    other n, r, w or quorum                   added, dropped, or another policy
/// copy     old reads; writes have a quorum of both   closed; cancelled if it has values
/// switch   new reads; writes have a quorum of both   closed; its records and hints are deleted
/// leave    new settings                              closed; new settings
/// ```
///
/// So no node stores a record by the new settings while another still has one by the old.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub struct KeyspaceChange {
    /// All keyspaces before the change.
    pub from: Keyspaces,
    /// All keyspaces after it.
    pub to: Keyspaces,
    /// Whether values may be deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accept_loss: bool,
}

impl KeyspaceChange {
    /// Returns a change that deletes no value.
    pub fn new(from: Keyspaces, to: Keyspaces) -> KeyspaceChange {
        KeyspaceChange { from, to, accept_loss: false }
    }

    /// The keyspaces that must be empty before they get their new settings.
    pub(crate) fn incompatible(&self) -> BTreeSet<String> {
        self.from.incompatible(&self.to)
    }
}

impl Change {
    /// The keyspaces whose records are deleted in this step.
    pub(crate) fn purged(&self) -> BTreeSet<String> {
        let keyspaces =
            self.keyspaces.iter().filter(|_| self.phase == Phase::Switch && !self.cancelled);
        keyspaces.flat_map(KeyspaceChange::incompatible).collect()
    }
}

impl ClusterMap {
    /// The settings with which nodes serve requests in this step; `None` if the map has no keyspaces.
    pub fn active_keyspaces(&self) -> Option<Keyspaces> {
        let mut active = self.keyspaces.clone()?;
        for (name, read, other) in self.altered() {
            let w = self.joint_write_level([read, other]);
            active =
                active.with(name, Some(Keyspace { w, quorum: Quorum::Strict, ..read.clone() }));
        }
        Some(active)
    }

    pub(crate) fn keyspace_change(&self) -> Option<&KeyspaceChange> {
        self.change.as_ref()?.keyspaces.as_ref()
    }

    /// While two rings are in use: the keyspaces of the one that reads use, and of the other.
    pub(super) fn keyspace_sides(&self) -> Option<(&Keyspaces, &Keyspaces)> {
        let KeyspaceChange { from, to, .. } = self.keyspace_change()?;
        match self.change.as_ref()?.phase {
            Phase::Copy => Some((from, to)),
            Phase::Switch => Some((to, from)),
            Phase::Leave => None,
        }
    }

    pub(super) fn other_n(&self) -> BTreeMap<String, usize> {
        self.altered().into_iter().map(|(name, _, other)| (name.clone(), other.n)).collect()
    }

    pub(super) fn fences(&self) -> BTreeMap<String, Fence> {
        let is_purging = self.change.as_ref().is_some_and(|it| !it.purged().is_empty());
        let fence = if is_purging { Fence::Purging } else { Fence::Closed };
        let names = self.keyspace_change().into_iter().flat_map(KeyspaceChange::incompatible);
        names.map(|name| (name, fence)).collect()
    }

    /// The keyspaces that change and keep their records, with the settings of reads and the other ones.
    fn altered(&self) -> Vec<(&String, &Keyspace, &Keyspace)> {
        let Some((read, other)) = self.keyspace_sides() else { return Vec::new() };
        let incompatible = read.incompatible(other);
        let pairs = read.iter().filter_map(|(name, it)| Some((name, it, other.get(name)?)));
        pairs.filter(|(name, read, other)| read != other && !incompatible.contains(*name)).collect()
    }

    /// A level that waits for at least the replicas that `w` does, on each side.
    fn joint_write_level(&self, both: [&Keyspace; 2]) -> Level {
        let (sites, weights) = (sites(&self.members), self.weights());
        let is_met_by_quorum = |side: &Keyspace| {
            let centres = replicas(&weights, &sites, side.n);
            let all = centres.iter().sum();
            (centres.len() == 1 || !side.w.knows_centres())
                && side.w.of(all) <= Level::Quorum.of(all)
        };
        match both {
            [one, other] if one.w == other.w => one.w,
            _ if both.into_iter().all(is_met_by_quorum) => Level::Quorum,
            _ => Level::All,
        }
    }
}
